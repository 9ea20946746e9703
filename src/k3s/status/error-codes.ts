import { declareError } from '../../core/declare-error.ts';
import { formatDeadline } from '../../core/duration-text.ts';
import { flagNeedsAll } from '../../core/error-codes.ts';
import { atMost, count, formatBytes, nameList, oneLine } from '../../core/wording.ts';
import { listed } from '../../core/words.ts';
import { chartInstallFailed } from '../charts/error-codes.ts';
import { domainFix, type SelinuxProblem } from '../host/selinux-problems.ts';
import { type EtcdSpace, higherQuota } from '../rules/etcd-quota.ts';

export const stillUnhealthy = declareError('NOT_WELL', {
  explanation:
    'A cluster is unhealthy: its API, a node or a workload has a problem, which `fleet status` lists.',
  message: ({ waitMs, problems }: { waitMs: number; problems: readonly string[] }) =>
    `the cluster is still unhealthy after ${formatDeadline(waitMs)}:\n${problems.join('\n')}`,
  fix: 'Fix these problems, then run the same command again. --timeout 30m waits longer.',
  library: { fix: 'Fix these problems, then call status again. A higher waitMs waits longer.' },
  example: { waitMs: 600_000, problems: ['node1 does not answer'] },
});

export const clusterUnhealthy = stillUnhealthy.variant({
  message: ({ problems }: { problems: readonly string[] }) =>
    `the cluster is unhealthy:\n${problems.join('\n')}`,
  fix: 'Fix these problems. A workload that may be down belongs in workload_exempt, as NAMESPACE/NAME.',
  example: { problems: ['shop/web: 0 of 2 run, it exits with code 1 (3 restarts)'] },
});

export const objectsGone = declareError('OBJECTS_GONE', {
  explanation:
    'A workload or a claim that a manifest or a chart of the inventory has applied is no longer in the cluster.',
  message: (gone: {
    source: string;
    isOfChart: boolean;
    objects: readonly { kind: string; name: string }[];
  }) =>
    `the cluster no longer has ${oneLine(nameList(gone.objects.map(({ kind, name }) => `${kind} ${name}`)))} of the ${gone.isOfChart ? 'chart' : 'manifest'} ${gone.source}`,
  fix: ({ source, isOfChart }) =>
    `To create what is gone, run ${isOfChart ? `on a server: sudo k3s kubectl delete job -n kube-system helm-install-${source}` : 'fleet up'}. A claim that this creates is empty: fleet backup restore DIR --claim NAMESPACE/NAME then brings back its data. What may be gone belongs in workload_exempt.`,
  example: { source: 'shop.yaml', isOfChart: false, objects: [{ kind: 'StatefulSet', name: 'shop/db' }] },
});

export const waitWithoutServer = flagNeedsAll.variant({
  message: '--wait needs a server to query, but --limit excludes all servers',
  fix: 'Leave --limit out, or add a server to it.',
  library: {
    message: 'the option waitMs needs a server to query, but the option limit excludes all servers',
    fix: 'Leave the option limit out, or add a server to it.',
  },
});

function expiryText(days: number, verb: 'expire' | 'expires'): string {
  return days < 0 ? `expired ${count(-days, 'day')} ago` : `${verb} in ${count(days, 'day')}`;
}

export const certificatesExpire = declareError('CERTIFICATE_ENDS', {
  explanation:
    "Certificates of a node or of the control node's kubeconfig expire within 30 days, or have expired.",
  message: ({ host, days }: { host: string; days: number }) =>
    `certificates of ${host} ${expiryText(days, 'expire')}`,
  fix: 'k3s renews them when it starts: fleet up, or fleet restart. For new keys too: fleet rotate certs.',
  example: { host: 'node1', days: 12 },
});

export const otherCertificateExpires = certificatesExpire.variant({
  message: (certificate: { host: string; days: number; path: string }) =>
    `${certificatesExpire(certificate).message}: ${certificate.path}`,
  fix: 'Current versions of k3s do not renew this file. Replace it if it is yours, or move it away if nothing uses it.',
  example: { host: 'node1', days: 12, path: '/var/lib/rancher/k3s/server/tls/client-cloud-controller.crt' },
});

export const kubeconfigExpires = certificatesExpire.variant({
  message: ({ path, context, days }: { path: string; context: string; days: number; isRenewed: boolean }) =>
    `the certificate of the context ${context} in the kubeconfig ${path} ${expiryText(days, 'expires')}`,
  fix: ({ isRenewed }) =>
    isRenewed
      ? 'The servers have a newer one. Fetch it: fleet kubeconfig.'
      : 'fleet updates it when it renews the certificates of the servers.',
  example: { path: '/home/ops/.kube/config', context: 'production', days: 12, isRenewed: true },
});

export const caExpires = declareError('AUTHORITY_ENDS', {
  explanation:
    'k3s renews the certificates of nodes, but not its CAs. No certificate is valid once its CA has expired.',
  message: 'a CA certificate of the cluster expires within a year, and is not renewed automatically',
  fix: 'Rotate the CAs before then: fleet rotate ca; for custom CAs, fleet rotate ca --path FOLDER.',
});

export const caExpiresSoon = caExpires.variant({
  message: ({ path, days }: { path: string; days: number }) =>
    `the CA certificate ${path} ${expiryText(days, 'expires')}`,
  example: { path: '/var/lib/rancher/k3s/server/tls/server-ca.crt', days: 12 },
});

