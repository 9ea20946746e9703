import { type Refuse, refuse } from '../../engine/step.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import type { DesiredChart } from './desired-chart.ts';
import type { HelmChart } from './facts/helm-charts.ts';

export function chartTakenRefusal({ name, owner }: HelmChart): Refuse {
  return owner === 'k3s'
    ? refuse(
        `the cluster has a chart ${name}, which k3s itself installs`,
        `Give your chart another name, or disable the packaged chart: disable: [${name}]. To set its values, see docs/services.md.`,
        'CHART_TAKEN',
      )
    : refuse(
        `the cluster has a HelmChart ${name} that fleet has not written`,
        `Give your chart another name; or hand it over to fleet, which then upgrades it to the settings of the inventory: kubectl annotate helmchart ${name} -n kube-system fleet.k3s/chart=adopted`,
        'CHART_TAKEN',
      );
}

/** Helm cannot move a release, and k3s would install a second one and forget the first. */
export function chartMovedRefusal({ name, namespace }: Chart, { targetNamespace }: HelmChart): Refuse {
  return refuse(
    `the chart ${name} is installed in the namespace ${targetNamespace}, but the inventory specifies ${namespace}: Helm cannot move it`,
    `Write namespace: ${targetNamespace}; or uninstall it first, with its data: {name: ${name}, state: absent}.`,
    'CHART_MOVED',
  );
}

export function secretsRefused(desired: readonly DesiredChart[]): Refuse {
  const names = desired.flatMap(({ chart, secretValues }) =>
    secretValues === undefined ? [] : [chart.name],
  );
  return refuse(
    `the values of ${names.join(', ')} contain secrets, which this k3s version would expose to anyone who can read HelmCharts`,
    'Upgrade k3s: versions since April 2025 (v1.30.12, v1.31.8, v1.32.4 and later) read values from a Secret. Or configure the chart to use an existing Secret.',
    'CHART_SECRETS',
  );
}
