import { declareError } from '../../core/declare-error.ts';
import { fileUnreadable } from '../../core/error-codes.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { upgradeFor } from '../rules/k3s-features.ts';
import { type Holding, holdingsText } from './holding.ts';

export const chartInstallFailed = declareError('CHART_FAILED', {
  explanation: 'The Helm job of k3s could not install, upgrade or uninstall a chart.',
  message: ({ chart, reason }: { chart: string; reason: string; timeoutS: number; hasTimedOut: boolean }) =>
    `Helm could not install ${chart}: ${reason}`,
  fix: ({ chart, timeoutS, hasTimedOut }) => {
    const longer = hasTimedOut
      ? `If its pods only need longer, raise the timeout of the chart (now ${timeoutS} s). `
      : '';
    return `${longer}Correct the chart in the inventory, or fix the reported cause, and run the same command again: Helm resumes from the last revision that worked, and nothing is uninstalled. To start over, which deletes its objects and their data, run on a server: sudo k3s kubectl delete helmchart ${chart} -n kube-system`;
  },
  example: {
    chart: 'shop',
    reason: 'no chart version found for shop-9.9.9',
    timeoutS: 300,
    hasTimedOut: false,
  },
});

export const chartUninstallFailed = chartInstallFailed.variant({
  message: ({ chart, reason }: { chart: string; reason: string }) =>
    `Helm could not uninstall ${chart} within 10 minutes: ${reason}`,
  fix: ({ chart }) =>
    `Check the job log on a server: sudo k3s kubectl logs -n kube-system job/helm-delete-${chart}. Then run the same command again.`,
  example: { chart: 'shop', reason: 'context deadline exceeded' },
});

export const chartNotRunning = declareError('CHART_NOT_RUNNING', {
  explanation: 'A chart is installed, but its workloads did not become ready within its timeout.',
  message: ({
    chart,
    timeoutS,
    reason,
  }: {
    chart: string;
    namespace: string;
    timeoutS: number;
    reason: string;
  }) => `Helm has installed ${chart}, but not all of its pods run after ${scaled(timeoutS)} s: ${reason}`,
  fix: ({ namespace }) =>
    `Inspect the pods on a server: sudo k3s kubectl describe pods -n ${namespace}. If they only need longer, raise the timeout of the chart. Then run the same command again to resume waiting.`,
  example: { chart: 'shop', namespace: 'shop', timeoutS: 300, reason: 'ImagePullBackOff' },
});

const notLoadable = (chart: string): string => `Helm could not load the chart ${chart}`;

export const chartFileInvalid = declareError('CHART_INVALID', {
  explanation: 'Helm would reject a local chart, or a file that the chart needs.',
  message: ({ chart, file, syntaxError }: { chart: string; file: string; syntaxError: string | undefined }) =>
    `${notLoadable(chart)}: its ${file} is not ${syntaxError === undefined ? 'a dict' : `valid YAML: ${syntaxError}`}`,
  fix: 'Correct the file.',
  example: { chart: 'shop', file: 'values.yaml', syntaxError: 'Tabs are not allowed as indentation' },
});

export const chartDependenciesMissing = chartFileInvalid.variant({
  message: ({ chart }: { chart: string }) =>
    `${notLoadable(chart)}: its dependencies are missing from its directory charts/`,
  fix: 'Run helm dependency build.',
  example: { chart: 'shop' },
});

export const chartArchiveInvalid = chartFileInvalid.variant({
  message: ({ chart, path, reason }: { chart: string; path: string; reason: string }) =>
    `${notLoadable(chart)}: ${path} ${reason}`,
  fix: 'Specify an archive created by helm package, or the chart directory.',
  example: { chart: 'shop', path: 'charts/shop-1.4.0.tgz', reason: 'is not a gzip archive' },
});

export const chartVersionInvalid = chartFileInvalid.variant({
  message: ({ chart }: { chart: string }) => `${notLoadable(chart)}: its Chart.yaml has no valid version`,
  fix: 'Write for example version: 1.0.0.',
  example: { chart: 'shop' },
});

export const chartIsLibrary = chartFileInvalid.variant({
  message: ({ chart }: { chart: string }) => `${notLoadable(chart)}: it is a library chart`,
  fix: 'Name a chart that uses it.',
  example: { chart: 'common' },
});

export const chartCaFileInvalid = chartFileInvalid.variant({
  message: ({ chart, path }: { chart: string; path: string }) =>
    `${notLoadable(chart)}: its ca_file ${path} has no certificate`,
  fix: 'Specify a file with PEM certificates.',
  example: { chart: 'shop', path: 'files/ca.pem' },
});

export const notAChartDirectory = declareError('CHART_FOLDER', {
  explanation: 'The path of a chart is a directory that does not contain a Helm chart.',
  message: ({ chart, path }: { chart: string; path: string }) =>
    `the chart ${chart} names ${path}, which has no Chart.yaml with a name`,
  fix: 'Specify the directory that contains Chart.yaml, or an archive created by helm package.',
  example: { chart: 'shop', path: '/home/ops/infra/charts' },
});

export const chartTooLarge = declareError('CHART_TOO_LARGE', {
  explanation: 'A local chart is embedded in its HelmChart object, whose size the Kubernetes API limits.',
  message: ({
    chart,
    path,
    sizeBytes,
    maxBytes,
  }: {
    chart: string;
    path: string;
    sizeBytes: number;
    maxBytes: number;
  }) =>
    `the chart ${chart} names ${path} with ${(sizeBytes / 1e6).toFixed(1)} MB, but the limit is ${maxBytes / 1e6} MB`,
  fix: 'Compress the directory with helm package, or serve the chart from a repository.',
  example: { chart: 'shop', path: '/home/ops/infra/charts/shop', sizeBytes: 2_400_000, maxBytes: 1_000_000 },
});

