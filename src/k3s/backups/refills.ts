import { FleetError } from '../../core/errors.ts';
import { groupBy } from '../../core/grouping.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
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
import { noNodeForBackup } from './error-codes.ts';
import type { Need } from './needs.ts';
import type { OpenFiles } from './open-files.ts';
import type { PlacedVolume, Survey } from './survey.ts';

/** Chooses the nodes of the volumes that a restore puts back. */

type Placeable = Extract<Need<PlacedVolume>, { readonly next: 'restore' | 'bind' }>;

/** A volume with the room that it takes: a file has at least one block, and the second pass replaces files of the first. */
type Arriving = LeavingVolume & { readonly need: Placeable };

function arriving(need: Placeable): Arriving {
  const { archive, secondPass, entries = 0 } = need.next === 'restore' ? need.copy.saved : {};
  const bytes = Math.max(archive?.sizeBytes ?? 0, secondPass?.changes.sizeBytes ?? 0) + entries * 2048;
  const size = { usedBytes: bytes, filledBytes: bytes, inodes: entries };
  return { ...need.volume, need, size, isFixed: false, isMounted: false };
}

interface Placing {
  readonly survey: Survey;
  readonly files: OpenFiles;
  readonly stamp: string;
  /** Those of `--claim`. */
  readonly claims: readonly string[];
}

/** Volumes that no node can take are left out, each with an error. */
export async function planRefills(
  loaded: LoadedCluster,
  query: HostQueries,
  needs: readonly Need<PlacedVolume>[],
  { survey, files, stamp, claims }: Placing,
): Promise<{ readonly refills: readonly Refill[]; readonly errors: readonly FleetError[] }> {
  const volumes = needs.flatMap((need) =>
    need.next === 'restore' || need.next === 'bind' ? arriving(need) : [],
  );
  if (volumes.length === 0) return { refills: [], errors: [] };
  const reachable = survey.machines.flatMap(({ host, failed }) => (failed === undefined ? host : []));
  const candidates = await candidatesOf(loaded, query, reachable, volumes);
  const { hostOf, errors: unplaced } = chooseHosts(volumes, candidates, survey);
  const errors = [...unplaced];
  const refills: Refill[] = [];
  for (const target of candidates) {
    const arrived: { source: Pick<Source, 'hasGnuTar'>; volumes: readonly Arriving[] }[] = [];
    const own = volumes.filter(({ name }) => hostOf.get(name) === target.host);
    for (const group of groupsOf(own, survey.scheduling)) {
      const refuse = (reason: string, fix?: string): number =>
        errors.push(
          new FleetError({ ...refillStopped({ volumes: group.volumes, reason, fix }), host: target.host }),
        );
      const arrival = { source: { hasGnuTar: true }, volumes: group.volumes };
      const room = 'unusable' in target ? target.unusable : roomOn(target, arrival, arrived);
      const needsGnu = group.volumes.some(({ need }) => need.next === 'restore' && need.copy.saved.isGnu);
      if ('unusable' in target || typeof room === 'string') refuse(String(room));
      else if (needsGnu && !target.hasGnuTar)
        refuse('only GNU tar can unpack its copy', 'Install the package tar there, and run again.');
      else {
        arrived.push(arrival);
        const refilled = group.volumes.map(
          ({ name, claim, path, need }): RefilledVolume =>
            need.next === 'restore'
              ? {
                  name,
                  claim,
                  path,
                  content: files.contentOf(need.copy),
                  mayHaveData: claims.includes(claim),
                }
              : { name, claim, path, mayHaveData: false },
        );
        refills.push({ to: { host: target.host, node: target.node }, volumes: refilled, stamp });
      }
    }
  }
  return { refills, errors };
}

/** By PersistentVolume. A volume without a node goes where a move would take it, or to the machine that has replaced its own. */
function chooseHosts(
  volumes: readonly Arriving[],
  candidates: readonly Candidate[],
  { scheduling, pinned }: Survey,
): { readonly hostOf: ReadonlyMap<string, string>; readonly errors: readonly FleetError[] } {
  const hostOf = new Map(
    volumes.flatMap(({ name, need }) => (need.on ? [[name, need.on.host.name] as const] : [])),
  );
  const errors: FleetError[] = [];
  let homeless = volumes.filter(({ name }) => !hostOf.has(name));
  for (;;) {
    const sources = groupBy(homeless, ({ need }) => need.volume.node).map((onNode) => {
      const { need } = onNode[0];
      const { node } = need.volume;
      const former =
        need.next === 'restore' ? need.copy.backup.nodes.find((one) => one.node === node) : undefined;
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
