import { FleetError } from '../../core/errors.ts';
import { groupBy } from '../../core/grouping.ts';
import { noNodeForBackup } from '../backups/error-codes.ts';
import type { Copy } from '../backups/folder.ts';
import type { Storage } from '../backups/storage.ts';
import { withHostQueries } from '../operation/query-hosts.ts';
import { type Bind, type Fill, stagesOf, type Way } from '../recovery/stages.ts';
import { machinesOf } from '../restore/observation.ts';
import {
  type Candidate,
  type LeavingVolume,
  placeVolumes,
  roomOn,
  type Source,
} from '../volumes/choose-targets.ts';
import { refillStopped } from '../volumes/error-codes.ts';
import { groupsOf } from '../volumes/groups.ts';
import { candidatesOf } from '../volumes/plan-moves.ts';
import type { Refill, RefilledVolume } from '../volumes/rules/refill.ts';
import type { Restoring } from './runs.ts';

/** Chooses the nodes of the volumes that a restore puts back. */

/** A volume with the room that it takes: a file has at least one block, and the second pass replaces files of the first. */
type Arriving = LeavingVolume & { readonly stage: Fill | Bind; readonly copy: Copy | undefined };

function arriving(stage: Fill | Bind): Arriving | [] {
  const copy = stage.kind === 'fill' && stage.because !== 'excluded' ? stage.copy : undefined;
  const { archive, secondPass, entries = 0 } = copy?.saved ?? {};
  const bytes = Math.max(archive?.sizeBytes ?? 0, secondPass?.changes.sizeBytes ?? 0) + entries * 2048;
  const size = { usedBytes: bytes, filledBytes: bytes, inodes: entries };
  const { provisioned } = stage.volume;
  return provisioned === undefined
    ? []
    : { ...provisioned, stage, copy, size, isFixed: false, isMounted: false };
}

function refilled(
  { name, claim, path, manifest, stage, copy }: Arriving,
  { files }: Restoring,
): RefilledVolume {
  const volume = {
    name,
    claim,
    path,
    blank: stage.volume.node === '' ? JSON.stringify(manifest) : undefined,
  };
  if (stage.kind === 'fill')
    return {
      ...volume,
      content: copy ? files.contentOf(copy) : 'nothing',
      mayHaveData: stage.because === 'named',
    };
  const former = stage.own === undefined ? undefined : { host: stage.own, path };
  return { ...volume, path: stage.spare.path, former, mayHaveData: false };
}

/** The nodes that the plan has chosen. */
export interface Placement {
  /** By PersistentVolume; `undefined` for one that no node can take. */
  readonly hosts: ReadonlyMap<string, string | undefined>;
  readonly errors: readonly FleetError[];
}

/** Empty if machines join first, which may take volumes too. */
export async function placementOf(restoring: Restoring): Promise<Placement> {
  const { way } = restoring;
  if (stagesOf(way, 'reset', 'finish binding', 'join').length > 0) return { hosts: new Map(), errors: [] };
  const { refills, errors } = await planRefills(restoring, '');
  const hostOf = (name: string): string | undefined =>
    refills.find(({ volumes }) => volumes.some((one) => one.name === name))?.to.host;
  return {
    hosts: new Map(stagesOf(way, 'fill', 'bind').map(({ volume: { name } }) => [name, hostOf(name)])),
    errors,
  };
}

/** The way with those nodes, and without the volumes that have none. A pure function. */
export function placed(way: Way, { hosts, errors }: Placement): Way {
  const omitted = stagesOf(way, 'fill', 'bind').filter(
    ({ volume: { name } }) => hosts.has(name) && hosts.get(name) === undefined,
  );
  return {
    ...way,
    stages: way.stages
      .filter((stage) => !omitted.some((one) => one === stage))
      .map((stage) =>
        stage.kind === 'fill' ? { ...stage, host: stage.host ?? hosts.get(stage.volume.name) } : stage,
      ),
    left: {
      claims: [...(way.left?.claims ?? []), ...omitted.map(({ volume }) => volume.claim)],
      errors: [...(way.left?.errors ?? []), ...errors],
    },
  };
}

