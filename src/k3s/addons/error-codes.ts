import { declareError } from '../../core/declare-error.ts';

export const addonsNotRunning = declareError('ADDON_NOT_RUNNING', {
  explanation: 'The pods of k3s add-ons cannot start, or no node can run CoreDNS.',
  message: ({ addons }: { addons: string; waitsForNetwork: boolean }) =>
    `k3s add-ons are not running: ${addons}`,
  fix: ({ waitsForNetwork }) =>
    waitsForNetwork
      ? 'flannel-backend is none: install a network plugin, and they start.'
      : 'Inspect the pods on a server: sudo k3s kubectl describe pods -n kube-system',
  example: {
    addons: 'coredns: it exits with code 1 (3 restarts)',
    waitsForNetwork: false,
  },
});

export const noNodeForCoreDns = addonsNotRunning.variant({
  message:
    'the cluster has no DNS, because no node is schedulable and free of taints that CoreDNS does not tolerate',
  fix: 'Add a node without taints, or remove a taint or a cordon.',
});

export const dnsNotReady = declareError('DNS_NOT_READY', {
  explanation:
    'CoreDNS had no available pod within node_ready_timeout, or lost it before the run ended, so pods cannot resolve names.',
  message: ({ reason }: { reason: string }) => `k3s runs, but CoreDNS does not: ${reason}`,
  fix: 'For the cause, run on a server: sudo k3s kubectl describe pods -n kube-system -l k8s-app=kube-dns. Then run the same command again; to wait longer, raise node_ready_timeout.',
  example: { reason: 'it exits with code 1 (3 restarts)' },
});

export const addonDisabledPartly = declareError('ADDON_DISABLED_PARTLY', {
  explanation:
    'The servers disagree on the disabled add-ons. A server deletes those that it disables from the whole cluster.',
  message: ({ addon }: { addon: string }) =>
    `this server disables the add-on ${addon}, which another server deploys: k3s may delete it when this server joins`,
  fix: 'Give all servers the same list in disable.',
  example: { addon: 'traefik' },
});

const keepLocalStorage =
  'To keep your changes, create the empty file server/manifests/local-storage.yaml.skip in the data directory of every server. k3s then no longer updates this add-on.';

export const addonEditReverted = declareError('ADDON_EDIT_REVERTED', {
  explanation:
    'A server applies its packaged manifests at every start, which reverts edits of their objects. Changes of CoreDNS belong in the ConfigMap coredns-custom; for other add-ons, a .skip file beside the manifest keeps them.',
  message: ({
    configMap,
    keys,
  }: {
    addon: 'coredns' | 'local-storage';
    configMap: string;
    keys: readonly string[];
  }) =>
    `when k3s starts, it reverts the edits of ${keys.join(', ')} in the ConfigMap kube-system/${configMap}`,
  fix: ({ addon }) =>
    addon === 'coredns'
      ? 'Move your changes to the ConfigMap kube-system/coredns-custom, which CoreDNS imports.'
      : keepLocalStorage,
  example: { addon: 'coredns', configMap: 'coredns', keys: ['Corefile'] },
});

export const localPathDefaultAgain = declareError('DEFAULT_STORAGE_CLASS', {
  explanation:
    'local-path is no longer a default StorageClass, but k3s restores its packaged manifest at every start.',
  message: ({ defaults }: { defaults: readonly string[] }) => {
    const others =
      defaults.length === 0
        ? ''
        : `, beside ${defaults.join(', ')}: claims without a class get the one that was created last`;
    return `when k3s starts, it makes local-path a default StorageClass again${others}`;
  },
  fix: `If no volume needs local-path, add local-storage to disable in server_config_yaml. ${keepLocalStorage}`,
  example: { defaults: ['longhorn'] },
});
