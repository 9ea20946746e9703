import type { Host } from '../../../engine/fleet.ts';
import { asData } from '../../../engine/tasks/as-data.ts';
import type { Chart } from '../charts/chart.ts';
import { type ReadCharts, readCharts } from '../charts/read-charts.ts';
import { chartsOfTechnoTim } from './charts.ts';

/**
 * The charts of a host. If an inventory of techno-tim's playbook also sets `charts`, the charts that the playbook would install come
 * first, except for those that the list replaces.
 */
export function mergedCharts(host: Host): ReadCharts {
  const { vars } = host;
  const written = vars.names().includes('charts') ? (vars.get('charts') ?? []) : undefined;
  if (!Array.isArray(written)) return readCharts(host);
  const listedNames = new Set(
    written.map((entry: unknown) => (entry as { name?: unknown } | null)?.name ?? entry),
  );
  const others = chartsOfTechnoTim(vars).filter(({ name }) => !listedNames.has(name));
  if (others.length === 0) return readCharts(host);
  const charts = [...others, ...(written as readonly unknown[])];
  // The values are rendered already.
  const merged = { name: host.name, groups: host.groups, vars: vars.with(asData({ charts })) };
  return readCharts(merged, host, others.length);
}

/** @throws FleetError for the first invalid setting */
export function chartsOf(host: Host): readonly Chart[] {
  const { charts, errors } = mergedCharts(host);
  if (errors[0] !== undefined) throw errors[0];
  return charts;
}
