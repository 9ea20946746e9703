import { listed } from '../../core/words.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import type { RolloutWave, WaveSummary } from '../../engine/waves.ts';
import type { ClusterWave, DesiredCluster, DisruptiveEffect, ObservedHost } from '../planner/cluster-plan.ts';
import { apiInterrupted } from '../planner/may-server-stop.ts';
import { outageOf } from '../planner/wave-builder.ts';
import { compareVersions, mustParseVersion } from '../rules/version.ts';
import type { Disruption } from '../workloads/disruption.ts';
import { mostSevere } from './pending-work.ts';

interface Known {
  readonly desired: DesiredCluster;
  readonly hosts: ReadonlyMap<string, ObservedHost>;
  /** The description of an in-place rollout. Its steps declare their own dangers. */
  readonly work?: string | undefined;
  /** The versions that the same command installs after this one. */
  readonly laterVersions?: readonly string[] | undefined;
}

const workByEffect: Readonly<Record<DisruptiveEffect, string>> = {
  reboot: 'reboot',
  restart: 'restart k3s',
  undeclared: 'run tasks that may restart k3s',
  drain: 'evict pods',
};

function effectOf({ hosts }: ClusterWave, observed: Known['hosts']): DisruptiveEffect {
  return mostSevere(hosts.map((host) => observed.get(host)?.effect)) ?? 'restart';
}

/** Describes a wave for the plan summary. Equivalent waves get the same description, so that they can be grouped. */
export function wordsOf(wave: ClusterWave, known: Known): WaveSummary & Partial<Pick<RolloutWave, 'kind'>> {
  const isServer = ({ servers }: DesiredCluster): boolean =>
    servers.some(({ host }) => wave.hosts.includes(host));
  const role = isServer(known.desired) ? 'server' : 'agent';
  const interrupts = interruptionOf(wave, role, effectOf(wave, known.hosts));
  // No step knows that other servers restart with its own.
  const isJointOutage = wave.isApiDown === true && wave.hosts.length > 1;
  const dangers = known.work === undefined || isJointOutage ? dangersOf(wave, known) : [];
  return {
    ...(known.work === undefined || wave.kind === 'live' ? workOf(wave, role, known) : { what: known.work }),
    role,
    ...(isDowngrade(wave) ? { kind: 'downgrade' } : {}),
    ...(interrupts === undefined ? {} : { interrupts }),
    ...(dangers.length === 0 ? {} : { dangers }),
  };
}

/** The planner's notice for a wave, after the effect on the pods of its nodes. Only a drain moves pods. */
export function noticeOf(
  wave: ClusterWave,
  disruptions: readonly Disruption[],
  observed: Known['hosts'],
): string {
  // The notice of a role change names the eviction.
  if (wave.harmless === true || wave.kind === 'convert' || disruptions.length === 0) return wave.disruption;
  const drained = disruptions.filter(({ drains }) => drains !== 'no').map(({ host }) => host);
  const rebooted = disruptions
    .filter(({ drains, reboots }) => drains === 'no' && reboots)
    .map(({ host }) => host);
  const effects = [
    ...(drained.length === 0 ? [] : [`pods of ${listed(drained)} may move`]),
    ...(rebooted.length === 0 ? [] : [`pods of ${listed(rebooted)} stop during a reboot`]),
  ];
  const keepsPods = effects.length === 0 && effectOf(wave, observed) !== 'undeclared';
  return [...(keepsPods ? ['no pod is evicted'] : effects), wave.disruption].join('; ');
}

function isDowngrade({ versionChanges = [] }: ClusterWave): boolean {
  return (
    versionChanges.length > 0 &&
    versionChanges.every(({ from, to }) => compareVersions(mustParseVersion(from), mustParseVersion(to)) > 0)
  );
}

function dangersOf(
  wave: ClusterWave,
  { desired, hosts: observed, laterVersions = [] }: Known,
): readonly KnownDanger[] {
  const { kind, hosts, isApiDown } = wave;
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
  if (isApiDown === true) {
    const effect = effectOf(wave, observed);
    const servers = hosts.length > 1 ? `${hosts.length} servers together` : host;
    const work = effect === 'undeclared' ? 'run tasks on' : effect;
    dangers.push({ ...apiInterrupted(host), what: `${work} ${servers}: ${apiOutage(hosts, effect)}` });
  }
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
  { desired, hosts: observed }: Known,
): Pick<WaveSummary, 'what' | 'installs' | 'versions'> {
  const { kind, hosts, versionChanges: versions = [] } = wave;
  const [version] = [...desired.servers, ...desired.agents]
    .filter(({ host }) => hosts.includes(host))
    .flatMap(({ version = [] }) => version);
  const release = version === undefined ? 'k3s' : `k3s ${version}`;
  const installation = { what: `install ${release}`, installs: true } as const;
  switch (kind) {
    case 'bootstrap':
      return installation;
    case 'join':
      return hosts.some((host) => observed.get(host)?.installedRole === undefined)
        ? installation
        : { what: 'join the cluster again' };
    case 'migrate':
      return { what: 'move the database of the cluster from SQLite to etcd' };
    case 'start':
      return {
        what: hosts.some((host) => observed.get(host)?.pending === 'restart')
          ? 'start k3s'
          : 'wait for k3s to be ready',
      };
    case 'restart': {
      const effect = effectOf(wave, observed);
      const renewing = effect === 'restart' ? hosts.flatMap((host) => observed.get(host) ?? []) : [];
      const renewal = renewing.some(({ expired }) => expired !== undefined)
        ? 'renew expired certificates and '
        : renewing.some(({ renewsCertificates }) => renewsCertificates)
          ? 'renew certificates and '
          : '';
      return { what: `${renewal}${workByEffect[effect]}` };
    }
    case 'upgrade': {
      if (versions.length === 0) return { what: `upgrade to ${release}` };
      const steps = versions.map(({ from, to }) => `${from} → ${to}`);
      return { what: `${isDowngrade(wave) ? 'downgrade' : 'upgrade'} k3s ${steps.join(', ')}`, versions };
    }
    case 'convert':
      return { what: `change the role to ${role}` };
    case 'live':
      return {
        what: hosts.every((host) => observed.get(host)?.onlyPrepares)
          ? 'save files for later changes'
          : 'change settings without a restart',
      };
    case 'check':
      return { what: 'check that pods run' };
    case 'uncordon':
      return { what: 'let new pods run again' };
  }
}

function interruptionOf(
  { kind, hosts, isApiDown }: ClusterWave,
  role: 'server' | 'agent',
  effect: DisruptiveEffect,
): string | undefined {
  if (isApiDown === true) return apiOutage(hosts, effect);
  return role === 'server' && effect !== 'drain' && (kind === 'restart' || kind === 'upgrade')
    ? `the API of each is away ${outageOf(effect)}, while the others serve`
    : undefined;
}

/** Servers that have lost their quorum can take 90 s to stop. */
function apiOutage(hosts: readonly string[], effect: DisruptiveEffect): string {
  return `the API is away ${hosts.length > 1 ? 'for some minutes' : outageOf(effect)}`;
}