export const chartValuesInvalid = declareError('CHART_VALUES', {
  explanation: 'A values file of a chart is not a YAML mapping. fleet does not render templates in it.',
  message: ({ chart, syntaxError }: { chart: string; syntaxError: string | undefined }) =>
    `the values of the chart ${chart} are ${syntaxError === undefined ? 'not a dict' : `not YAML: ${syntaxError}`}`,
  fix: 'Write them as in a values.yaml of Helm, without templates.',
  example: { chart: 'shop', syntaxError: undefined },
});

interface UnreadableFile {
  readonly chart: string;
  readonly path: string;
  /** What the path is. A file is unreadable only because of its size. */
  readonly kind: 'directory' | 'file' | 'missing';
  readonly searched: readonly string[];
}

export const chartFileUnreadable = fileUnreadable.variant({
  message: ({ chart, path, kind, searched }: UnreadableFile) => {
    const reasons = {
      directory: 'is a directory',
      file: 'is larger than 1 MiB',
      missing: `does not exist; searched ${searched.join(', ')}`,
    };
    return `the chart ${chart} names ${path}, which ${reasons[kind]}`;
  },
  fix: 'Give a full path, or one relative to the inventory.',
  example: {
    chart: 'shop',
    path: 'shop-values.yaml',
    kind: 'missing',
    searched: ['/home/ops/infra/shop-values.yaml'],
  },
});

export const chartNotInAirgapDir = declareError('AIRGAP_CHART', {
  explanation: 'With airgap_dir, nodes download no charts, so each one must be in that directory.',
  message: ({ chart, version }: { chart: string; version: string | undefined }) =>
    `airgap_dir has no archive of the chart ${chart}${version === undefined ? '' : ` ${version}`}`,
  fix: 'Fetch what the inventory needs, on a machine with internet: fleet airgap pull -i INVENTORY; or put the archive into the directory charts/.',
  example: { chart: 'shop', version: '1.4.0' },
});

export const chartNotManaged = declareError('CHART_TAKEN', {
  explanation: 'A chart of the inventory has the name of a HelmChart that k3s or somebody else manages.',
  message: ({ chart }: { chart: string }) =>
    `the cluster has a HelmChart ${chart} that fleet has not written`,
  fix: ({ chart }) =>
    `Give your chart another name; or hand it over to fleet, which then upgrades it to the settings of the inventory. For that, run on a server: sudo k3s kubectl annotate helmchart ${chart} -n kube-system fleet.k3s/chart=adopted`,
  example: { chart: 'shop' },
});

export const chartPackagedWithK3s = chartNotManaged.variant({
  message: ({ chart }: { chart: string }) => `the cluster has a chart ${chart}, which k3s itself installs`,
  fix: ({ chart }) =>
    `Give your chart another name, or disable the packaged chart: disable: [${chart}]. To set its values, see docs/services.md.`,
  example: { chart: 'traefik' },
});

export const chartMoved = declareError('CHART_MOVED', {
  explanation:
    'The namespace of an installed chart has changed. k3s would install a second release and forget the first.',
  message: ({ chart, current, desired }: { chart: string; current: string; desired: string }) =>
    `the chart ${chart} is installed in the namespace ${current}, but the inventory specifies ${desired}: Helm cannot move it`,
  fix: ({ chart, current }) =>
    `Write namespace: ${current}; or uninstall it first, with its data: {name: ${chart}, state: absent}.`,
  example: { chart: 'shop', current: 'default', desired: 'shop' },
});

export const chartSecretsExposed = declareError('CHART_SECRETS', {
  explanation:
    'The values of a chart contain secrets, and this k3s version cannot read values from a Secret.',
  message: ({ charts }: { charts: readonly string[] }) =>
    `the values of ${charts.join(', ')} contain secrets, which this k3s version would expose to anyone who can read HelmCharts`,
  fix: `${upgradeFor('chartValuesSecrets')} Or configure the chart to use an existing Secret.`,
  example: { charts: ['shop'] },
});

interface KeptChart {
  readonly name: string;
  /** Its volumes and CRDs; `undefined` for a chart that stays because it configures another one. */
  readonly holdings: readonly Holding[] | undefined;
}

export const chartsKept = declareError('CHART_KEPT', {
  explanation:
    'A chart was removed from the inventory, but stays installed because it has volumes, CRDs, or objects whose controller may delete data.',
  message: ({ charts }: { charts: readonly KeptChart[] }) => {
    const descriptions = charts.map(
      ({ name, holdings }) =>
        `${name} (${holdings === undefined ? 'belongs to it' : holdingsText(holdings)})`,
    );
    return `${descriptions.join(', ')} left the inventory, but stays, because its data would be deleted with it`;
  },
  fix: ({ charts }) =>
    `To uninstall it with its data, write it as absent: ${charts.map(({ name }) => `- {name: ${name}, state: absent}`).join(' ')}`,
  example: { charts: [{ name: 'db', holdings: [{ kind: 'claim', name: 'data-db-0' }] }] },
});

export const helmControllerDisabled = declareError('CHARTS_OFF', {
  explanation: 'fleet installs charts through the Helm controller of k3s, which is disabled.',
  message:
    'the inventory has charts, but disable-helm-controller turns off the controller that installs them',
  fix: 'Remove disable-helm-controller from the settings of k3s, or the charts from the inventory.',
});
