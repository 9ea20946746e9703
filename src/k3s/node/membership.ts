import { stringify } from 'yaml';
import { type Content, contentOf } from '../../ansible/facts/file.ts';
import { duplicatesRules, type Iptables, iptables } from '../../ansible/facts/iptables.ts';
import { type SelinuxState, selinuxState } from '../../ansible/facts/selinux.ts';
import { fileTargetQueries } from '../../ansible/steps/file-write.ts';
import { ask, askEach, askStable } from '../../engine/fact.ts';
import { type HostView, problemOf, refuse, refuseWith, unchanged } from '../../engine/step.ts';
import type { Installation } from '../facts/installation.ts';
import { keptFleetConfig } from '../facts/kept-config.ts';
import { type ServerData, startingDatastore } from '../facts/server-data.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { askReports, type NetworkReports, networkAround, nodeIn, reportOf } from '../network/addresses.ts';
import { askKeptPorts, keptPort } from '../network/api-address.ts';
import { certificateNames } from '../network/certificate-names.ts';
import type { ClusterNetwork } from '../network/cluster-network.ts';
import type { NetworkReport } from '../network/facts/network-report.ts';
import { serverJoinUrl } from '../network/join-url.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askInstallation, askServersData, askService } from '../node-view/queries.ts';
import { isSetByUser, replacedComponents } from '../node-view/written-settings.ts';
import { configOf } from '../rules/config-text.ts';
import { caHashOf, type Membership, membershipOf, type ObservedServer } from '../rules/membership.ts';
import { fleetConfigPath } from '../rules/paths.ts';
import { type ConfigFileObserved, configKeysDiff, landConfigFile } from './config-file.ts';
import { kubeletSwapConfig } from './kubelet-swap.ts';
import { lostSettingsCheck } from './takeover/lost-settings.ts';

interface Observed extends ConfigFileObserved {
  readonly report: NetworkReport;
  readonly reports: NetworkReports;
  readonly keptConfig: string | undefined;
  readonly there: Installation;
  readonly selinux: SelinuxState;
  readonly servers: ReadonlyMap<string, ServerData | undefined>;
  readonly ports: ReadonlyMap<string, Content | undefined>;
  readonly iptables: Iptables;
}

const banner = '# Written by fleet: what the inventory says of this node beside its own config.yaml.\n';

/** fleet writes its settings to a separate drop-in, so that config.yaml stays exactly as the user wrote it. */
export const k3sMembershipStep = nodeStep<Observed>({
  name: 'k3s_membership',
  nodeEffect: 'live',
  k3s: { rollout: { isRefusalForeseen: true }, report: { partOf: 'installation' } },
  onlyFiles: true,
  summary:
    'config.yaml.d/90-fleet.yaml sets how the node joins or bootstraps its cluster, its data directory and its TLS SANs, and disables ServiceLB if the cluster has MetalLB.',
  does: 'write config.yaml.d/90-fleet.yaml',
  alters: ['file', 'content', 'parent', 'inUse'],
  // A service that is not installed does not need a restart.
  outcome: ({ inUse: service }) => (service?.state === 'absent' ? { inUse: service } : {}),
  look: (node, host) => ({
    ...fileTargetQueries(fleetConfigPath),
    inUse: askService(node),
    selinux: askStable(selinuxState),
    servers: askServersData(node, node.role === 'agent' ? [] : node.servers),
    ports: node.role === 'agent' ? askEach([], contentOf(fleetConfigPath)) : askKeptPorts(node),
    iptables: askStable(iptables),
    report: askStable(reportOf(node.cluster, host.fleet)),
    reports: askReports(node, host.fleet, node.servers),
    there: askStable(askInstallation(node).fact),
    keptConfig: ask(keptFleetConfig),
  }),
  plan(observed, node, host) {
    const membership: Membership =
      node.role === 'agent'
        ? { kind: 'single' }
        : membershipOf(
            host.name,
            observedServers(observed.servers, inputOf(host, 'join_through') === undefined),
            node.externalDatastore,
            node.settings.forceBootstrap,
          );
    if (membership.kind === 'refused') return refuseWith(problemOf(membership));
    const onDisk = configOf(observed.content.text);
    const network = networkAround(node, host.fleet, observed.reports, observed);
    const { config, unclear } = nodeIn(network, host.name);
    if (unclear !== undefined) return refuse(unclear.evidence, unclear.fix);
    const desired = {
      ...fleetConfig(node, host, membership, onDisk, observed, network),
      ...config,
      ...hostWorkarounds(node, observed, onDisk),
    };
    if (Object.keys(desired).length === 0 && observed.file.self === undefined)
      return unchanged('there is nothing to add');
    const plan = landConfigFile<Observed>(observed, {
      path: fleetConfigPath,
      content: `${banner}${stringify(desired)}`,
    });
    if (plan.verdict !== 'change') return plan;
    // The other keys of a new node follow from its place in the cluster, which the line of its wave gives.
    const chosen = Object.fromEntries(Object.entries(desired).filter(([key]) => key in node.own));
    return {
      ...plan,
      because: 'because' in membership ? `${plan.because}; ${membership.because}` : plan.because,
      impact:
        observed.inUse.state === 'absent'
          ? undefined
          : [lostSettingsCheck(host, 'drop-in', { ...node, own: desired })],
      shortDiff:
        observed.inUse.state === 'absent'
          ? configKeysDiff(
              fleetConfigPath,
              undefined,
              Object.keys(chosen).length === 0 ? undefined : stringify(chosen),
            )
          : plan.shortDiff,
    };
  },
});

