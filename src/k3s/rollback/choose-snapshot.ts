import { FleetError } from '../../core/errors.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { snapshotUnverified } from '../restore/error-codes.ts';
import type { Observation } from '../restore/observation.ts';
import { type RestoreTarget, targetFor } from '../restore/restore-target.ts';
import { compareVersions, type K3sVersion, parseVersion } from '../rules/version.ts';
import { upgradeNamedIn } from '../snapshots/before-upgrade.ts';
import { inspectSnapshot } from '../snapshots/inspect.ts';
import { snapshotContentsOn, snapshotsOn } from '../snapshots/list.ts';
import {
  type InspectedSnapshot,
  newerComponent,
  type SnapshotContent,
} from '../snapshots/rules/snapshot-content.ts';
import { serversWith } from '../snapshots/server-states.ts';
import { isOneWay } from './decide.ts';
import { noRollbackSnapshot } from './error-codes.ts';

export interface ChosenSnapshot {
  readonly request: RestoreTarget;
  readonly content: InspectedSnapshot;
}

/** @throws FleetError SNAPSHOT_UNVERIFIED */
export async function readSnapshot(
  loaded: LoadedCluster,
  request: RestoreTarget,
  context: OperationContext,
): Promise<ChosenSnapshot> {
  const content = await inspectSnapshot(loaded, request, context);
  if ('unreadable' in content)
    throw new FleetError(snapshotUnverified({ snapshot: request.snapshot, reason: content.unreadable }));
  return { request, content };
}

function isOf(content: SnapshotContent | undefined, version: K3sVersion): boolean {
  return content?.version?.minor === version.minor && newerComponent(content, version) === undefined;
}

/**
 * The snapshot of the last upgrade that has left a version behind. A damaged one is not skipped: the user must agree to lose more.
 * @throws FleetError ROLLBACK_NO_SNAPSHOT
 */
export async function snapshotBeforeUpgrade(
  loaded: LoadedCluster,
  cluster: Observation,
  version: K3sVersion,
  context: OperationContext,
): Promise<ChosenSnapshot> {
  const { stores: servers } = cluster;
  const names = [...new Set(snapshotsOn(servers).map(({ name }) => name))].reverse();
  for (const snapshot of names) {
    const upgrade = upgradeNamedIn(snapshot);
    if (upgrade === undefined || !isOneWay(version, upgrade, snapshot) || upgrade.minor > version.minor + 1)
      continue;
    const stored = serversWith(servers, snapshot).length === 0;
    const chosen = await readSnapshot(loaded, targetFor({ snapshot, stored }, cluster, new Date()), context);
    if (chosen.content.version === undefined || isOf(chosen.content, version)) return chosen;
  }
  const contents = await snapshotContentsOn(loaded, servers, context);
  throw new FleetError(
    noRollbackSnapshot({
      version: version.text,
      usable: names.find((name) => !contents.get(name)?.isDamaged && isOf(contents.get(name), version)),
    }),
  );
}

/** The version before the last upgrade, from its snapshot or else from the history. */
export async function previousVersion(
  loaded: LoadedCluster,
  { stores: servers, history }: Observation,
  named: K3sVersion | undefined,
  context: OperationContext,
): Promise<string | undefined> {
  const current =
    named ??
    servers
      .flatMap(({ binary }) => binary?.version ?? [])
      .sort(compareVersions)
      .at(-1);
  const contents = await snapshotContentsOn(loaded, servers, context);
  return [
    ...history.map(({ k3sVersion = '', outcome }) =>
      outcome === 'succeeded' ? parseVersion(k3sVersion) : undefined,
    ),
    ...snapshotsOn(servers).map(({ name }) => upgradeNamedIn(name) && contents.get(name)?.version),
  ].findLast((one) => one && current && compareVersions(one, current) < 0)?.text;
}
