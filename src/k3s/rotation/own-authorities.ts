import type { Action } from '../../engine/action.ts';
import { makeFolder, rootFile } from '../node/root-files.ts';
import type { OwnAuthorities } from './facts/own-authorities.ts';

/** Writes authorities to a folder as k3s expects them in `server/tls`. */
export function ownAuthoritiesWritten(
  own: Pick<OwnAuthorities, 'authorities'>,
  folder: string,
): readonly [Action, ...Action[]] {
  return [
    makeFolder(`${folder}/etcd`, true),
    ...[...own.authorities].flatMap(([name, { text, key }]) => [
      rootFile(`${folder}/${name}.crt`, text),
      rootFile(`${folder}/${name}.key`, key),
    ]),
  ];
}
