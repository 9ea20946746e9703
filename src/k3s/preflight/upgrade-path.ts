import { askEach, type EachQuery } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import { type HostView, type Notice, refuseWith, unchanged } from '../../engine/step.ts';
import { installedBinary } from '../facts/binary.ts';
import { etcdClusterMinor } from '../facts/etcd-history.ts';
import { k3sNodes } from '../facts/nodes.ts';
import { hasEtcdFiles, isBlank } from '../facts/server-data.ts';
import { askNodes, companions } from '../host/companions.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { answeringServer, nodeListWithVotes } from '../node/cluster-nodes.ts';
import { finalRelease } from '../node/coming-releases.ts';
import { k3sNode } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askRelease, askServersData, inDataFolder } from '../node-view/queries.ts';
import { etcdDowngrade } from '../rules/error-codes.ts';
import {
  etcdMinorOf,
  hasOutgrownEtcd,
  precedesEtcdUpgrade,
  unpreparedEtcdUpgrades,
} from '../rules/etcd-path.ts';
import { type FeatureName, gainsFeature } from '../rules/k3s-features.ts';
import { isNewerThanKnown, newerVersionWarning } from '../rules/supported-releases.ts';
import { compareVersions, type K3sVersion, parseVersion } from '../rules/version.ts';
import {
  etcdNeedsIntermediateVersion,
  traefikValuesOutdated,
  traefikValuesUnchecked,
} from './error-codes.ts';
import { hasTraefikValues } from './facts/traefik-objects.ts';
import { gatewayCrdsCheck } from './gateway-crds.ts';
import { traefikRoutesCheck } from './traefik-routes.ts';
import { isHealthy } from './upgradable.ts';
import { upgradeControllerCheck } from './upgrade-controller.ts';

/** A version of the Traefik chart of k3s that does not accept all values of the one before it. */
interface TraefikChart {
  readonly version: number;
  readonly feature: FeatureName;
  /** The breaking change. */
  readonly change: string;
}

/** @see https://github.com/traefik/traefik-helm-chart/releases */
const charts: readonly TraefikChart[] = [
  {
    version: 34,
    feature: 'traefikChart34',
    change: 'it has Traefik 3 instead of 2, and certResolvers is called certificatesResolvers',
  },
  {
    version: 39,
    feature: 'traefikChart39',
    change: 'it refuses unknown values, and HTTP options of ports are below ports.NAME.http',
  },
  {
    version: 40,
    feature: 'traefikChart40',
    change: 'service.type is called service.spec.type, and kubernetesIngressNginx kubernetesIngressNGINX',
  },
  {
    version: 41,
    feature: 'traefikChart41',
    change:
      'it refuses logs.general and logs.access, which are called log and accessLog, and providers.file.content is a map instead of a string',
  },
];

/** The chart versions with breaking changes that an upgrade introduces, oldest first. */
export function newTraefikCharts(from: K3sVersion, to: K3sVersion): readonly TraefikChart[] {
  return charts.filter(({ feature }) => gainsFeature(from, to, feature));
}

