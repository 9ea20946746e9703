import { hostFacts } from '../ansible/facts/host.ts';
import type { Invocation } from '../cli/command.ts';
import type { Host } from '../engine/fleet.ts';
import { SettingValues } from '../engine/setting-values.ts';
import { installedBinary } from '../k3s/facts/binary.ts';
import { hasPolicyPackage } from '../k3s/host/selinux-obstacles.ts';
import type { Chart } from '../k3s/inventory/charts/chart.ts';
import { clusterOf, clustersOf } from '../k3s/inventory/cluster.ts';
import { chartsOf } from '../k3s/inventory/techno-tim/merged-charts.ts';
import { type OpenedFleet, openFleet, viewOf } from '../k3s/load/load-cluster.ts';
import { accessTo } from '../k3s/operation/connect.ts';
import { askHosts } from '../k3s/operation/query-hosts.ts';
import { type SelinuxTarget, selinuxTarget } from '../k3s/rules/selinux-source.ts';
import { archOf, type K3sArch } from '../k3s/rules/version.ts';
import type { ClusterContent } from './cluster-wish.ts';
import { type RegistriesFile, registriesIn, withFilesHere } from './registries-file.ts';

/** Nodes are often out of reach of the machine that has internet. */
const patienceMs = 5000;

/** What the inventory says of a bundle. Flags of the command win over all of it. */
export interface InventoryWish {
  /** `airgap_dir`, if all clusters have the same. */
  readonly folder: string | undefined;
  /** Releases and channels. */
  readonly versions: readonly string[];
  /** The releases that hosts run. */
  readonly running: readonly string[];
  /** Those of the hosts that answered. */
  readonly architectures: readonly K3sArch[];
  /** The systems of those with SELinux. */
  readonly selinux: readonly SelinuxTarget[];
  /** Hosts that did not answer, or were not asked. */
  readonly silent: readonly string[];
  /** Why the first of them did not. */
  readonly becauseSilent: string | undefined;
  readonly clusters: readonly ClusterContent[];
  readonly registries: RegistriesFile | undefined;
  /** Packages that nodes need from their own system, for people. */
  readonly packages: readonly string[];
  /** The value of a variable about downloads. */
  text(variable: string): string | undefined;
}

/**
 * Reads the inventory, and asks its hosts for their architecture and system.
 * @param asks whether anything is left to be asked
 */
export async function wishOfInventory(asInvoked: Invocation, asks: boolean): Promise<InventoryWish> {
  const settings = { ...asInvoked.settings, dialTimeoutMs: asInvoked.settings.timeoutMs ?? patienceMs };
  const invocation = { ...asInvoked, settings };
  // Settings of hosts that do not answer may need facts of them, and most settings do not matter here.
  const opened = await openFleet(invocation, { needsCluster: true, tolerates: ['TEMPLATE_NEEDS_FACTS'] });
  const { fleet, decrypt } = opened;
  const limited = new Set(opened.hostsOf(undefined).map(({ name }) => name));
  const named = settings.cluster === undefined ? clustersOf(fleet) : [clusterOf(fleet, settings.cluster)];
  const clusters = named.filter((cluster) => cluster.nodes.some(({ name }) => limited.has(name)));
  const nodes = clusters.flatMap((cluster) => cluster.nodes).filter(({ name }) => limited.has(name));
  const servers = clusters.flatMap((cluster) => cluster.nodes.slice(0, 1));
  const values = new Map([...servers, ...nodes].map((host) => [host.name, new SettingValues(host)]));
  const textOf = (host: Host, name: string): string | undefined => values.get(host.name)?.text(name)?.trim();
  const textsOf = (name: string, hosts: readonly Host[] = servers): readonly string[] => [
    ...new Set(hosts.flatMap((host) => textOf(host, name) ?? [])),
  ];
  const folders = textsOf('airgap_dir');
  const charts = servers.flatMap(chartsOf);
  return {
    ...(await answersOf(asks ? nodes : [], opened, invocation)),
    ...(asks ? {} : { silent: nodes.map(({ name }) => name) }),
    folder: folders.length === 1 ? folders[0] : undefined,
    versions: textsOf('k3s_version', nodes),
    clusters: servers.map((host) => ({
      charts: chartsOf(host),
      manifests: values.get(host.name)?.list('extra_manifests') ?? [],
      host: { ...viewOf(host, fleet), decrypt },
    })),
    registries: registriesOf(nodes, values),
    packages: [
      ...(servers.some((host) => values.get(host.name)?.list('api_vip') !== undefined)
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

async function answersOf(
  hosts: readonly Host[],
  opened: OpenedFleet,
  invocation: Invocation,
): Promise<Pick<InventoryWish, 'running' | 'architectures' | 'selinux' | 'silent' | 'becauseSilent'>> {
  const answers =
    hosts.length === 0
      ? []
      : await askHosts(
          await accessTo(opened, invocation),
          new Map(hosts.map(({ name }) => [name, [hostFacts, installedBinary]])),
        );
  const known = answers.flatMap((answer) => answer.of(hostFacts) ?? []);
  return {
    running: [...new Set(answers.flatMap((answer) => answer.of(installedBinary)?.version?.text ?? []))],
    architectures: [...new Set(known.flatMap(({ architecture }) => archOf(architecture) ?? []))],
    selinux: [
      ...new Set(
        known.flatMap((facts) =>
          facts.selinux === 'disabled' || !hasPolicyPackage(facts) ? [] : [selinuxTarget(facts.os)],
        ),
      ),
    ],
    silent: answers.flatMap((answer) => (answer.of(hostFacts) === undefined ? [answer.host] : [])),
    becauseSilent: answers.flatMap((answer) => answer.errorOf(hostFacts)?.message ?? [])[0],
  };
}

/** Mirrors and logins of all clusters together. */
function registriesOf(
  hosts: readonly Host[],
  values: ReadonlyMap<string, SettingValues>,
): RegistriesFile | undefined {
  const name = 'registries_config_yaml';
  const texts = new Map(
    hosts.flatMap((host) => {
      const text = values.get(host.name)?.yaml(name);
      return text === undefined ? [] : [[text, host.vars.where(name)] as const];
    }),
  );
  const files = [...texts].map(([text, where]) => withFilesHere(registriesIn(text, name, where)));
  return files.length === 0
    ? undefined
    : {
        mirrors: Object.assign({}, ...files.map(({ mirrors }) => mirrors)),
        configs: Object.assign({}, ...files.map(({ configs }) => configs)),
      };
}
