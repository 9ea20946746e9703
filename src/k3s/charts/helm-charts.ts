import { argumentsOf, choice } from '../../ansible/steps/arguments.ts';
import { secretsIn } from '../../core/secrets/secret.ts';
import { ask, askControl } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import {
  change,
  type HostView,
  type Plan,
  refuse,
  refuseWith,
  unchanged,
  unchangedBut,
} from '../../engine/step.ts';
import type { AirgapFile } from '../facts/airgap-folder.ts';
import { isAlreadyProvided, playbookServices } from '../facts/techno-tim-services.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { isOfTechnoTim } from '../inventory/techno-tim/values.ts';
import { firstServerOf } from '../node/cluster-nodes.ts';
import { importsInCluster } from '../node/import-watch.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { askAirgapFolder } from '../node-view/queries.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { type ChartFiles, chartFiles } from './chart-files.ts';
import { chartTakenRefusal, secretsRefused } from './chart-refusals.ts';
import { planRemovals } from './chart-removal.ts';
import { ChartWork } from './chart-work.ts';
import { type DesiredChart, desiredChart } from './desired-chart.ts';
import { chartsKept, helmControllerDisabled } from './error-codes.ts';
import { type HelmChart, noCharts } from './facts/helm-charts.ts';
import { type InstalledCharts, installedCharts } from './facts/installed-charts.ts';
import { askNetwork, type ObservedNetwork, whyNotBootstrap } from './missing-bootstrap.ts';
import { needsPrivilegedNamespace } from './pod-security.ts';

const args = argumentsOf([], {
  state: choice(
    ['present', 'checked'],
    'With `checked` nothing is changed: the step fails if a chart or a file that it needs is missing or wrong, or if the network plugin cannot be installed. Default present.',
  ),
});

interface Observed extends ObservedNetwork {
  readonly installed: InstalledCharts;
  readonly files: ChartFiles;
  readonly folder: readonly AirgapFile[];
  /** Charts for services that techno-tim's playbook has already installed. They are skipped. */
  readonly served: readonly string[];
}

/** Runs on one server of the cluster: `run_once`. k3s' Helm controller does the work. @see https://docs.k3s.io/add-ons/helm */
export const k3sHelmChartsStep = k3sStep<typeof args, Partial<Observed>>({
  name: 'k3s_helm_charts',
  nodeEffect: 'live',
  k3s: { rollout: { mayRestoreWorkloads: true }, applies: 'charts', isDocumented: true },
  summary:
    'The Helm charts of the variable charts are installed, in order. Charts removed from the variable are uninstalled, except for those with data and those that another tool manages now. An upgrade deletes no object with data. After a failed upgrade, nothing is uninstalled.',
  does: ({ state }) => hostless(state === 'checked' ? 'check the Helm charts' : 'update the Helm charts'),
  args,
  examples: [
    '- k3s_helm_charts:\n  run_once: true\n',
    '- k3s_helm_charts: {state: checked}\n  run_once: true\n',
  ],
  alters: ['installed'],
  look(args, host) {
    const server = firstServerOf(k3sNode(host));
    const { charts } = server.settings;
    const present = charts.filter(({ state }) => state === 'present');
    const local = {
      files: askControl(chartFiles(charts, host)),
      folder: askAirgapFolder(server),
      ...(isOfTechnoTim(host.vars) ? { served: ask(playbookServices) } : {}),
    };
    if (args.state === 'checked') return { ...local, ...askNetwork(server) };
    const usesSecrets = present.some(hasSecrets);
    return {
      ...local,
      installed: ask(
        installedCharts(
          present.map(({ name }) => name),
          usesSecrets,
          present.some(needsPrivilegedNamespace),
        ),
      ),
    };
  },
  plan(
    { installed, files = new Map(), folder = [], served = [], ...network },
    args,
    host,
  ): Plan<Partial<Observed>> {
    const server = firstServerOf(k3sNode(host));
    const charts = server.settings.charts.filter(({ name }) => !isAlreadyProvided(name, served));
    const present = charts.filter(({ state }) => state === 'present');
    const airgap = server.settings.airgapDir === undefined ? undefined : folder;
    const desired = present.map((chart) => desiredChart(chart, { files, airgap }, host));
    const off = present.length > 0 && k3sSetting(server, 'disable-helm-controller') === 'true';
    if (off) return refuseWith(helmControllerDisabled());
    const refusal = args.state === 'checked' ? whyNotBootstrap(server, network) : undefined;
    if (refusal !== undefined) return refusal;
    if (args.state === 'checked' || installed === undefined)
      return unchanged(
        present.length === 0 ? 'the inventory has no charts' : 'all files for the charts are present',
      );
    return planned(desired, charts, installed, host);
  },
});

