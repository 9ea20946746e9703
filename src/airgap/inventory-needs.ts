import { hostFacts } from '../ansible/facts/host.ts';
import type { ErrorCode } from '../core/declare-error.ts';
import type { Host } from '../engine/fleet.ts';
import { SettingValues } from '../engine/hosts/setting-values.ts';
import { viewOf } from '../engine/step.ts';
import { installedBinary } from '../k3s/facts/binary.ts';
import { hasPolicyPackage } from '../k3s/host/selinux-obstacles.ts';
import type { Chart } from '../k3s/inventory/charts/chart.ts';
import { clusterOf, clustersOf } from '../k3s/inventory/cluster.ts';
import { chartsOf } from '../k3s/inventory/techno-tim/merged-charts.ts';
import { settingOf } from '../k3s/inventory/variables.ts';
import type { OperationContext } from '../k3s/operation/context.ts';
import type { LoadedCluster } from '../k3s/operation/loaded-cluster.ts';
import { queryHosts } from '../k3s/operation/query-hosts.ts';
import { type SelinuxTarget, selinuxTarget } from '../k3s/rules/selinux-source.ts';
import { archOf, type K3sArch } from '../k3s/rules/version.ts';
import type { ClusterContent } from './cluster-content.ts';
import { type RegistriesFile, registriesIn, withLocalCaFiles } from './registries-file.ts';

/** The bundle content that the clusters of an inventory need. Explicit options take precedence. */
export interface InventoryNeeds {
  /** `airgap_dir`, if all clusters have the same. */
  readonly folder: string | undefined;
  /** k3s versions and channels. */
  readonly versions: readonly string[];
  /** The k3s versions that hosts run. */
  readonly running: readonly string[];
  /** Known only for reachable hosts. */
  readonly architectures: readonly K3sArch[];
  /** The systems of the hosts with SELinux. */
  readonly selinux: readonly SelinuxTarget[];
  /** Hosts that were unreachable, or not queried. */
  readonly unreachable: readonly string[];
  /** The error of the first unreachable host. */
  readonly unreachableReason: string | undefined;
  readonly clusters: readonly ClusterContent[];
  readonly registries: RegistriesFile | undefined;
  /** Packages that nodes need from their distribution, as text for users. */
  readonly packages: readonly string[];
  /** The value of a download setting, such as `artifact_url`. */
  text(variable: string): string | undefined;
}

/** Nodes are often unreachable from the machine that has internet access. */
export const pullDialTimeoutMs = 5000;

/** Settings of unreachable hosts may need their facts, and most settings do not matter for a bundle. */
export const toleratedByPull: readonly ErrorCode[] = ['TEMPLATE_NEEDS_FACTS'];

/** @param queries whether the hosts are queried for their architecture, system and k3s version */
export async function needsOfInventory(
  loaded: LoadedCluster,
  queries: boolean,
  context: OperationContext,
): Promise<InventoryNeeds> {
  const { fleet, decrypt, options } = loaded;
  const limited = new Set(loaded.hostsOf(undefined).map(({ name }) => name));
  const named = options.cluster === undefined ? clustersOf(fleet) : [clusterOf(fleet, options.cluster)];
  const clusters = named.filter((cluster) => cluster.nodes.some(({ name }) => limited.has(name)));
  const nodes = clusters.flatMap((cluster) => cluster.nodes).filter(({ name }) => limited.has(name));
  const servers = clusters.flatMap((cluster) => cluster.nodes.slice(0, 1));
  const textOf = (host: Host, name: string): string | undefined => new SettingValues(host).text(name)?.trim();
  const textsOf = (name: string, hosts: readonly Host[] = servers): readonly string[] => [
    ...new Set(hosts.flatMap((host) => textOf(host, name) ?? [])),
  ];
  const folders = textsOf('airgap_dir');
  const charts = servers.flatMap(chartsOf);
  return {
    ...(await hostProperties(loaded, queries ? nodes : [], context)),
    ...(queries ? {} : { unreachable: nodes.map(({ name }) => name) }),
    folder: folders.length === 1 ? folders[0] : undefined,
    versions: textsOf('k3s_version', nodes),
    clusters: servers.map((host) => ({
      charts: chartsOf(host),
      manifests: settingOf(host, 'extra_manifests'),
      host: { ...viewOf(host, fleet), decrypt },
    })),
    registries: registriesOf(nodes),
    packages: [
      ...(servers.some((host) => settingOf(host, 'api_vip').length > 0)
        ? ['keepalived (servers, for api_vip)']
        : []),
      ...(charts.some(isLonghorn)
        ? ['open-iscsi, an NFS client and cryptsetup (all nodes, for Longhorn)']
        : []),
    ],
    text: (variable) => textsOf(variable)[0],
  };
}

function isLonghorn({ source }: Chart): boolean {
  return source.from === 'repository' && source.chart === 'longhorn';
}

async function hostProperties(
  loaded: LoadedCluster,
  hosts: readonly Host[],
  context: OperationContext,
): Promise<
  Pick<InventoryNeeds, 'running' | 'architectures' | 'selinux' | 'unreachable' | 'unreachableReason'>
> {
  const queried = await queryHosts(loaded, context, hosts, () => ({ hostFacts, installedBinary }), {
    asRoot: false,
  });
  const known = queried.flatMap(({ facts }) => facts.hostFacts ?? []);
  return {
    running: [...new Set(queried.flatMap(({ facts }) => facts.installedBinary?.version?.text ?? []))],
    architectures: [...new Set(known.flatMap(({ architecture }) => archOf(architecture) ?? []))],
    selinux: [
      ...new Set(
        known.flatMap((facts) =>
          facts.selinux === 'disabled' || !hasPolicyPackage(facts) ? [] : [selinuxTarget(facts.os)],
        ),
      ),
    ],
    unreachable: queried.flatMap(({ host, facts }) => (facts.hostFacts === undefined ? [host.name] : [])),
    unreachableReason: queried.flatMap(({ result }) => result.errorOf(hostFacts)?.message ?? [])[0],
  };
}

/** Mirrors and logins of all clusters together. */
function registriesOf(hosts: readonly Host[]): RegistriesFile | undefined {
  const name = 'registries_config_yaml';
  const texts = new Map(
    hosts.flatMap((host) => {
      const text = settingOf(host, name);
      return text === undefined ? [] : [[text, host.vars.where(name)] as const];
    }),
  );
  const files = [...texts].map(([text, where]) => withLocalCaFiles(registriesIn(text, name, where)));
  return files.length === 0
    ? undefined
    : {
        mirrors: Object.assign({}, ...files.map(({ mirrors }) => mirrors)),
        configs: Object.assign({}, ...files.map(({ configs }) => configs)),
      };
}
