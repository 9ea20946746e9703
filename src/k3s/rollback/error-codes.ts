import { declareError } from '../../core/declare-error.ts';
import { quote } from '../../core/shell.ts';
import { nameList, oneLine } from '../../core/wording.ts';
import { workloadUnavailable } from '../workloads/error-codes.ts';

const versions = { running: 'v1.34.1+k3s1', version: 'v1.33.4+k3s1' };

interface NoTarget {
  readonly version: string;
  /** The version before the last upgrade, if it is known. */
  readonly previous: string | undefined;
}

function setPrevious({ previous }: NoTarget): string {
  return `Set k3s_version${previous === undefined ? ' to the exact version from before the upgrade' : `: ${previous}`} for all hosts, and run fleet rollback again.`;
}

export const versionNotReverted = declareError('ROLLBACK_VERSION', {
  explanation:
    'A rollback goes to the k3s_version of the inventory, which must be one exact version that is older than the running one.',
  message: ({ version }: NoTarget) => `k3s_version is ${version}, and no node runs a newer version`,
  fix: setPrevious,
  example: { version: versions.running, previous: versions.version },
});

export const versionNotExact = versionNotReverted.variant({
  message: ({ version }: NoTarget) =>
    `a rollback needs one exact version for all nodes, and k3s_version is ${version}`,
  fix: setPrevious,
  example: { version: 'stable', previous: versions.version },
});

export const downgradeSuffices = declareError('ROLLBACK_NOT_NEEDED', {
  explanation: 'The version in the inventory can read the present data, so no snapshot is restored.',
  message: ({ running, version }: typeof versions) =>
    `a plain downgrade takes the cluster from ${running} to ${version} and keeps its data, so nothing is restored`,
  fix: 'Run fleet up. To undo changes of the data too, run fleet snapshot restore afterwards.',
  example: { ...versions, running: 'v1.33.5+k3s1' },
});

export const noRollbackSnapshot = declareError('ROLLBACK_NO_SNAPSHOT', {
  explanation:
    'No server has the snapshot that fleet saved before the cluster left the version in the inventory.',
  message: ({ version }: { version: string; usable: string | undefined }) =>
    `no server has a snapshot fleet-before-… from the upgrade that left ${version}`,
  fix: ({ usable }) =>
    usable === undefined
      ? 'Check k3s_version against the versions in fleet snapshot ls. To use a file of the control node, add --snapshot FILE.'
      : `The newest snapshot of that minor version: fleet rollback --snapshot ${oneLine(quote(usable))}`,
  library: {
    fix: ({ usable }) =>
      `Check k3s_version, or set the option snapshot to ${oneLine(usable ?? 'a file of the control node')}.`,
  },
  example: { version: versions.version, usable: 'etcd-snapshot-server1-1763682000' },
});

export const nodesOutsideInventory = declareError('ROLLBACK_NODES', {
  explanation:
    'A rollback must change every server, and every node with a newer minor version. The inventory lacks one, or gives it another role.',
  message: ({ nodes }: { nodes: readonly string[] }) =>
    `the inventory does not list ${nameList(nodes)} in the role that k3s has there, so the rollback cannot stop it`,
  fix: 'List each node in the group of its present role, and run fleet rollback again. Remove it or change its role afterwards.',
  example: { nodes: ['node3'] },
});

function restoreAdvice(version: string, then: string): string {
  return `Back up the database as it is, and restore its backup from the time of ${version} with its own tools. Then ${then}.`;
}

export const datastoreAwaitsRestore = declareError('DATASTORE_RESTORE_NEEDED', {
  explanation:
    'fleet cannot restore an external database. A rollback stops all nodes, and continues when you have restored it.',
  message: ({ version }: typeof versions) =>
    `all nodes have ${version}, and stay stopped until you have restored the external database`,
  fix: ({ running, version }) =>
    `${restoreAdvice(version, 'run fleet rollback --datastore-restored')} To keep the present data instead, set k3s_version: ${running} and run fleet rollback.`,
  library: {
    fix: ({ running, version }) =>
      `${restoreAdvice(version, 'call rollback with the option datastoreRestored')} To keep the present data instead, set k3s_version: ${running} and call rollback.`,
  },
  example: versions,
});

export const datastoreRestoredEarly = datastoreAwaitsRestore.variant({
  message: 'no rollback is waiting for the restore of an external database',
  fix: 'Leave out --datastore-restored. fleet says when all nodes have stopped: restore the database only then.',
  library: {
    fix: 'Leave out the option datastoreRestored. fleet says when all nodes have stopped: restore the database only then.',
  },
});

const shortfall =
  'Deployment shop/web has 1 of 2 replicas available (pod web-7d4b9 on node1: it is not ready)';

export const workloadsNotBack = workloadUnavailable.variant({
  message: ({ waited }: { waited: string }) =>
    `the nodes are rolled back, but not all workloads are available: ${waited}`,
  fix: 'Repair the workload, and run the same command again: it only waits, and restores nothing. To end without the workload, add --accept-unavailable.',
  library: {
    fix: 'Repair the workload, and repeat the call: it only waits, and restores nothing. To end without the workload, set the option acceptUnavailable.',
  },
  example: { waited: `waited 300 s for the workloads: ${shortfall}` },
});

export const workloadsStillDown = declareError('RESTORED_WORKLOAD_DOWN', {
  explanation:
    'After a rollback, a workload lacks replicas that fleet does not require: it had not seen them available, or their loss is accepted. This is a warning.',
  message: ({ shortfalls }: { shortfalls: string }) =>
    `the rollback does not wait longer for these workloads: ${shortfalls}`,
  fix: 'Check them with fleet status.',
  example: { shortfalls: shortfall },
});