function planned(
  desired: readonly DesiredChart[],
  charts: readonly Chart[],
  installed: InstalledCharts,
  host: HostView,
): Plan<Partial<Observed>> {
  const { found, holdings, takeovers } = installed;
  const isPlan = host.vars.get('ansible_check_mode') === true;
  if ('unavailable' in found && !isPlan) {
    return charts.length === 0
      ? unchanged(`the API does not answer: ${found.unavailable}`)
      : refuse(`cannot list the charts of the cluster: ${found.unavailable}`, 'See fleet status.');
  }
  const there = 'unavailable' in found ? noCharts : found;
  if (!installed.takesSecrets && desired.some(({ secretValues }) => secretValues !== undefined))
    return secretsRefused(desired);
  const work = new ChartWork(there, importsInCluster(k3sNode(host)), installed.withSecurityLevel);
  const names = new Set(desired.map(({ chart }) => chart.name));
  const absent = new Set(charts.flatMap(({ state, name }) => (state === 'absent' ? [name] : [])));
  const others = there.charts.filter(
    ({ name, namespace }) => namespace === 'kube-system' && !names.has(name),
  );
  const foreign = others.find(({ name, owner }) => owner !== 'fleet' && absent.has(name));
  if (foreign !== undefined) return chartTakenRefusal(foreign);
  const left: HelmChart[] = [];
  for (const chart of others.filter(({ owner }) => owner === 'fleet')) {
    const takeover = absent.has(chart.name) ? undefined : takeovers?.get(chart.name);
    if (takeover === undefined) left.push(chart);
    else work.release(chart, takeover);
  }
  const { removed, kept } = planRemovals(left, absent, holdings);
  for (const chart of removed) work.remove(chart, holdings.get(chart.name) ?? []);
  for (const one of desired) {
    const refused = work.add(one);
    if (refused !== undefined) return refused;
  }
  const warning =
    kept.length === 0
      ? undefined
      : chartsKept({ charts: kept.map(({ name }) => ({ name, holdings: holdings.get(name) })) });
  const [first, ...rest] = work.actions;
  if (first === undefined) {
    const because = desired.length === 0 ? 'the inventory has no charts' : 'all charts are installed';
    return warning === undefined ? unchanged(because) : unchangedBut(because, warning);
  }
  return change(work.reasons.join('; '), [first, ...rest], {
    does: work.isOnlyWaiting ? ['wait for the Helm charts'] : work.phrases,
    diff: work.diffs,
    shortDiff: work.shortDiffs,
    dangers: work.dangers,
    touches: ['kubernetes:*'],
    ...(warning === undefined ? {} : { warning }),
    ...(work.isOnlyWaiting ? { changesNothing: true as const } : {}),
    after: {
      installed: {
        ...installed,
        found: { ...there, charts: work.after, secrets: work.secrets },
        withSecurityLevel: [...work.withSecurityLevel],
      },
    },
  });
}

function hasSecrets({ values, valuesFiles, source }: Chart): boolean {
  // Values files have not been read yet, and may contain secrets.
  return valuesFiles.length > 0 || secretsIn([values, source]).length > 0;
}
