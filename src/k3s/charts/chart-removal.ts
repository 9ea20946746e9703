import type { Action, DelayWatch, Wait } from '../../engine/action.ts';
import { type DangerSubject, dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { deletion, mergePatch } from '../../kubernetes/api-write.ts';
import { waitOnApi } from '../node/wait-obstacles.ts';
import { deleteSecrets } from './chart-secrets.ts';
import { chartUninstallFailed } from './error-codes.ts';
import { chartAnnotation, chartsPath, type HelmChart, unmanagedAnnotation } from './facts/helm-charts.ts';
import { helmRun } from './facts/helm-run.ts';
import type { Takeover } from './facts/installed-charts.ts';
import { type Holding, holdingsText } from './holding.ts';

/** Charts that fleet installed and that have left the inventory. */
export interface ChartRemovals {
  /** In the order in which they are uninstalled. */
  readonly removed: readonly HelmChart[];
  /** Charts whose removal would delete data. */
  readonly kept: readonly HelmChart[];
}

/**
 * @param absent names of charts to uninstall together with their data
 * @param holdings volumes and CRDs, by chart
 */
export function planRemovals(
  left: readonly HelmChart[],
  absent: ReadonlySet<string>,
  holdings: ReadonlyMap<string, readonly Holding[]>,
): ChartRemovals {
  const holds = (chart: HelmChart): boolean => !absent.has(chart.name) && holdings.has(chart.name);
  const withData = left.filter(holds);
  // `metallb-addresses` configures `metallb`, so both are kept or removed together.
  const isKept = (chart: HelmChart): boolean =>
    !absent.has(chart.name) &&
    (holds(chart) || withData.some(({ name }) => chart.name.startsWith(`${name}-`)));
  return {
    removed: left
      .filter((chart) => !isKept(chart))
      // Newest first: later charts may depend on earlier ones.
      .toSorted((one, other) => (one.createdAt < other.createdAt ? 1 : -1)),
    kept: left.filter(isKept),
  };
}

/** Known charts whose custom resources are only settings. Those of any other chart may stand for databases or volumes. */
const withoutData: readonly string[] = ['metallb', 'cert-manager'];

export function removalActions(
  chart: HelmChart,
  holdings: readonly Holding[],
  delay: DelayWatch,
): readonly Action[] {
  const { name } = chart;
  const data = holdings.filter(({ kind }) => kind !== 'crds' || !withoutData.includes(name));
  return [
    {
      kind: 'request',
      what: `uninstall the chart ${name}`,
      ...(data.length === 0
        ? {}
        : { deletesData: [`the data of the chart ${name} (${holdingsText(data)})`] }),
      danger: 'none',
      writes: [deletion(chartsPath({ name }))],
    },
    goneWait(chart, delay),
    {
      kind: 'request',
      what: `delete the Secrets of ${name}`,
      danger: 'none',
      writes: [deleteSecrets(name)],
    },
  ];
}

/** The HelmChart stays, because k3s would uninstall the release with it. k3s must not upgrade a release that another tool manages. */
export function releaseAction({ name }: HelmChart, { of }: Takeover): Action {
  const annotations = {
    [chartAnnotation]: null,
    ...(of === 'release' ? { [unmanagedAnnotation]: 'true' } : {}),
  };
  return {
    kind: 'request',
    what: `stop managing the chart ${name}`,
    writes: [mergePatch(chartsPath({ name }), { metadata: { annotations } })],
  };
}

export function goneWait({ name, targetNamespace }: HelmChart, delay: DelayWatch): Wait {
  return waitOnApi({
    what: `Helm to uninstall ${name}`,
    fact: helmRun(name, targetNamespace),
    holds: (run) =>
      'unavailable' in run
        ? run.unavailable
        : !run.isThere || (run.error === '' ? 'Helm is running' : run.error),
    deadlineMs: 600_000,
    delay,
    fault: (reason) => chartUninstallFailed({ chart: name, reason }),
  });
}

/** Each claim has a line of its own. */
export function removalDangers(
  { name, targetNamespace }: HelmChart,
  holdings: readonly Holding[],
): readonly KnownDanger[] {
  const others = holdings.filter(({ kind }) => kind !== 'claim');
  const data = others.length === 0 ? '' : `, also ${holdingsText(others)}`;
  const removal = (subject: DangerSubject, what: string): KnownDanger => ({
    kind: 'removes',
    subject,
    what,
    cluster: true,
  });
  return [
    removal(
      dangerSubject('chart', name, ...others.map(({ kind }) => kind)),
      `uninstall the chart ${name} with all its objects${data}`,
    ),
    ...holdings.flatMap((one) =>
      one.kind === 'claim'
        ? removal(
            dangerSubject('claim', targetNamespace, one.name),
            `delete the data of the claim ${targetNamespace}/${one.name}${one.size ? ` (${one.size})` : ''}`,
          )
        : [],
    ),
  ];
}
