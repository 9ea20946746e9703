import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { parseJson } from '../../kubernetes/api-object.ts';
import { fleetFolder } from '../rules/paths.ts';
import { caRotationFolder } from './ca-rotation.ts';
import {
  type RestoreRecord,
  type RollbackRecord,
  type RotationRecord,
  rollbackSchema,
} from './cluster-record.ts';
import { schemaProblem } from './schema-problem.ts';

/** The migration of the files with which fleet marked operations before the cluster record. Writing the record deletes them. */

/** The operation that they show, on the server that has them. */
export interface EarlierMarkers {
  readonly restore?: Omit<RestoreRecord, 'on'> | undefined;
  readonly rollback?: RollbackRecord | undefined;
  readonly rotation?: Omit<RotationRecord, 'on'> | undefined;
}

export function markerPaths(dataFolder: string): readonly [string, string, string, string] {
  return [
    `${dataFolder}/server/fleet-restore`,
    `${fleetFolder}/k3s-rollback.json`,
    `${dataFolder}/server/fleet-token-rotation`,
    `${caRotationFolder(dataFolder)}/loaded`,
  ];
}

export function printMarkers(dataFolder: string): ShellScript {
  const [restore, rollback, token, ca] = markerPaths(dataFolder);
  return sh`for marker in ${[restore, rollback, token, ca]}; do [ ! -e "$marker" ] || echo 'marked yes'; done
if [ -e ${restore} ]; then
  sed 's/^/marker /' ${restore}; stat -c 'marker-written %Y' ${restore}
  ls -d ${dataFolder}/server/db-before-restore-* ${dataFolder}/server/db/etcd-old-* 2> /dev/null | sed 's/^/beside-marker /'
fi
[ ! -e ${rollback} ] || { sed 's/^/rollback /' ${rollback}; echo; }
[ ! -e ${token} ] || if grep -qx rotated ${token}; then echo 'rotation token loaded'; else echo 'rotation token begun'; fi
[ ! -e ${ca} ] || echo 'rotation ca loaded'`;
}

/** `undefined` if there is no such file. A damaged one shows no operation. @param isJustReset see `ServerIdentity` */
export function markersIn(stdout: string, isJustReset: boolean): EarlierMarkers | undefined {
  if (linesOf(stdout, 'marked').length === 0) return undefined;
  const rollback = parseJson<RollbackRecord | undefined>(linesOf(stdout, 'rollback').join('\n'), undefined);
  const [of, phase] = linesOf(stdout, 'rotation')[0]?.split(' ') ?? [];
  return {
    restore: restoreIn(stdout, isJustReset),
    rollback: rollback && schemaProblem(rollbackSchema, rollback) === undefined ? rollback : undefined,
    rotation: of === undefined ? undefined : ({ of, phase } as EarlierMarkers['rotation']),
  };
}

function restoreIn(stdout: string, isJustReset: boolean): EarlierMarkers['restore'] {
  const [stamp, snapshot, phase, empty] = linesOf(stdout, 'marker');
  if (stamp === undefined || snapshot === undefined) return undefined;
  const beside = (name: RegExp): readonly string[] =>
    linesOf(stdout, 'beside-marker').flatMap((path) => name.exec(path)?.[1] ?? []);
  // A restore on another server has superseded this one, and left its marker.
  if (beside(/\/db-before-restore-([\d-]+)$/).some((later) => later > stamp)) return undefined;
  const restore = { stamp, snapshot, generation: stamp, ...(empty === 'empty' ? { isOnEmpty: true } : {}) };
  if (phase === 'reset') return { phase: isJustReset ? 'restored' : 'started', ...restore };
  const writtenAtS = Number(linesOf(stdout, 'marker-written')[0]);
  const isHalfReset = beside(/\/etcd-old-(\d+)$/).some((atS) => Number(atS) >= writtenAtS);
  return { phase: 'begun', ...restore, ...(isHalfReset ? { isHalfReset } : {}) };
}
