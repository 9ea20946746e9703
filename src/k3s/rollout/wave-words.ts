import { dangerSubject, type KnownDanger } from '../../engine/approval/danger.ts';
import type { RolloutWave, WaveSummary } from '../../engine/rolling/waves.ts';
import type { ClusterWave, DesiredCluster, ObservedHost } from '../planner/cluster-plan.ts';
import { apiInterrupted } from '../planner/may-server-stop.ts';
import { apiDownPrefix } from '../planner/server-waves.ts';
import { compareVersions, parseVersion } from '../rules/version.ts';

interface Known {
  readonly desired: DesiredCluster;
  readonly hosts: ReadonlyMap<string, ObservedHost>;
  /** The play only reboots. */
  readonly reboots: boolean;
  /** The description of an in-place rollout. Its steps declare their own dangers. */
  readonly work?: string | undefined;
  /** The versions that the same command installs after this one. */
  readonly laterVersions?: readonly string[] | undefined;
}

/** Describes a wave for the plan summary. Equivalent waves get the same description, so that they can be grouped. */
export function wordsOf(wave: ClusterWave, known: Known): WaveSummary & Partial<Pick<RolloutWave, 'kind'>> {
  const isServer = ({ servers }: DesiredCluster): boolean =>
    servers.some(({ host }) => wave.hosts.includes(host));
  const role = isServer(known.desired) ? 'server' : 'agent';
  const interrupts = interruptionOf(wave, role);
  const dangers = known.work === undefined ? dangersOf(wave, known) : [];
  return {
    what: (wave.kind === 'live' ? undefined : known.work) ?? workOf(wave, role, known),
    role,
    ...(isDowngrade(wave) ? { kind: 'downgrade' } : {}),
    ...(interrupts === undefined ? {} : { interrupts }),
    ...(dangers.length === 0 ? {} : { dangers }),
  };
}

/** `v1.33.9+k3s1 → v1.33.10+k3s1`, for each pair of versions in a wave. */
function versionChanges({ because }: ClusterWave): readonly string[] {
  return because.match(/v\S+ → v[^\s;,]+/g) ?? [];
}

function isDowngrade(wave: ClusterWave): boolean {
  const changes = wave.kind === 'upgrade' ? versionChanges(wave) : [];
  return (
    changes.length > 0 &&
    changes.every((text) => {
      const [from, to] = text.split(' → ').map((version) => parseVersion(version));
      return from !== undefined && to !== undefined && compareVersions(from, to) > 0;
    })
  );
}

function dangersOf(
  { kind, hosts, disruption }: ClusterWave,
  { desired, laterVersions = [] }: Known,
): readonly KnownDanger[] {
  const [host = ''] = hosts;
  const dangers: KnownDanger[] = [];
  if (kind === 'bootstrap') {
    const isExternal = desired.datastore === 'external';
    const subject = dangerSubject('new-cluster', host, isExternal ? 'external' : 'embedded');
    const what = isExternal
      ? `begin a new cluster on ${host}, unless the external database has one`
      : `begin a new cluster on ${host}`;
    dangers.push({ kind: 'creates', subject, what, cluster: true });
  }
  if (disruption.startsWith(apiDownPrefix)) dangers.push(apiInterrupted(host));
  if (kind === 'upgrade' && laterVersions.length > 0) {
    const what = `drain and restart the nodes again for each later upgrade: ${laterVersions.join(', ')}`;
    dangers.push({
      kind: 'interrupts',
      subject: dangerSubject('later-upgrades', ...laterVersions),
      what,
      cluster: true,
    });
  }
  return dangers;
}

function workOf(
  wave: ClusterWave,
  role: 'server' | 'agent',
  { desired, hosts: observed, reboots }: Known,
): string {
  const { kind, hosts } = wave;
  const [version] = [...desired.servers, ...desired.agents]
    .filter(({ host }) => hosts.includes(host))
    .flatMap(({ version = [] }) => version);
  const release = version === undefined ? 'k3s' : `k3s ${version}`;
  switch (kind) {
    case 'bootstrap':
      return `install ${release}`;
    case 'join':
      return hosts.some((host) => observed.get(host)?.installedRole === undefined)
        ? `install ${release}`
        : 'join the cluster again';
    case 'migrate':
      return 'move the database of the cluster from SQLite to etcd';
    case 'start':
      return 'start k3s';
    case 'restart':
      return reboots ? 'reboot' : 'restart k3s';
    case 'upgrade': {
      const steps = versionChanges(wave);
      if (steps.length === 0) return `upgrade to ${release}`;
      return `${isDowngrade(wave) ? 'downgrade' : 'upgrade'} k3s ${steps.join(', ')}`;
    }
    case 'convert':
      return `change the role to ${role}`;
    case 'live':
      return 'change settings without a restart';
    case 'uncordon':
      return 'let new pods run again';
  }
}

function interruptionOf({ kind, disruption }: ClusterWave, role: 'server' | 'agent'): string | undefined {
  if (disruption.startsWith(apiDownPrefix)) return `${apiDownPrefix} for some seconds`;
  return role === 'server' && (kind === 'restart' || kind === 'upgrade')
    ? 'the API of each is away for some seconds, while the others serve'
    : undefined;
}
