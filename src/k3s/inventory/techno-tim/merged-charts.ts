import type { Host } from '../../../engine/fleet.ts';
import type { Chart } from '../charts/chart.ts';
import { readCharts } from '../charts/read-charts.ts';
import { chartsOfTechnoTim } from './charts.ts';

/**
 * The charts of a host. If an inventory of techno-tim's playbook also sets `charts`, the charts that the playbook would install come
 * first, except for those that the list replaces.
 */
export function chartsOf(host: Host): readonly Chart[] {
  const { vars } = host;
  const written = vars.names().includes('charts') ? (vars.get('charts') ?? []) : undefined;
  if (!Array.isArray(written)) return readCharts(host);
  const listedNames = new Set(
    written.map((entry: unknown) => (entry as { name?: unknown } | null)?.name ?? entry),
  );
  const others = chartsOfTechnoTim(vars).filter(({ name }) => !listedNames.has(name));
  if (others.length === 0) return readCharts(host);
  const charts = [...others, ...(written as readonly unknown[])];
  return readCharts({
    name: host.name,
    groups: host.groups,
    vars: vars.with({ charts }, vars.where('charts')),
  });
}
