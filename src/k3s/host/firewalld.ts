import { isDeepStrictEqual } from 'node:util';
import { withSbin } from '../../ansible/facts/sbin.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerOfScript } from '../../engine/approval/detect-dangers.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { change, type Diff, refuse, unchanged } from '../../engine/step.ts';
import { type FirewalldPart, type K3sFirewalld, managedPrefix } from '../facts/firewall.ts';
import { rootFile } from '../node/root-files.ts';
import { type FirewallNeeds, type FirewallPart, withUnknown } from './firewall-needs.ts';
import {
  type Desired,
  desiredOf,
  forwardPolicy,
  nodesPolicy,
  podsZone,
  writtenSources,
} from './firewalld-files.ts';

/**
 * Uses a zone for the networks of pods and services, and policies for what nodes send. If the nodes were sources of a zone,
 * the zones of the user (with ssh) would no longer apply to them.
 */
export function planFirewalld(firewalld: K3sFirewalld, needs: FirewallNeeds): FirewallPart {
  if (!firewalld.hasPolicies) {
    return refuse(
      'this firewalld does not support policies (added in 0.9), so fleet cannot open ports without changing your zones',
      'Open the ports yourself (fleet check lists them), or install a newer firewalld.',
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
  const desired = desiredOf(
    withUnknown(needs, (group) => writtenSources(firewalld, group)),
    new Set(taken.map(({ network }) => network)),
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
  const isOnlyAddresses =
    gone.length === 0 &&
    stale.every(([path]) => path.includes('/ipsets/') && firewalld.files.has(path)) &&
    whyNotInUse(firewalld, { ...desired, ipsets: new Map() }) === undefined;
  const load = isOnlyAddresses
    ? updateIpsets(firewalld, desired)
    : reload(firewalld, undoOf(firewalld, diff));
  return withActions(because, [...writes, ...removals, load], diff);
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

/** Another node or client needs no reload, during which firewalld accepts no new connection. */
function updateIpsets(firewalld: K3sFirewalld, desired: Desired): Action {
  const commands = [...desired.ipsets].flatMap(([name, wanted]) => {
    const loaded = firewalld.ipsets.get(name) ?? new Set<string>();
    // Removals come first, because firewalld refuses entries that overlap.
    return [
      [...loaded].filter((entry) => !wanted.has(entry)).map((entry) => `--remove-entry=${entry}`),
      [...wanted].filter((entry) => !loaded.has(entry)).map((entry) => `--add-entry=${entry}`),
    ].flatMap((options) => (options.length === 0 ? [] : [sh`firewall-cmd -q --ipset=${name} ${options}`]));
  });
  const script = lines(sh`set -e`, ...commands);
  return { kind: 'run', what: 'update the addresses in firewalld', danger: 'none', script, survives: true };
}

/**
 * A reload may flush the tables of iptables. Services would be away until kube-proxy notices, and the host ports of running pods,
 * through which ServiceLB serves, for good. So the NAT rules of each program are put back, unless it was quicker.
 */
const reloadKeepingNat = (undo: readonly ShellScript[]): ShellScript => sh`${withSbin}
nat() { "$1-save" -t nat 2>/dev/null || true; }
put_back() {
  for owner in KUBE- CNI- FLANNEL; do
    if own=$(printf '%s\\n' "$2" | grep -E "^(:|-A |-A [A-Z]* .*-j )$owner") && ! nat "$1" | grep -q "^-A $owner"; then
      printf '*nat\\n%s\\nCOMMIT\\n' "$own" | "$1-restore" -w --noflush || status=$?
    fi
  done
}
ipv4=$(nat iptables) ipv6=$(nat ip6tables)
status=0; { firewall-cmd --check-config && firewall-cmd --reload; } >/dev/null || status=$?
if [ "$status" != 0 ]; then
${lines(...undo, sh`firewall-cmd -q --check-config && firewall-cmd -q --reload || true`)}
fi
put_back iptables "$ipv4"; put_back ip6tables "$ipv6"`;

/** firewalld may lose all its rules over files that it cannot load, so it gets the earlier ones back. */
function undoOf({ files }: K3sFirewalld, diff: readonly Diff[]): readonly ShellScript[] {
  return diff.map(({ subject: path }) => {
    const before = files.get(path);
    return before === undefined ? sh`rm -f ${path}` : sh`printf %s ${before} >${path}`;
  });
}

/** New zones and policies need a reload. It drops entries that are not permanent, so these are added again. */
function reload(firewalld: K3sFirewalld, undo: readonly ShellScript[] = []): Action {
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
    danger: dangerOfScript(lines(...restored).text),
    script: lines(sh`set -e`, reloadKeepingNat(undo), ...restored, sh`exit "$status"`),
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
  if (!isDeepStrictEqual(firewalld.policies.get(forwardPolicy)?.entries ?? new Set(), desired.forwardEntries))
    return `policy ${forwardPolicy} has different entries`;
  if (!isDeepStrictEqual(firewalld.zones.get(podsZone)?.entries ?? new Set(), desired.zoneEntries))
    return `zone ${podsZone} has different sources`;
  for (const [name, sources] of desired.ipsets) {
    if (!isDeepStrictEqual(firewalld.ipsets.get(name) ?? new Set(), sources))
      return `ipset ${name} has different entries`;
  }
  return undefined;
}
