import { shown } from '../ansible/playbook/shown.ts';
import { declareError } from '../core/declare-error.ts';
import { formatPlace, type Place } from '../core/errors.ts';
import { nameList, oneLine } from '../core/wording.ts';
import { listed } from '../core/words.ts';
import { commandExited } from '../engine/error-codes.ts';
import { clusterUnknown } from '../k3s/inventory/error-codes.ts';
import { nobodyToConfirm } from '../k3s/operation/error-codes.ts';
import { stillUnhealthy } from '../k3s/status/error-codes.ts';

export const directoryWithoutInventory = declareError('CLUSTERS_NONE', {
  explanation: 'With --all, -i names a directory that has no file or subdirectory to read as an inventory.',
  message: ({ directory }: { directory: string }) => `the directory ${directory} contains no inventory`,
  fix: 'With --all, each file and subdirectory in it is the inventory of one or more clusters.',
  example: { directory: 'clusters' },
});

export const clusterOrLabelUnknown = clusterUnknown.variant({
  message: ({ name }: { name: string; clusters: readonly string[]; labels: readonly string[] }) =>
    `there is no cluster and no label "${name}"`,
  fix: ({ clusters, labels }) =>
    `Known clusters: ${nameList(clusters)}.${labels.length === 0 ? '' : ` Known labels: ${nameList(labels)}.`}`,
  example: { name: 'site=nort', clusters: ['shop-01', 'shop-02'], labels: ['site=north', 'site=south'] },
});

export const clusterNameTwice = declareError('CLUSTER_TWICE', {
  explanation: 'Two clusters of a command with --all have the same name.',
  message: ({ name, first, second }: { name: string; first: Place; second: Place }) =>
    `two clusters are called "${name}": in ${formatPlace(first)} and in ${formatPlace(second)}`,
  fix: 'Rename one: a cluster is named after its file or directory, or after its group if the inventory has several.',
  example: { name: 'shop-01', first: { file: 'north/shop-01.yml' }, second: { file: 'south/shop-01.yml' } },
});

export const machineInTwoClusters = declareError('MACHINE_TWICE', {
  explanation:
    'Hosts of two clusters have the same address, port and SSH route, so the clusters would overwrite each other on one machine.',
  message: ({
    host,
    cluster,
    address,
    other,
  }: {
    host: string;
    cluster: string;
    address: string;
    other: { host: string; cluster: string; where: Place };
  }) =>
    `${host} of ${cluster} is the same machine as ${other.host} of ${other.cluster} (${formatPlace(other.where)}): ${address}`,
  fix: 'Correct ansible_host in one of them: one machine can be only one node.',
  example: {
    host: 'server1',
    cluster: 'shop-02',
    address: '192.0.2.10',
    other: { host: 'server1', cluster: 'shop-01', where: { file: 'clusters/shop-01.yml', line: 6 } },
  },
});

/** An address, a range or a name of a cluster. */
export type ClaimSubject = { readonly value: string } & (
  | { readonly kind: 'node'; readonly host: string }
  | { readonly kind: 'api_vip' | 'pool' | 'api_endpoint' | 'cluster_context' }
);

type ClusterClaim = ClaimSubject & { readonly cluster: string; readonly where: Place };

function claimText(claim: ClusterClaim): string {
  const owner = `of ${claim.cluster} (${formatPlace(claim.where)})`;
  if (claim.kind === 'node') return `the node ${claim.host} at ${claim.value} ${owner}`;
  return `${claim.kind === 'pool' ? "MetalLB's addresses" : claim.kind} ${claim.value} ${owner}`;
}

export const clustersOverlap = declareError('CLUSTERS_OVERLAP', {
  explanation: 'Two clusters use the same address or name.',
  message: ({ claim, other }: { claim: ClusterClaim; other: ClusterClaim }) =>
    `${claimText(claim)} conflicts with ${claimText(other)}`,
  fix: ({ claim }) =>
    claim.kind === 'cluster_context'
      ? 'Give each cluster a unique cluster_context.'
      : 'Change one of them, unless the clusters are in separate networks.',
  example: {
    claim: { kind: 'api_vip', value: '192.0.2.50', cluster: 'shop-02', where: { file: 'shop-02.yml' } },
    other: { kind: 'api_vip', value: '192.0.2.50', cluster: 'shop-01', where: { file: 'shop-01.yml' } },
  },
});

export const clustersInNoWave = declareError('WAVES_FILE', {
  explanation: 'The waves file has an unknown key or an invalid value, or does not match the clusters.',
  message: ({ clusters }: { clusters: readonly string[] }) => `no wave includes ${nameList(clusters)}`,
  fix: 'Add a last wave for the remaining clusters: "- clusters: all".',
  example: { clusters: ['shop-02', 'shop-03'] },
});

