import { isIP, isIPv6 } from 'node:net';
import { dirname } from 'node:path/posix';
import { withSbin } from '../../ansible/facts/sbin.ts';
import { argumentsOf, choice } from '../../ansible/steps/arguments.ts';
import { lines, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { ask, askEach } from '../../engine/fact.ts';
import {
  change,
  type Diff,
  type HostView,
  type Plan,
  type Refuse,
  refuse,
  unchanged,
  unchangedBut,
} from '../../engine/step.ts';
import {
  leftoverVipService,
  notifyScriptPath,
  servingUnit,
  spareUnit,
  unitFolder,
  type VipService,
  vipConfigPath,
  vipLoadedMarker,
  vipService,
} from '../facts/keepalived.ts';
import { addressOf } from '../inventory/server-addresses.ts';
import { writtenNetworkOf } from '../network/addresses.ts';
import { normalAddresses } from '../network/rules/cidr.ts';
import { makeFolder, rootFile } from '../node/root-files.ts';
import { restoreLabels } from '../node/selinux-labels.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { vipManagedByKubeVip } from './error-codes.ts';
import { type VipNetwork, vipNetwork } from './facts/vip-network.ts';
import {
  addressesIn,
  haveSameAddresses,
  notifyScript,
  peersIn,
  pidFiles,
  type VipInstance,
  vipConfig,
  vipUnits,
} from './keepalived-files.ts';
import { vipSourceAddress } from './source-address.ts';

const args = argumentsOf([], {
  state: choice(
    ['present', 'absent'],
    'present (the default): configures keepalived for api_vip; absent: removes that configuration from the host.',
  ),
});

const removeVip = 'remove the virtual IP';

interface Observed {
  readonly own: VipService;
  /** By server, for all servers that share the virtual IPs. */
  readonly networks: ReadonlyMap<string, VipNetwork | undefined>;
}

/**
 * Uses keepalived because kube-vip needs a Lease in the API: with kube-vip a cluster without quorum has no virtual IP, and a
 * server whose API has stopped may keep the IP.
 */
export const k3sApiVipStep = k3sStep<typeof args, Observed>({
  name: 'k3s_api_vip',
  nodeEffect: 'live',
  summary:
    'The servers share the virtual IPs in api_vip: keepalived assigns them to a server with a working API. Other hosts are skipped.',
  does: ({ state }) => (state === 'absent' ? removeVip : 'set up the virtual IP'),
  args,
  examples: ['- k3s_api_vip:\n', '- k3s_api_vip: {state: absent}\n'],
  look(args, host) {
    const node = k3sNode(host);
    const needsVip = desiredOf(node, args.state).length > 0;
    return {
      own: ask(needsVip ? vipService : leftoverVipService),
      networks: askEach(needsVip ? node.servers : [], vipNetwork),
    };
  },
  plan({ own, networks }, args, host): Plan<Observed> {
    const node = k3sNode(host);
    const addresses = desiredOf(node, args.state);
    if (addresses.length === 0) return planAbsent(own);
    const others = addresses.filter((address) =>
      [...networks.values()].some((network) => network?.kubeVip.includes(address)),
    );
    if (others.length > 0) return managedByKubeVip(node, host, others);
    const refusal = refusalFor(own);
    if (refusal !== undefined) return refusal;
    const instances: VipInstance[] = [];
    for (const virtual of addresses) {
      const carrier = vipSourceAddress(virtual, networks.get(host.name)?.addresses ?? [], addressOf(host));
      if (carrier === undefined)
        return refuse(
          `${host.name} has no address in the network of ${virtual}`,
          'Choose a free address in a network that all servers share: fleet check lists those networks.',
        );
      instances.push({
        virtual,
        interface: carrier.interface,
        source: carrier.address,
        peers: peersOf(node, host, virtual, networks, own.config),
      });
    }
    return planPresent(node, own, vipConfig(instances, own.notifyScript !== undefined), addresses);
  },
});

function addressesDiff(addresses: readonly string[]): readonly Diff[] {
  return [{ subject: 'virtual IP', before: undefined, after: addresses.join(', ') }];
}

function desiredOf(
  { role, settings }: K3sNodeView,
  state: 'present' | 'absent' | undefined,
): readonly string[] {
  return role === 'server' && state !== 'absent' ? settings.apiVip.map(normalAddresses) : [];
}

/** Why keepalived cannot run here. `fleet check` reports the same problems earlier. */
function refusalFor({ init, program }: VipService): Refuse | undefined {
  if (init !== 'systemd')
    return refuse(
      'api_vip needs systemd, which stops keepalived together with k3s',
      'Use servers with systemd, or a load balancer: api_endpoint.',
    );
  return program === ''
    ? refuse('keepalived is not installed', 'Install the package keepalived, and run fleet up again.')
    : undefined;
}

/** The addresses of the other servers. Unreachable servers keep their previously configured address, or else get the inventory's. */
function peersOf(
  node: K3sNodeView,
  host: HostView,
  virtual: string,
  networks: ReadonlyMap<string, VipNetwork | undefined>,
  config: string,
): readonly string[] {
  const others = node.cluster.servers.filter(({ name }) => name !== host.name);
  const known = others.flatMap((other) => {
    const carrier = vipSourceAddress(virtual, networks.get(other.name)?.addresses ?? [], addressOf(other));
    return carrier === undefined ? [] : [carrier.address];
  });
  const unreachable = others.filter(({ name }) => networks.get(name) === undefined);
  const before = peersIn(config, virtual).filter((peer) => !known.includes(peer));
  const written = unreachable
    .map(({ name }) => writtenNetworkOf(node.peer(name), host.fleet).address)
    .filter((address) => isIP(address) === (isIPv6(virtual) ? 6 : 4));
  return [
    ...new Set([
      ...known,
      ...(before.length >= unreachable.length ? before : written).slice(0, unreachable.length),
    ]),
  ].sort();
}

function planPresent(
  node: K3sNodeView,
  own: VipService,
  config: string,
  addresses: readonly string[],
): Plan<Observed> {
  const units = vipUnits(own.program);
  const lacksScript = own.notifyScript !== undefined && own.notifyScript !== notifyScript;
  const isSame =
    own.config === config && own.serving === units.serving && own.spare === units.spare && !lacksScript;
  if (isSame && own.enabled && own.running && !own.isStale)
    return unchanged(`keepalived manages ${addresses.join(' and ')}`);
  const reasons = [
    ...(own.config === config
      ? []
      : [`${vipConfigPath} ${own.config === '' ? 'does not exist' : 'is out of date'}`]),
    ...(own.serving === units.serving && own.spare === units.spare
      ? []
      : ['the keepalived units are missing or out of date']),
    ...(lacksScript ? [`${notifyScriptPath} is missing or out of date`] : []),
    ...(isSame && !own.enabled ? ['keepalived does not start at boot'] : []),
    ...(isSame && !own.running ? ['keepalived is not running'] : []),
    ...(isSame && own.isStale ? ['keepalived has not reloaded its configuration'] : []),
  ];
  const keepsAddress = own.running && !own.isStale && haveSameAddresses(own.config, config);
  const files = [
    { path: vipConfigPath, before: own.config, after: config },
    { path: `${unitFolder}/${servingUnit}`, before: own.serving, after: units.serving },
    { path: `${unitFolder}/${spareUnit}`, before: own.spare, after: units.spare },
  ].filter(({ before, after }) => before !== after);
  return change(
    reasons.join('; '),
    [
      makeFolder('/etc/keepalived'),
      ...files.map(({ path, after }): Action => rootFile(path, after, '0644')),
      ...(lacksScript ? writeNotifyScript(node) : []),
      keepsAddress ? reload : start,
    ],
    {
      does: isSame ? [repairPhrase(own)] : undefined,
      shortDiff: own.config === '' ? addressesDiff(addresses) : undefined,
      diff: files.map(
        ({ path, before, after }): Diff => ({ subject: path, before: before || undefined, after }),
      ),
      after: {
        own: {
          ...own,
          config,
          ...units,
          ...(lacksScript ? { notifyScript } : {}),
          enabled: true,
          running: true,
          isStale: false,
        },
      },
      touches: ['address:*', 'service:*'],
    },
  );
}

/** For a keepalived whose files are up to date. */
function repairPhrase({ running, isStale }: VipService): string {
  if (!running) return 'start keepalived';
  return isStale ? 'restart keepalived' : 'enable keepalived at boot';
}

function writeNotifyScript({ settings }: K3sNodeView): readonly Action[] {
  return [
    makeFolder(dirname(notifyScriptPath)),
    rootFile(notifyScriptPath, notifyScript, '0755'),
    { kind: 'run', what: `label ${notifyScriptPath}`, danger: 'none', script: restoreLabels(settings) },
  ];
}

const start: Action = {
  kind: 'run',
  what: 'start keepalived for the virtual address',
  script: sh`set -e
systemctl daemon-reload
systemctl enable --quiet ${servingUnit} ${spareUnit}
if systemctl is-active --quiet k3s.service; then systemctl restart ${servingUnit}; else systemctl restart ${spareUnit}; fi
touch ${vipLoadedMarker}`,
};

/** A reload does not move the virtual IP. */
const reload: Action = {
  kind: 'run',
  what: 'let keepalived read its settings',
  script: sh`set -e
systemctl daemon-reload
systemctl enable --quiet ${servingUnit} ${spareUnit}
for unit in ${servingUnit} ${spareUnit}; do if systemctl is-active --quiet "$unit"; then systemctl reload "$unit"; fi; done
touch ${vipLoadedMarker}`,
};

function planAbsent(own: VipService): Plan<Observed> {
  const files = [
    { path: vipConfigPath, before: own.config },
    { path: `${unitFolder}/${servingUnit}`, before: own.serving },
    { path: `${unitFolder}/${spareUnit}`, before: own.spare },
    { path: notifyScriptPath, before: own.notifyScript ?? '' },
  ].filter(({ before }) => before !== '');
  if (files.length === 0) return unchanged('the host needs no virtual IP');
  const removeAddresses = lines(
    ...addressesIn(own.config).map(
      ({ address, device }) => sh`ip addr del ${address} dev ${device} 2> /dev/null`,
    ),
  );
  return change(
    'the host has a virtual IP configuration that is no longer needed',
    [
      {
        kind: 'run',
        what: 'stop keepalived for the virtual address, and remove its files',
        danger: 'none',
        // The spare unit is removed first, because the serving unit starts it on exit. A keepalived that has just started
        // misses SIGTERM, is killed after five seconds, and leaves the virtual IP on the host.
        script: sh`${withSbin}
systemctl disable --quiet ${servingUnit} ${spareUnit} 2> /dev/null
rm -f ${`${unitFolder}/${spareUnit}`}
systemctl daemon-reload
systemctl stop ${servingUnit} ${spareUnit} 2> /dev/null
${removeAddresses}
rm -f ${[vipConfigPath, `${unitFolder}/${servingUnit}`, vipLoadedMarker, notifyScriptPath, ...Object.values(pidFiles)]}
rmdir ${`${unitFolder}/k3s.service.wants`} 2> /dev/null
systemctl daemon-reload
systemctl reset-failed ${servingUnit} ${spareUnit} 2> /dev/null; true`,
      },
    ],
    {
      does: [removeVip],
      diff: files.map(({ path, before }): Diff => ({ subject: path, before, after: undefined })),
      after: {
        own: {
          ...own,
          config: '',
          serving: '',
          spare: '',
          notifyScript: own.notifyScript && '',
          enabled: false,
          running: false,
          isStale: false,
        },
      },
      touches: ['address:*', 'service:*'],
    },
  );
}

/** Clusters from techno-tim's playbook run kube-vip. Two programs that manage one virtual IP would compete for it. */
function managedByKubeVip(
  { servers }: K3sNodeView,
  host: HostView,
  addresses: readonly string[],
): Plan<Observed> {
  const because = `kube-vip manages ${addresses.join(' and ')}`;
  if (host.name !== servers[0]) return unchanged(because);
  return unchangedBut(because, vipManagedByKubeVip({ addresses }));
}
