import { isIP } from 'node:net';
import type { Network } from '../../../core/ip.ts';
import { disabledComponents } from '../../rules/addons.ts';
import { effectiveSetting, type SettingSources } from '../../rules/effective-setting.ts';
import { hasFeature } from '../../rules/k3s-features.ts';
import type { K3sVersion } from '../../rules/version.ts';
import { type CidrSetting, normalCidrs, readCidr } from './cidr.ts';
import { defaultNetworks } from './network-needs.ts';

/** The networks of a cluster as k3s gets them, from any source. `undefined` where k3s uses its default. */
export interface NetworkSettings {
  readonly pods: string | undefined;
  readonly services: string | undefined;
  readonly dns: string | undefined;
  /** The values of `kube-controller-manager-arg`, which can set the size of each node's pod subnet. */
  readonly controllerArgs: readonly string[];
  /** Whether flannel is the pod network. Other CNI plugins may do their own IP address management. */
  readonly hasFlannel: boolean;
  /** Whether k3s starts its own CoreDNS, which gets the address in `cluster-dns`. */
  readonly hasCoreDns: boolean;
  /** The IP family of the address that servers advertise; `undefined` if only the host knows it. */
  readonly family: 4 | 6 | undefined;
  /** How many nodes there are. */
  readonly nodes: number;
  /** Whether the API server keeps a bitmap of the services' addresses. */
  readonly hasBitmap: boolean;
  /** The variable or file that sets `cluster-cidr` …, or could. */
  readonly writtenIn: Readonly<Record<NetworkProblem['setting'], string>>;
}

/** The inputs that a server's k3s settings do not provide. */
export interface NetworkContext {
  /** The variables `cluster_cidr`, `service_cidr` and `node_ip`, which apply if the k3s settings are unset. */
  readonly variables: Readonly<Record<'pods' | 'services' | 'nodeIp', string | undefined>>;
  /** The name of the variable or file that `configs` are from. */
  readonly configName: string;
  readonly nodes: number;
  readonly version: K3sVersion | undefined;
  /** The family of the host's default route. */
  readonly family?: 4 | 6 | undefined;
}

/** The networks that a server would run with. */
export function networkSettings(sources: SettingSources, context: NetworkContext): NetworkSettings {
  const settingOf = (key: string): string | undefined => effectiveSetting(key, sources);
  const { variables, version, nodes } = context;
  const advertised =
    settingOf('advertise-address') ??
    settingOf('node-external-ip') ??
    settingOf('node-ip') ??
    variables.nodeIp;
  const family = isIP(advertised?.split(',')[0]?.trim() ?? '');
  const writtenIn = (setting: string, variable = context.configName, value?: string): string => {
    if (effectiveSetting(setting, { ...sources, configs: [] }) !== undefined) return 'extra_server_args';
    const effective = settingOf(setting);
    return effective === undefined || effective === value ? variable : context.configName;
  };
  return {
    pods: settingOf('cluster-cidr') ?? variables.pods,
    services: settingOf('service-cidr') ?? variables.services,
    dns: settingOf('cluster-dns'),
    // The second is an older name, which k3s still takes.
    controllerArgs: ['kube-controller-manager-arg', 'kube-controller-arg'].flatMap(
      (key) => settingOf(key)?.split(',') ?? [],
    ),
    hasFlannel: settingOf('flannel-backend') !== 'none',
    hasCoreDns: ![{}, ...sources.configs].some((config) =>
      disabledComponents(config, sources.args).has('coredns'),
    ),
    family: family === 4 || family === 6 ? family : context.family,
    nodes,
    hasBitmap: version !== undefined && !hasFeature(version, 'noServiceBitmap'),
    writtenIn: {
      'cluster-cidr': writtenIn('cluster-cidr', 'cluster_cidr', variables.pods),
      'service-cidr': writtenIn('service-cidr', 'service_cidr', variables.services),
      'cluster-dns': writtenIn('cluster-dns'),
      'kube-controller-manager-arg': writtenIn('kube-controller-manager-arg'),
    },
  };
}

/**
 * The fix for a problem: the value to set, and where. k3s keeps the networks with which a cluster was created.
 * @param exists whether there is a cluster already; `undefined` if that is not known
 */
export function networkFixText(
  settings: NetworkSettings,
  { setting, harm, cure }: NetworkProblem,
  exists: boolean | undefined,
): string {
  if ('fix' in cure) return cure.fix;
  const place = settings.writtenIn[setting];
  const how =
    place === 'extra_server_args'
      ? `Write "--${setting}=${cure.value}" in ${place}.`
      : place === setting.replace('-', '_')
        ? `Set "${place}: ${cure.value}".`
        : `Write "${setting}: ${cure.value}" in ${place}.`;
  const isSame = [settings.pods, settings.services].some(
    (text) => text !== undefined && normalCidrs(text) === cure.value,
  );
  if (isSame || harm === 'start') return how;
  if (exists === true) return 'An existing cluster cannot change its networks: that needs a new cluster.';
  return `${how} ${exists === false ? 'A cluster cannot change its networks later.' : 'A cluster that exists already keeps its networks.'}`;
}

/** Something wrong with the networks of a cluster. */
export interface NetworkProblem {
  readonly setting: CidrSetting | 'cluster-dns' | 'kube-controller-manager-arg';
  /**
   * `start`: k3s exits soon after startup. `cluster`: k3s runs, but nodes or pods are cut off. `doubt`: the cluster works, but with a
   * caveat or with a different value than written.
   */
  readonly harm: 'start' | 'cluster' | 'doubt';
  /** The end of a sentence that begins with the setting. */
  readonly because: string;
  /** A working value for the setting, or else instructions. */
  readonly cure: { readonly value: string } | { readonly fix: string };
}

/** The networks of a cluster, as far as they can be read. */
export interface ClusterNetworks {
  readonly pods: readonly Network[];
  readonly services: readonly Network[];
}

export function networksOf({
  pods,
  services,
  family,
}: Pick<NetworkSettings, 'pods' | 'services' | 'family'>): ClusterNetworks {
  const defaults = defaultNetworks(family === 6);
  const read = (text: string): readonly Network[] => text.split(',').flatMap((part) => readCidr(part) ?? []);
  return { pods: read(pods ?? defaults.pods), services: read(services ?? defaults.services) };
}