/** `cause` is the error that the same pattern has after --cluster. */
export const wavePatternInvalid = clustersInNoWave.variant({
  message: ({ cause }: { cause: { message: string; fix?: string } }) => cause.message,
  fix: ({ cause }) => cause.fix,
  example: { cause: clusterOrLabelUnknown.example() },
});

function validKeys({ keys }: { keys: readonly string[] }): string {
  return `Valid keys are ${listed(keys)}.`;
}

export const wavesKeyUnknown = clustersInNoWave.variant({
  message: ({ key }: { key: string; keys: readonly string[]; near: string | undefined }) =>
    `unknown key "${key}"`,
  fix: ({ keys, near }) => (near === undefined ? validKeys({ keys }) : `Did you mean "${near}"?`),
  example: { key: 'wave', keys: ['at_once', 'stop_after', 'waves'], near: 'waves' },
});

/** `expects` and `description` are from the table of keywords. */
export const wavesValueInvalid = clustersInNoWave.variant({
  message: ({ key, expects, value }: { key: string; value: unknown; expects: string; description: string }) =>
    `"${key}" must be ${expects}, not ${shown(value)}`,
  fix: ({ description }) => description,
  example: {
    key: 'at_once',
    value: 0,
    expects: 'a whole number from 1 to 1000',
    description: 'How many clusters are processed in parallel.',
  },
});

export const wavesDictExpected = clustersInNoWave.variant({
  message: ({ value }: { value: unknown; keys: readonly string[] }) => `expected a dict, not ${shown(value)}`,
  fix: validKeys,
  example: { value: 'all', keys: ['clusters', 'batch', 'pause', 'stop_after'] },
});

export const waveWithoutClusters = clustersInNoWave.variant({
  message: 'this wave has no "clusters"',
  fix: 'Add one, such as "clusters: all".',
});

export const rolloutNeedsTerminal = nobodyToConfirm.variant({
  message: ({ command }: { command: string }) =>
    `fleet ${command} --all asks before it acts, and there is no terminal to ask on`,
  fix: ({ command }) =>
    `Add --yes to act, or run \`fleet ${command} --all --check\` to see what would change.`,
  example: { command: 'up' },
});

export const completionNotRecorded = declareError('NO_RECORD', {
  explanation:
    'A cluster of a rollout is done, but that could not be saved in .fleet/waves, from where an unfinished rollout resumes.',
  message: ({ cluster, reason }: { cluster: string; reason: string }) =>
    `cannot record that ${oneLine(cluster)} is done: ${reason}`,
  fix: 'Run fleet in a directory where .fleet/waves is writable. Until then the next run works on this cluster again.',
  example: { cluster: 'shop-01', reason: 'permission denied' },
});

export const failedOnCluster = commandExited.variant({
  message: ({ command }: { command: string }) => `fleet ${command} failed`,
  fix: 'Run the command on this cluster only for details.',
  example: { command: 'up' },
});

export const noApiServerAnswers = declareError('API_AWAY', {
  explanation: 'The hosts of a cluster are reachable, but its Kubernetes API is not.',
  message: 'no API server answers',
  fix: 'Check whether k3s is running on the servers: fleet status. To start it: fleet start.',
});

export const k3sNotInstalledYet = noApiServerAnswers.variant({
  message: 'k3s is not installed on any server',
  fix: 'Run fleet up.',
});

export const nodeNotReady = declareError('NODE_NOT_READY', {
  explanation: 'The API of a cluster responds, but a node of the inventory is not Ready.',
  message: ({ reason = 'the reason is unknown' }: { reason: string | undefined }) =>
    `the node is not ready: ${reason}`,
  fix: 'Run fleet status on this cluster only, then fleet up.',
  example: { reason: 'Kubelet stopped posting node status' },
});

/** `condition` is the first entry of `missing` in the status report. */
export const workloadsUnhealthy = stillUnhealthy.variant({
  message: ({ condition }: { condition: string }) => condition,
  fix: 'Run fleet status on this cluster only for details.',
  example: { condition: 'the chart longhorn has failed' },
});

export const certificatesExpired = declareError('CERTIFICATE_ENDED', {
  explanation: '`fleet certs --all` has found a cluster with a certificate that is past its expiry date.',
  message: 'certificates have expired',
  fix: ({ fix = '' }: { fix: string | undefined }) => fix,
  example: { fix: 'k3s renews them when it starts: fleet restart.' },
});
