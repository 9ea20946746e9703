import { type Refuse, refuseWith } from '../../engine/step.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import type { DesiredChart } from './desired-chart.ts';
import { chartMoved, chartNotManaged, chartPackagedWithK3s, chartSecretsExposed } from './error-codes.ts';
import type { HelmChart } from './facts/helm-charts.ts';

export function chartTakenRefusal({ name, owner }: HelmChart): Refuse {
  return refuseWith(
    owner === 'k3s' ? chartPackagedWithK3s({ chart: name }) : chartNotManaged({ chart: name }),
  );
}

/** Helm cannot move a release, and k3s would install a second one and forget the first. */
export function chartMovedRefusal({ name, namespace }: Chart, { targetNamespace }: HelmChart): Refuse {
  return refuseWith(chartMoved({ chart: name, current: targetNamespace, desired: namespace }));
}

export function secretsRefused(desired: readonly DesiredChart[]): Refuse {
  const names = desired.flatMap(({ chart, secretValues }) =>
    secretValues === undefined ? [] : [chart.name],
  );
  return refuseWith(chartSecretsExposed({ charts: names }));
}