export const k3sUpgradePathStep = nodeStep({
  name: 'k3s_upgrade_path',
  k3s: { report: { errorsFrom: 'version' } },
  summary:
    'The embedded etcd of the servers can go directly to k3s_version. Refuses to begin an upgrade that breaks routes of Traefik, or takes over Gateway API CRDs. Warns if the Traefik of that version may not accept the values of the cluster, and if system-upgrade-controller installs another version. Changes nothing.',
  readsOnly: true,
  examples: ['- k3s_upgrade_path:\n  run_once: true\n'],
  look: (node) => ({
    wanted: askRelease(node),
    installed: askEach(node.servers, installedBinary),
    data: askServersData(node),
    etcdMinors: askEtcdMinors(node),
    hasTraefikValues: askEach(node.servers, hasTraefikValues(parseVersion(node.settings.k3sVersion)?.text)),
  }),
  plan({ wanted, installed, data, etcdMinors, hasTraefikValues }, node, host) {
    const members = [...data].flatMap(([name, one]) => (one === undefined || isBlank(one) ? [] : name));
    const running = members.flatMap((name) => installed.get(name)?.version ?? []).sort(compareVersions);
    const [oldest] = running;
    if (oldest === undefined) return unchanged('there is no cluster yet');
    const [etcd] = unpreparedEtcdUpgrades(running, wanted);
    if ([...data.values()].some(hasEtcdFiles) && etcd !== undefined) {
      return refuseWith(etcdNeedsIntermediateVersion({ running: oldest.text, version: wanted.text, etcd }));
    }
    const newest = running.at(-1) ?? oldest;
    const etcdServers = [...data]
      .filter(([, one]) => one === undefined || hasEtcdFiles(one))
      .map(([name, one]) => ({
        installed: installed.get(name)?.version,
        running: one?.running,
        clusterMinor: etcdMinors.get(name),
      }));
    // k3s_release refuses another minor version of k3s.
    if (node.role === 'server' && newest.minor === wanted.minor && hasOutgrownEtcd(etcdServers, wanted))
      return refuseWith(
        etcdDowngrade({ running: newest.text, version: wanted.text, etcdMinor: etcdMinorOf(wanted) }),
      );
    const final = finalRelease(host, wanted);
    const allowed = {
      ...unchanged(`the servers can go from ${oldest.text} to ${wanted.text}`),
      impact: [versionChangeCheck(host, oldest, newest, wanted)],
    };
    const warning = [...hasTraefikValues.values()].includes(true) ? traefikWarning(oldest, final) : undefined;
    return warning === undefined ? allowed : { ...allowed, warning };
  },
});

function traefikWarning(from: K3sVersion, to: K3sVersion): Notice | undefined {
  const charts = newTraefikCharts(from, to);
  if (charts.length > 0) return traefikValuesOutdated({ version: to.text, charts });
  // The warning about a newer minor version names Traefik already.
  const isNewerPatch = isNewerThanKnown(to) && newerVersionWarning(to) === undefined;
  return isNewerPatch && compareVersions(to, from) > 0
    ? traefikValuesUnchecked({ version: to.text })
    : undefined;
}

/** A channel never downgrades. */
function askEtcdMinors(node: K3sNodeView): EachQuery<ReadonlyMap<string, number | undefined>> {
  const desired = parseVersion(node.settings.k3sVersion);
  return desired !== undefined && precedesEtcdUpgrade(desired) && node.servers.length > 0
    ? askEach(
        node.servers,
        inDataFolder(node, (folder) => etcdClusterMinor(folder, desired.text)),
      )
    : askEach([], etcdClusterMinor(node.settings.k3sServerLocation));
}

/** Lists objects only if a node gets another version. Other steps query the same facts, so finding that out takes no round trip. */
function versionChangeCheck(
  host: HostView,
  oldest: K3sVersion,
  newest: K3sVersion,
  desired: K3sVersion,
): ImpactCheck {
  const { servers, peer } = k3sNode(host);
  const queries = {
    binaries: askNodes(companions(host), installedBinary),
    nodes: askEach(servers, k3sNodes),
  };
  return impactCheck(queries, ({ binaries, nodes }) => {
    const server = answeringServer(nodes)?.server ?? servers[0];
    const hasChange = [...binaries].some(([name, binary]) => {
      const installed = binary?.version?.text;
      return (
        installed !== undefined && installed !== desired.text && installed !== peer(name).settings.k3sVersion
      );
    });
    if (server === undefined || !hasChange) return {};
    const final = finalRelease(host, desired);
    const areServersHealthy =
      nodeListWithVotes(host, nodes)?.nodes.every((one) => !one.controlPlane || isHealthy(one)) === true;
    const mayRefuse = areServersHealthy && !inputOf(host, 'reports_drift');
    // The first server with the feature does the harm. After that, and for a repair, the run must be able to continue.
    const ifGained = (feature: FeatureName, check: typeof traefikRoutesCheck): readonly ImpactCheck[] =>
      gainsFeature(oldest, final, feature)
        ? [check(host, server, final, mayRefuse && gainsFeature(newest, final, feature))]
        : [];
    return {
      next: [
        upgradeControllerCheck(server, final),
        ...ifGained('traefikChart34', traefikRoutesCheck),
        ...ifGained('gatewayAddon', gatewayCrdsCheck),
      ],
    };
  });
}
