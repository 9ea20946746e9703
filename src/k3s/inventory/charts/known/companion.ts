import type { Chart } from '../chart.ts';

export type KubernetesObject = Readonly<Record<string, unknown>>;

/**
 * A chart together with objects whose kinds it defines. Helm cannot install both at once, so the objects are a second chart, installed
 * after the first.
 * @param suffix names the second chart: `metallb-addresses`
 */
export function withObjects(
  chart: Chart,
  suffix: string,
  objects: readonly KubernetesObject[],
): readonly Chart[] {
  if (objects.length === 0) return [chart];
  const companion: Chart = {
    ...chart,
    name: `${chart.name}-${suffix}`,
    source: { from: 'objects', objects },
    defaults: {},
    values: {},
    valuesFiles: [],
    access: {},
  };
  // Wait for the first chart: its webhooks validate the objects.
  return [{ ...chart, wait: true }, companion];
}
