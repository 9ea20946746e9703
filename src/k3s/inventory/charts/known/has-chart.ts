import type { Chart } from '../chart.ts';

/** Matches the chart name, regardless of the Helm release name and the source. */
export function hasChart(
  charts: readonly Chart[],
  chart: string,
  desired: Chart['state'] = 'present',
): boolean {
  return charts.some(({ name, source, state }) => {
    const chartName = source.from === 'repository' ? source.chart : name;
    return state === desired && chartName === chart;
  });
}
