import { sh } from '../../core/shell.ts';
import type { Run, Write } from '../../engine/action.ts';
import { fleetFolder } from '../rules/paths.ts';

/** Replaces a file in fleet's directory atomically. Only root can read it. */
export function writeJsonRecord(path: string, json: string): readonly [Run, Write] {
  return [
    {
      kind: 'run',
      what: `create ${fleetFolder}`,
      script: sh`[ -d ${fleetFolder} ] || { umask 022; mkdir -p ${fleetFolder}; }`,
    },
    {
      kind: 'write',
      path,
      content: `${json}\n`,
      mode: '0600',
      owner: 'root',
      group: 'root',
      isUsersOwn: true,
    },
  ];
}
