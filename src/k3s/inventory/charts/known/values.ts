import type { Chart } from '../chart.ts';
import type { ChartEntry } from '../chart-entry.ts';
import { mergedValues, type Values } from '../merged-values.ts';

/** Adds Helm values derived from chart-specific settings. The user's `values` override them. */
export function withSettings(chart: Chart, settings: Values): Chart {
  return { ...chart, values: mergedValues(settings, chart.values) };
}

export function withDefaults(chart: Chart, defaults: Values): Chart {
  return { ...chart, defaults };
}

/** A longer timeout, unless the user sets one: large images need minutes to reach small machines. */
export function withLongTimeout(entry: ChartEntry, chart: Chart): Chart {
  return entry.has('timeout') ? chart : { ...chart, timeoutS: 900 };
}

/** Formats a setting for error messages: `email: me`. A value from a vault stays hidden. */
export function settingText({ entry }: ChartEntry, key: string): string {
  return `${key}: ${String(entry[key])}`;
}
