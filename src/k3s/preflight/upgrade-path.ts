import { askEach } from '../../engine/fact.ts';
import { refuse, unchanged, unchangedBut } from '../../engine/step.ts';
import { installedBinary } from '../facts/binary.ts';
import { nodeStep } from '../node/node-step.ts';
import { askRelease, askServersData } from '../node/questions.ts';
import { lastReadyRelease, needsReadyEtcd } from '../rules/etcd-path.ts';
import { compareVersions, parseVersion } from '../rules/version.ts';
import { hasTraefikValues } from './facts/traefik-values.ts';
import { newTraefikCharts } from './rules/traefik-charts.ts';

export const k3sUpgradePathStep = nodeStep({
  name: 'k3s_upgrade_path',
  summary:
    'The embedded etcd of the servers can go to the release in k3s_version directly. Warns if that release has a Traefik chart that may not accept the values of the cluster. Changes nothing.',
  readsOnly: true,
  examples: ['- k3s_upgrade_path:\n  run_once: true\n'],
  look: (node) => ({
    wanted: askRelease(node),
    installed: askEach(node.servers, installedBinary),
    data: askServersData(node),
    hasTraefikValues: askEach(node.servers, hasTraefikValues(parseVersion(node.settings.k3sVersion)?.text)),
  }),
  plan({ wanted, installed, data, hasTraefikValues }) {
    const members = [...data].flatMap(([name, one]) =>
      one === undefined || one.datastore === 'none' ? [] : [{ name, datastore: one.datastore }],
    );
    const running = members.flatMap(({ name }) => installed.get(name)?.version ?? []).sort(compareVersions);
    const [oldest] = running;
    if (oldest === undefined) return unchanged('there is no cluster yet');
    if (members.some(({ datastore }) => datastore === 'etcd') && needsReadyEtcd(running, wanted)) {
      return refuse(
        `the servers run ${oldest.text}, and their etcd cannot go directly to that of ${wanted.text}: servers that were removed from the cluster would come back as members, and it could lose its quorum`,
        `Take a release with etcd 3.5.26 first: set k3s_version to ${lastReadyRelease} and run fleet up, then continue. Or let fleet do both: fleet upgrade --to ${wanted.text} --upgrade-path auto.`,
        'ETCD_PATH',
      );
    }
    const charts = newTraefikCharts(oldest, wanted);
    if (charts.length === 0 || ![...hasTraefikValues.values()].includes(true))
      return unchanged(`the servers can go from ${oldest.text} to ${wanted.text}`);
    return unchangedBut(`the servers can go from ${oldest.text} to ${wanted.text}`, {
      code: 'TRAEFIK_VALUES',
      message: `${wanted.text} has a new major version of the Traefik chart, which may not accept the values in the HelmChartConfig traefik: ${charts.map(({ version, change }) => `since version ${version} ${change}`).join('; ')}`,
      fix: 'Compare the values before the upgrade: kubectl get helmchartconfig traefik -n kube-system -o yaml. See docs/upgrades.md#traefik.',
    });
  },
});
