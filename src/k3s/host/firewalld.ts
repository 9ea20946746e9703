import { isDeepStrictEqual } from 'node:util';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { change, type Diff, refuse, unchanged } from '../../engine/step.ts';
import { type FirewalldPart, type K3sFirewalld, managedPrefix } from '../facts/firewall.ts';
import { rootFile } from '../node/root-files.ts';
import { containsNetwork, normalNetwork } from '../rules/network-needs.ts';
import {
  blockedTraffic,
  type FirewallNeeds,
  type FirewallPart,
  type ResolvedOpening,
} from './firewall-needs.ts';
import { type Desired, desiredOf, nodesPolicy, podsZone, withUnknown } from './firewalld-files.ts';

/**
 * Uses a zone for the networks of pods and services, and a policy for the ports. If the nodes were sources of a zone,
 * the zones of the user (with ssh) would no longer apply to them.
 */
export function planFirewalld(firewalld: K3sFirewalld, needs: FirewallNeeds): FirewallPart {
  if (!firewalld.hasPolicies) {
    return refuse(
      'this firewalld does not support policies (added in 0.9), so fleet cannot open ports without changing your zones',
      'Open the ports yourself (manage_firewall: check lists them), or install a newer firewalld.',
    );
  }
  const taken = [...needs.pods, ...needs.services].flatMap((network) => takenBy(firewalld, network));
  const closed = taken.find(({ part }) => part.target !== 'ACCEPT');
  if (closed !== undefined) {
    return refuse(
      `${closed.network} is a source of firewalld's zone ${closed.zone}, which does not allow everything`,
      `Remove it: firewall-cmd --permanent --zone=${closed.zone} --remove-source=${closed.network}; or add it to the zone trusted.`,
    );
  }
  const desired = withUnknown(
    desiredOf(needs, new Set(taken.map(({ network }) => network))),
    firewalld,
    needs,
  );
  const stale = [...desired.files].filter(([path, text]) => firewalld.files.get(path) !== text);
  const gone = [...firewalld.files.keys()].filter((path) => !desired.files.has(path));
  const notLoaded = whyNotInUse(firewalld, desired);
  if (stale.length + gone.length === 0 && notLoaded === undefined)
    return unchanged('firewalld allows what k3s needs');
  const because =
    stale.length + gone.length > 0
      ? `firewalld's ${[...stale.map(([path]) => nameIn(path)), ...gone.map(nameIn)].join(', ')} ${stale.length + gone.length === 1 ? 'does' : 'do'} not match what k3s needs`
      : `firewalld has not loaded the files on disk: ${notLoaded}`;
  const writes = stale.map(([path, content]) => rootFile(path, content, '0644'));
  const removals = gone.map((path): Action => ({ kind: 'remove', path, danger: 'none' }));
  const diff = [
    ...stale.map(([path, after]): Diff => ({ subject: path, before: firewalld.files.get(path), after })),
    ...gone.map((path): Diff => ({ subject: path, before: firewalld.files.get(path), after: undefined })),
  ];
  return withActions(because, [...writes, ...removals, reload(firewalld)], diff);
}

/** Removes fleet's files, and reloads firewalld if it runs. */
export function planWithoutFirewalld(firewalld: K3sFirewalld): FirewallPart {
  const paths = [...firewalld.files.keys()];
  const isInUse =
    firewalld.policies.has(nodesPolicy) ||
    firewalld.zones.has(podsZone) ||
    [...firewalld.ipsets.values()].some((entries) => entries.size > 0);
  if (paths.length === 0 && !isInUse) return unchanged('firewalld has no fleet-managed rules');
  const removals = paths
    .flatMap((path) => [path, `${path}.old`])
    .map((path): Action => ({ kind: 'remove', path, danger: 'none' }));
  return withActions(
    `${paths.map(nameIn).join(', ') || podsZone} ${paths.length === 1 ? 'is' : 'are'} in firewalld`,
    [...removals, ...(firewalld.running ? [reload(firewalld)] : [])],
    paths.map((path) => ({ subject: path, before: firewalld.files.get(path), after: undefined })),
  );
}

