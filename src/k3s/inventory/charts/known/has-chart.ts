import type { Chart } from '../chart.ts';

/** Whether the list has a chart of this name, under whatever release name and from wherever it comes. */
export function hasChart(
  charts: readonly Chart[],
  chart: string,
  desired: Chart['state'] = 'present',
): boolean {
  return charts.some(({ name, source, state }) => {
    const own = source.from === 'repository' ? source.chart : name;
    return state === desired && own === chart;
  });
}