export const etcdDegraded = declareError('ETCD_DEGRADED', {
  explanation: 'etcd members are down, and the cluster cannot tolerate the failure of another one.',
  message: ({ members, down }: { members: number; down: readonly string[] }) =>
    `etcd has ${members - down.length} of ${members} members without ${listed(down)}: if one more server fails, it loses its quorum and the API stops`,
  fix: ({ down }) =>
    `Bring ${listed(down)} back before you restart another server. Replace a machine that is lost: fleet remove --gone HOST, then add a server.`,
  library: {
    fix: ({ down }) =>
      `Bring ${listed(down)} back before you restart another server. Replace a machine that is lost: call removeNodes with the option gone, then add a server.`,
  },
  example: { members: 3, down: ['server3'] },
});

export const etcdNearlyFull = declareError('ETCD_NEARLY_FULL', {
  explanation:
    'The database of etcd has reached 80 % of its quota. At the quota the cluster accepts no writes. This is a warning.',
  message: ({ host, sizeBytes = 0, quotaBytes }: EtcdSpace & { host: string }) =>
    `etcd on ${host} uses ${Math.floor((100 * sizeBytes) / quotaBytes)} % of its quota of ${formatBytes(quotaBytes)}`,
  fix: (space) => `Set ${higherQuota(space)}, and run \`fleet up\`. Find out which objects fill etcd.`,
  example: { host: 'server1', sizeBytes: 1.8e9, quotaBytes: 2 * 1024 ** 3 },
});

export const nodeUnderPressure = declareError('NODE_PRESSURE', {
  explanation:
    'A node is short of memory, disk space or process IDs, so its kubelet evicts pods and rejects new ones. This is a warning.',
  message: ({ name, pressure }: { name: string; pressure: readonly string[] }) =>
    `${name} has ${pressure.join(' and ')}: its kubelet evicts pods`,
  fix: 'Free that resource on the node, or correct the eviction thresholds in kubelet-arg.',
  example: { name: 'node1', pressure: ['MemoryPressure'] },
});

export const agentNodesMissing = declareError('AGENT_NODE_MISSING', {
  explanation:
    'k3s is installed on an agent, but its Node was deleted, or is newer than a restored snapshot. With a bootstrap token the agent does not join again by itself. This is a warning.',
  message: ({ hosts }: { hosts: readonly string[] }) => `the cluster has no Node of ${nameList(hosts, 12)}`,
  fix: 'Run fleet up, which joins such agents again. Take a host that was removed on purpose out of the inventory first.',
  example: { hosts: ['node2'] },
});

export const secondNode = declareError('SECOND_NODE', {
  explanation:
    'k3s has started under another host name before fleet had pinned the node name. The pods and local volumes are still on the first Node of the host.',
  message: ({ host, first, second }: { host: string; first: string; second: string }) =>
    `${host} has registered a second Node, ${second}. Its pods and local volumes are on its first one, ${first}`,
  fix: 'Run fleet up, which returns to the first Node. Do not delete that Node.',
  example: { host: 'server1', first: 'server1', second: 'nas' },
});

export const selinuxMismatch = declareError('SELINUX_MISMATCH', {
  explanation:
    "On a node that enforces SELinux, k3s' policy is not loaded, a file has a wrong label, or k3s runs in a wrong domain. `fleet up` loads the policy, restores the labels, and restarts k3s if that helps.",
  message: ({ message }: SelinuxProblem) => message,
  fix: ({ repair }) => (repair === undefined ? domainFix : `Run fleet up: ${repair}.`),
  example: {
    message: 'k3s runs in the SELinux domain unconfined_service_t instead of container_runtime_t',
    repair: 'it restarts k3s',
  },
});

export const chartWithoutRelease = chartInstallFailed.variant({
  message: ({ chart }: { chart: string }) => `the Helm release of the chart ${chart} is gone`,
  fix: 'For a chart of the inventory, run fleet up, which installs it again. Any claim that this creates is empty.',
  example: { chart: 'shop' },
});

export const chartHasFailed = chartInstallFailed.variant({
  message: ({ chart, reason }: { chart: string; namespace: string; reason: string }) =>
    `Helm could not install ${chart}: ${reason}`,
  fix: ({ chart, namespace }) =>
    `Correct the chart or its values, and run fleet up. Helm's log, on a server: sudo k3s kubectl logs -n ${namespace} job/helm-install-${chart}`,
  example: { chart: 'shop', namespace: 'kube-system', reason: 'no chart version found for shop-9.9.9' },
});

export const backupMissing = declareError('BACKUP_MISSING', {
  explanation:
    'This machine has saved the last complete backup, and its directory is not there. This is a warning.',
  message: ({ path }: { path: string }) => `the last backup is not there: ${oneLine(path)}`,
  fix: 'Mount its disk. If it was deleted, save a new one: fleet backup save --to DIR',
  library: { fix: 'Mount its disk. If it was deleted, call saveBackup.' },
  example: { path: '/backup/shop/2027-01-09T030000Z' },
});

export const restoredNotRunning = stillUnhealthy.variant({
  message: ({ waitMs, reasons }: { waitMs: number; reasons: readonly string[] }) =>
    `the data is restored, but after ${formatDeadline(waitMs)} not all workloads run:\n${atMost(reasons, 'problem').join('\n')}`,
  fix: 'Fix these problems, and wait with fleet status --wait. The restore need not be repeated.',
  library: {
    fix: 'Fix these problems, and call status with the option waitMs. The restore need not be repeated.',
  },
  example: { waitMs: 600_000, reasons: ['pod shop/db-0: the image postgres:15 cannot be pulled'] },
});