function withActions(because: string, actions: readonly Action[], diff: readonly Diff[]): FirewallPart {
  const [first, ...rest] = actions;
  return first === undefined ? unchanged(because) : change<never>(because, [first, ...rest], { diff });
}

/** `/etc/firewalld/zones/fleet-k3s-pods.xml` is `zone fleet-k3s-pods`. */
function nameIn(path: string): string {
  const [, kind = '', name = path] = /\/(\w+)\/([^/]+)\.xml$/.exec(path) ?? [];
  return `${{ zones: 'zone', policies: 'policy', ipsets: 'ipset' }[kind] ?? kind} ${name}`;
}

/** New zones and policies need a reload. It drops entries that are not permanent, so these are added again. */
function reload(firewalld: K3sFirewalld): Action {
  const restored: ShellScript[] = [];
  for (const [zone, now] of firewalld.zones) {
    const kept = firewalld.permanentZones.get(zone);
    if (kept === undefined || zone.startsWith(managedPrefix)) continue;
    const only = (one: FirewalldPart, other: FirewalldPart) =>
      [...one.entries].filter((entry) => !other.entries.has(entry) && !entry.startsWith('interface '));
    for (const entry of only(now, kept))
      restored.push(sh`firewall-cmd -q --zone=${zone} --add-${optionOf(entry)}`);
    for (const entry of only(kept, now))
      restored.push(sh`firewall-cmd -q --zone=${zone} --remove-${optionOf(entry)}`);
  }
  return {
    kind: 'run',
    what:
      restored.length === 0
        ? 'reload firewalld'
        : `reload firewalld and restore ${restored.length} entries that are not permanent`,
    subject: dangerSubject('firewalld-reload', String(restored.length)),
    script: lines(sh`set -e`, sh`firewall-cmd -q --check-config`, sh`firewall-cmd -q --reload`, ...restored),
    survives: true,
  };
}

/** `rich rule …` becomes `rich-rule='rule …'`, `port 80/tcp` becomes `port=80/tcp`, and `masquerade` stays as it is. */
function optionOf(entry: string): ShellScript {
  const blank = entry.indexOf(' ');
  if (blank < 0) return sh`${entry}`;
  const kind = entry.slice(0, blank);
  return sh`${`${kind === 'rich' ? 'rich-rule' : kind}=${entry.slice(blank + 1)}`}`;
}

/** The unmanaged zone that has the network as a source. */
function takenBy(firewalld: K3sFirewalld, network: string) {
  const [zone, part] =
    [...firewalld.permanentZones].find(
      ([name, each]) => !name.startsWith(managedPrefix) && each.entries.has(`source ${network}`),
    ) ?? [];
  return zone === undefined || part === undefined ? [] : [{ network, zone, part }];
}

/** How the running firewalld differs from its files. */
function whyNotInUse(firewalld: K3sFirewalld, desired: Desired): string | undefined {
  const policy = firewalld.policies.get(nodesPolicy);
  if (policy === undefined) return `policy ${nodesPolicy} is not loaded`;
  if (!isDeepStrictEqual(policy.entries, desired.policyEntries))
    return `policy ${nodesPolicy} has different entries`;
  if (!isDeepStrictEqual(firewalld.zones.get(podsZone)?.entries ?? new Set(), desired.zoneEntries))
    return `zone ${podsZone} has different sources`;
  for (const [name, sources] of desired.ipsets) {
    if (!isDeepStrictEqual(firewalld.ipsets.get(name) ?? new Set(), sources))
      return `ipset ${name} has different entries`;
  }
  return undefined;
}

