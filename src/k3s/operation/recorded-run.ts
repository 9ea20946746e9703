import type { Host } from '../../engine/fleet.ts';
import { inventoryParts } from '../../engine/step-traits.ts';
import { stepsOf } from '../../engine/tasks/entries.ts';
import { serverIdentity } from '../facts/server-identity.ts';
import { HistoryRecorder, type RecorderOptions } from '../history/history-recorder.ts';
import type { Activity } from '../history/operation-table.ts';
import { RecordKeeper } from '../history/record-keeper.ts';
import { firstNodeOf, wholeCluster } from '../inventory/cluster.ts';
import { settingsOf } from '../inventory/settings.ts';
import { parseVersion } from '../rules/version.ts';
import { note, type OperationContext } from './context.ts';
import { type LoadedCluster, nodeViewOf, selectedNodes } from './loaded-cluster.ts';
import { withOrphans } from './orphans.ts';
import type { PlaybookOptions, PlaybookRun } from './playbook-run.ts';

/** The command of each bundled playbook with another name. */
const commands: Readonly<Record<string, string>> = {
  'rotate-ca': 'rotate ca',
  'rotate-certs': 'rotate certs',
  'rotate-encryption-keys': 'rotate encryption-keys',
  'rotate-token': 'rotate token',
};

/** The column of the operation table for each bundled playbook that does more than restart nodes. */
const activities: Readonly<Record<string, Activity>> = {
  site: 'up',
  upgrade: 'up',
  start: 'start',
  stop: 'stop',
  remove: 'remove',
  repair: 'repair',
  'volume-move': 'repair',
  reset: 'reset',
  'rotate-ca': 'rotate ca',
  'rotate-encryption-keys': 'rotate encryption-keys',
  'rotate-token': 'rotate token',
};

/** A bundled playbook by its name, or one of the user. */
type Playbook =
  | { readonly bundled: string; readonly path?: never; readonly activity?: Activity | undefined }
  | { readonly bundled?: never; readonly path: string; readonly activity?: never };

export function appliesInventory({ plays }: PlaybookRun): boolean {
  return plays.flatMap(stepsOf).some(({ k3s }) => k3s?.applies !== undefined);
}

/** The hosts that keep the history: all servers, or the agents if their servers are managed elsewhere. */
export function historyHosts(loaded: LoadedCluster): readonly Host[] {
  const { servers } = wholeCluster(loaded.fleet, loaded.cluster());
  return servers.length > 0 ? servers : selectedNodes(loaded);
}

/** The run with the locks and the history of its cluster. */
export function recordedRun(
  run: PlaybookRun,
  loaded: LoadedCluster,
  playbook: Playbook,
  options: PlaybookOptions,
  context: OperationContext,
): PlaybookRun {
  const { servers } = wholeCluster(loaded.fleet, loaded.cluster());
  const activity = playbook.activity ?? activityOf(playbook);
  return {
    ...run,
    // The locks on all servers allow one run at a time per cluster, even with --limit.
    leaders: servers.map(({ name }) => name),
    recorder: new HistoryRecorder({
      hosts: historyHosts(loaded).map(({ name }) => name),
      command:
        activity === 'restore' || activity === 'back'
          ? 'snapshot restore'
          : (commands[playbook.bundled ?? ''] ?? run.command),
      keeper: new RecordKeeper({
        facts: new Map(servers.map((host) => [host.name, serverIdentity(nodeViewOf(loaded, host).settings)])),
        withOrphans: (identity, reader) => withOrphans(loaded, identity, reader),
        activity,
        acceptsNewCluster: activity === 'up' && options.forceBootstrap === true,
      }),
      checkout: loaded.checkout?.(playbook.path),
      redactor: run.redactor,
      note: (message) => note(context, message),
      applies: whatIsApplied(run, loaded, playbook, options),
    }),
  };
}

function activityOf({ bundled }: Playbook): Activity {
  return bundled === undefined ? 'up' : (activities[bundled] ?? 'restart');
}

function whatIsApplied(
  run: PlaybookRun,
  loaded: LoadedCluster,
  { bundled, activity }: Playbook,
  { allowOlderCommit, refuseOlderCommit, tags = [], skipTags = [], startAt }: PlaybookOptions,
): RecorderOptions['applies'] {
  const isSite = bundled === 'site' || bundled === 'upgrade';
  // Going back shares the phases of a restore, but gives no node a file of the inventory.
  if (!isSite && (activity === 'back' || !appliesInventory(run))) return undefined;
  const cluster = loaded.cluster();
  // A restore goes back on purpose. It cannot wait, and is confirmed with the name of the cluster.
  const isAllowed = allowOlderCommit === true || activity === 'restore';
  const hasAllTasks =
    tags.length === 0 &&
    skipTags.every((tag) => tag === 'kubeconfig') &&
    startAt === undefined &&
    run.confirmTask === undefined &&
    inventoryParts.every((part) => run.plays.flatMap(stepsOf).some(({ k3s }) => k3s?.applies === part));
  return {
    olderCommit: refuseOlderCommit === true ? 'refuse' : isAllowed ? 'allow' : 'if-detached',
    k3sVersion: parseVersion(settingsOf(firstNodeOf(cluster)).k3sVersion)?.text,
    isComplete:
      hasAllTasks && selectedNodes(loaded).length === wholeCluster(loaded.fleet, cluster).nodes.length,
  };
}