/** @param comparesCas not if the server to join is chosen: its peers may have the CAs from before a rotation */
export function observedServers(
  servers: ReadonlyMap<string, ServerData | undefined>,
  comparesCas = true,
): Map<string, ObservedServer | undefined> {
  return new Map(
    [...servers].map(([name, data]) => [
      name,
      data && {
        ...data,
        datastore: startingDatastore(data),
        caHash: data.token === undefined || !comparesCas ? undefined : caHashOf(data.token),
      },
    ]),
  );
}

/** Settings that replace a faulty iptables of the host, and that let pods swap. */
function hostWorkarounds(
  node: K3sNodeView,
  observed: Observed,
  onDisk: Readonly<Record<string, unknown>>,
): Readonly<Record<string, unknown>> {
  const swap = node.settings.swapLimited ? kubeletSwapConfig(node)?.argument : undefined;
  return {
    ...(duplicatesRules(observed.iptables) && !isSetByUser(node, 'prefer-bundled-bin')
      ? { 'prefer-bundled-bin': true }
      : {}),
    ...(swap === undefined ? {} : { [listKey('kubelet-arg', node, observed.inUse, onDisk)]: [swap] }),
  };
}

/** Without `+` a list replaces that of earlier files, which on an installed node may be unmanaged. A key in use stays, to spare a restart. */
function listKey(
  key: string,
  node: K3sNodeView,
  { state }: Observed['inUse'],
  onDisk: Readonly<Record<string, unknown>>,
): string {
  return isSetByUser(node, key) || (state !== 'absent' && !(key in onDisk)) ? `${key}+` : key;
}

/** Omits keys that the user sets in config.yaml or as flags. */
function fleetConfig(
  node: K3sNodeView,
  host: HostView,
  membership: Membership,
  onDisk: Readonly<Record<string, unknown>>,
  { selinux, inUse, ports }: Observed,
  network: ClusterNetwork,
): Record<string, unknown> {
  const addresses = nodeIn(network, host.name);
  const { own, role } = node;
  const isUserSet = (key: string): boolean => isSetByUser(node, key);
  const desired: Record<string, unknown> = {};
  const add = (key: string, value: unknown = own[key]): void => {
    if (value !== undefined && !isUserSet(key)) desired[key] = value;
  };
  add('data-dir');
  // If SELinux is enforcing, containerd must label the containers. @see https://docs.k3s.io/advanced#selinux-support
  if (selinux.inUse === 'enforcing' && !isUserSet('selinux')) desired.selinux = true;
  if (role === 'server') add('https-listen-port', own['https-listen-port'] ?? keptPort(ports, host.name));
  // The node's address comes later in the file.
  for (const key of Object.keys(own)) if (!(key in addresses.config)) add(key);
  if (role === 'agent') return desired;
  const replaced = replacedComponents(node, onDisk);
  if (replaced.length > 0) desired[listKey('disable', node, inUse, onDisk)] = replaced;
  const isInstalled = inUse.state !== 'absent';
  const names = certificateNames(node, host, { isInstalled, addresses, onDisk });
  if (names.length > 0) desired[listKey('tls-san', node, inUse, onDisk)] = names;
  return { ...desired, ...joining(node, host, network, membership, onDisk, isUserSet) };
}

function joining(
  node: K3sNodeView,
  host: HostView,
  network: ClusterNetwork,
  membership: Membership,
  onDisk: Readonly<Record<string, unknown>>,
  isUserSet: (key: string) => boolean,
): Record<string, unknown> {
  switch (membership.kind) {
    case 'init':
      return isUserSet('cluster-init') ? {} : { 'cluster-init': true };
    case 'join':
      return isUserSet('server') ? {} : { server: serverJoinUrl(node, host, network, membership.through) };
    case 'member': {
      // k3s reads neither of the two once it has data. They stay, so that the file does not change.
      const kept = ['cluster-init', 'server'].filter((key) => key in onDisk);
      return Object.fromEntries(kept.map((key) => [key, onDisk[key]]));
    }
    case 'single':
    case 'external':
    case 'refused':
      return {};
  }
}