/** The ports of those services of firewalld that k3s also uses. */
const servicePorts: Readonly<Record<string, readonly string[]>> = {
  'kube-api': ['6443/tcp'],
  'kube-apiserver': ['6443/tcp'],
  'kube-control-plane': ['6443/tcp', '2379-2380/tcp', '10250-10252/tcp'],
  'kube-control-plane-secure': ['6443/tcp', '2379-2380/tcp', '10250/tcp'],
  'kube-worker': ['10250/tcp'],
  kubelet: ['10250/tcp'],
  'kubelet-worker': ['10250/tcp'],
  'etcd-server': ['2379-2380/tcp'],
  'etcd-client': ['2379/tcp'],
  wireguard: ['51820/udp'],
};

/** The traffic that firewalld currently blocks, by source. A zone that lists the source takes precedence over the interface zones. */
export function blockedByFirewalld(firewalld: K3sFirewalld, needs: FirewallNeeds): readonly string[] {
  const desired = desiredOf(needs, new Set());
  if (firewalld.policies.has(nodesPolicy) && whyNotInUse(firewalld, desired) === undefined) return [];
  const zonesFor = (source: string): readonly FirewalldPart[] => {
    const all = [...firewalld.zones];
    const bySource = all.filter(([, zone]) =>
      [...zone.entries].some(
        (entry) => entry.startsWith('source ') && containsNetwork(entry.slice('source '.length), source),
      ),
    );
    if (bySource.length > 0) return bySource.map(([, zone]) => zone);
    const byInterface = all.filter(
      ([name, zone]) =>
        name === firewalld.defaultZone ||
        [...zone.entries].some((entry) => /^interface (?!lo$|cni|flannel|docker|veth)/.test(entry)),
    );
    return byInterface.map(([, zone]) => zone);
  };
  const accepts = (source: string, hasRule: (zone: FirewalldPart) => boolean): boolean =>
    zonesFor(source).every((zone) => zone.target === 'ACCEPT' || hasRule(zone));
  return blockedTraffic(needs, {
    port: (source, opening) => accepts(source, (zone) => zoneAllows(zone, source, opening)),
    vrrp: (source) => accepts(source, (zone) => zoneAllowsVrrp(zone, source)),
    network: (network) => accepts(network, () => false),
  });
}

function zoneAllows(zone: FirewalldPart, source: string, opening: ResolvedOpening): boolean {
  return [...zone.entries].some((entry) => {
    if (entry.startsWith('port ')) return coversPort(entry.slice('port '.length), opening);
    if (entry.startsWith('service '))
      return (servicePorts[entry.slice('service '.length)] ?? []).some((ports) => coversPort(ports, opening));
    if (!/^rich rule .*\baccept\b/.test(entry)) return false;
    const from = /\bsource address="([^"]+)"/.exec(entry)?.[1];
    const port = /\bport port="([^"]+)" protocol="(\w+)"/.exec(entry);
    const otherKind = /\b(?:service name|protocol value|ipset|invert|icmp-type|destination)\b/.test(entry);
    if (otherKind || !containsNetwork(from === undefined ? 'any' : (normalNetwork(from) ?? from), source))
      return false;
    return port === null || coversPort(`${port[1]}/${port[2]}`, opening);
  });
}

function zoneAllowsVrrp(zone: FirewalldPart, source: string): boolean {
  return [...zone.entries].some((entry) => {
    if (entry === 'protocol vrrp') return true;
    const from = /\bsource address="([^"]+)"/.exec(entry)?.[1];
    return (
      /^rich rule .*\bprotocol value="(?:vrrp|112)" accept/.test(entry) &&
      containsNetwork(from === undefined ? 'any' : (normalNetwork(from) ?? from), source)
    );
  });
}

function coversPort(written: string, opening: ResolvedOpening): boolean {
  const match = /^(\d+)(?:-(\d+))?\/(\w+)$/.exec(written);
  if (match === null || match[3] !== opening.protocol) return false;
  const first = Number(match[1]);
  return first <= opening.first && Number(match[2] ?? first) >= opening.last;
}
