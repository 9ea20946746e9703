/** The features by which `npm run test:all`, `test:variants` and `test:real` choose test files. */

interface Feature {
  /** The pages of docs/ that describe it. */
  readonly pages: readonly string[];
  /** Beginnings of paths below test/. A file belongs to the feature with the longest one that fits. */
  readonly tests: readonly string[];
}

const inUp = (...names: readonly string[]): string[] => names.map((name) => `up/${name}.`);
const inK3s = (...folders: readonly string[]): string[] => folders.map((folder) => `k3s/${folder}/`);

export const features: Readonly<Record<string, Feature>> = {
  install: {
    pages: ['first-cluster', 'contexts'],
    tests: [
      ...inUp('up', 'readme', 'faults', 'interrupted', 'first-start', 'releases', 'pods'),
      ...inUp('own-disk', 'linked-paths', 'ipv6', 'slow-link'),
      ...inK3s('all-steps', 'facts', 'kubeconfig', 'load', 'node', 'operation', 'rules', 'up'),
      ...inK3s('registries', 'settings', 'systemd'),
    ],
  },
  inventories: {
    pages: ['validate', 'files'],
    tests: [...inK3s('inventory'), 'ansible/inventory/'],
  },
  plans: {
    pages: ['plans'],
    tests: [...inUp('plan', 'saved-plan', 'announced', 'impact'), 'cli/saved-plan.', 'engine/approval/'],
  },
  machines: {
    pages: ['machines', 'selinux'],
    tests: [
      ...inUp('families', 'new-machines', 'host-as-before', 'host-requirements', 'preflight-faults'),
      ...inUp('cloud-host', 'rust-tools', 'bare-nodes', 'no-default-route', 'raspberry-pi', 'fapolicyd'),
      ...inUp('full-disk', 'virtual-node', 'virtual-preparation'),
      'up/selinux',
      ...inK3s('disk', 'host', 'preflight'),
    ],
  },
  networks: { pages: ['networks'], tests: [...inUp('networks'), ...inK3s('network')] },
  firewalls: {
    pages: ['firewalls'],
    tests: [...inUp('firewalls', 'virtual-firewalld'), 'k3s/host/firewall', 'k3s/host/closed-paths'],
  },
  ssh: { pages: ['ssh'], tests: ['ssh/', 'kubernetes/', 'cli/login.'] },
  'api-address': { pages: ['api-address'], tests: [...inUp('api-vip'), ...inK3s('api-vip')] },
  services: {
    pages: ['services'],
    tests: [
      ...inUp('charts', 'known-charts', 'services', 'removed'),
      ...inK3s('addons', 'charts', 'manifests'),
    ],
  },
  takeover: { pages: ['takeover', 'from-k3s-ansible'], tests: inUp('install-script', 'techno-tim') },
  'day-2': {
    pages: ['day-2', 'history'],
    tests: [
      ...inUp('day2', 'topologies', 'agents-only', 'status-and-drift', 'health', 'verdicts', 'lost-machines'),
      ...inK3s('checkout', 'health', 'history', 'pods', 'removal', 'status'),
    ],
  },
  volumes: { pages: ['volumes'], tests: [...inUp('volumes', 'volume-move'), ...inK3s('volumes')] },
  backups: {
    pages: ['backups'],
    tests: [...inUp('backups', 'backup-faults', 'restore-faults', 'life/volume-lives'), ...inK3s('backups')],
  },
  changes: {
    pages: ['cluster-changes'],
    tests: [...inUp('config-change', 'takes-effect', 'starts'), ...inK3s('planner', 'rollout')],
  },
  upgrades: {
    pages: ['upgrades'],
    tests: [
      ...inUp('upgrade', 'rolling-upgrade', 'offline-upgrade', 'rollout', 'external-datastore'),
      ...inK3s('upgrade'),
    ],
  },
  version: { pages: [], tests: inUp('version') },
  workloads: {
    pages: ['workloads'],
    tests: [...inUp('workloads', 'harm', 'addons', 'last-replicas'), ...inK3s('drain', 'workloads')],
  },
  locks: { pages: ['locks'], tests: [...inUp('killed-runs'), 'up/takeover/', 'engine/locks/'] },
  certificates: {
    pages: ['certificates', 'trust', 'hardening'],
    tests: [
      ...inUp('rotate', 'own-address', 'own-authorities', 'secrets', 'hardening', 'life/agent-tokens'),
      ...inK3s('rotation'),
    ],
  },
  snapshots: {
    pages: ['snapshots'],
    tests: [
      ...inUp('snapshots', 'sqlite-snapshots', 'object-store', 'restore'),
      ...inK3s('restore', 'snapshots'),
    ],
  },
  rollback: { pages: ['rollback'], tests: [...inUp('rollback', 'killed-rollback'), ...inK3s('rollback')] },
  troubleshooting: { pages: ['troubleshooting'], tests: inUp('advice', 'broken-runtime') },
  'cluster-record': { pages: ['cluster-record'], tests: inUp('life/recovery', 'life/start-guard') },
  recover: {
    pages: ['recovery'],
    tests: [...inUp('life/recover', 'life/recover-setups'), ...inK3s('recovery')],
  },
  'recover-in-rotation': { pages: [], tests: inUp('life/recover-in-rotation') },
  'recover-twice': { pages: [], tests: inUp('life/recover-twice') },
  lives: { pages: [], tests: inUp('life/life') },
  airgap: { pages: ['airgap'], tests: ['airgap/', 'cli/airgap.', ...inK3s('airgap')] },
  'many-clusters': {
    pages: ['many-clusters'],
    tests: [...inUp('many-clusters'), 'clusters/', 'queue/', 'cli/all-clusters.'],
  },
  automation: { pages: ['automation'], tests: [...inUp('pipelines'), 'gitops/', 'cli/drift.'] },
  playbooks: { pages: ['compatibility', 'roles', 'custom-steps'], tests: ['ansible/', 'engine/'] },
  oracle: { pages: [], tests: ['ansible/oracle/'] },
  'command-line': { pages: [], tests: [...inUp('narrow-terminal'), 'cli/', 'core/', 'ui/'] },
  library: { pages: ['library'], tests: ['library/'] },
  try: { pages: ['try'], tests: ['try/'] },
  packaging: { pages: ['install'], tests: ['cli/container-image.', 'cli/packed.', 'cli/single-file/'] },
  project: { pages: [], tests: ['fleet/', 'house/'] },
};

const beginnings = Object.entries(features)
  .flatMap(([name, { tests }]) => tests.map((beginning) => ({ name, beginning: `test/${beginning}` })))
  .sort((a, b) => b.beginning.length - a.beginning.length);

export function featureOf(file: string): string | undefined {
  return beginnings.find(({ beginning }) => file.startsWith(beginning))?.name;
}

/**
 * @param names without any, all files are chosen
 * @throws for a name that no feature has
 */
export function testsOfFeatures(names: readonly string[], files: readonly string[]): readonly string[] {
  const unknown = names.find((name) => !Object.hasOwn(features, name));
  if (unknown !== undefined)
    throw new Error(
      `There is no feature ${unknown}. Name a file by a part of its path with "/" or ".", or one of: ${Object.keys(features).join(', ')}`,
    );
  return names.length === 0 ? files : files.filter((file) => names.includes(featureOf(file) ?? ''));
}