/** Volumes that no node can take are left out, each with an error. */
export async function planRefills(
  restoring: Restoring,
  stamp: string,
): Promise<{ readonly refills: readonly Refill[]; readonly errors: readonly FleetError[] }> {
  const {
    loaded,
    observation,
    wish: { storage },
    way,
    context,
  } = restoring;
  const volumes = stagesOf(way, 'fill', 'bind').flatMap(arriving);
  if (volumes.length === 0 || storage === undefined) return { refills: [], errors: [] };
  const reachable = loaded
    .cluster()
    .nodes.filter(({ name }) => machinesOf(observation).some(({ host }) => host === name));
  const candidates = await withHostQueries(loaded, context, { asRoot: true }, (query) =>
    candidatesOf(loaded, query, reachable, volumes),
  );
  const { hostOf, errors: unplaced } = chooseHosts(volumes, candidates, storage);
  const errors = [...unplaced];
  const refills: Refill[] = [];
  for (const target of candidates) {
    const arrived: { source: Pick<Source, 'hasGnuTar'>; volumes: readonly Arriving[] }[] = [];
    const own = volumes.filter(({ name }) => hostOf.get(name) === target.host);
    for (const group of groupsOf(own, storage.scheduling)) {
      const refuse = (reason: string, fix?: string): number =>
        errors.push(
          new FleetError({ ...refillStopped({ volumes: group.volumes, reason, fix }), host: target.host }),
        );
      const arrival = { source: { hasGnuTar: true }, volumes: group.volumes };
      const room = 'unusable' in target ? target.unusable : roomOn(target, arrival, arrived);
      const needsGnu = group.volumes.some(({ copy }) => copy?.saved.isGnu);
      if ('unusable' in target || typeof room === 'string') refuse(String(room));
      else if (needsGnu && !target.hasGnuTar)
        refuse('only GNU tar can unpack its copy', 'Install the package tar there, and run again.');
      else {
        arrived.push(arrival);
        refills.push({
          to: { host: target.host, node: target.node },
          volumes: group.volumes.map((one) => refilled(one, restoring)),
          stamp,
        });
      }
    }
  }
  return { refills, errors };
}

/** By PersistentVolume. A volume without a node goes where a move would take it, or to the machine that has replaced its own. */
function chooseHosts(
  volumes: readonly Arriving[],
  candidates: readonly Candidate[],
  { scheduling, pinned }: Storage,
): { readonly hostOf: ReadonlyMap<string, string>; readonly errors: readonly FleetError[] } {
  const hostOf = new Map(
    volumes.flatMap(({ name, stage }) => {
      const host = stage.kind === 'bind' ? stage.spare.host : stage.host;
      return host === undefined ? [] : [[name, host] as const];
    }),
  );
  const errors: FleetError[] = [];
  let homeless = volumes.filter(({ name }) => !hostOf.has(name));
  for (;;) {
    const sources = groupBy(homeless, ({ stage }) => stage.volume.node).map((onNode) => {
      const [{ stage, copy }] = onNode;
      const { node } = stage.volume;
      const former = copy?.backup.nodes.find((one) => one.node === node);
      return { host: former?.host ?? node, node, volumes: onNode, hasGnuTar: true };
    });
    const choice = placeVolumes(sources, candidates, { ...scheduling, pinned });
    if ('moves' in choice) {
      for (const { to, volumes } of choice.moves) for (const { name } of volumes) hostOf.set(name, to.host);
      return { hostOf, errors };
    }
    errors.push(new FleetError(noNodeForBackup(choice.noTarget)));
    homeless = homeless.filter(({ name }) => !choice.noTarget.volumes.some((one) => one.name === name));
  }
}
