import { isDict } from '../../../../core/dict.ts';
import type { Chart } from '../chart.ts';
import type { ChartEntry } from '../chart-entry.ts';
import { mergedValues, type Values } from '../merged-values.ts';

/** The chart with what its own settings in the inventory say, in the words of its values. */
export function withSettings(own: Chart, settings: Values): Chart {
  return { ...own, values: mergedValues(settings, own.values) };
}

/** The chart with values for what the user left open. */
export function withDefaults(own: Chart, defaults: Values): Chart {
  return { ...own, defaults };
}

/** A longer timeout, unless the user sets one: large images need minutes to reach small machines. */
export function withPatience(entry: ChartEntry, own: Chart): Chart {
  return entry.has('timeout') ? own : { ...own, timeoutS: 900 };
}

/** The dict below a key; an empty one if something else is there. */
export function dictAt(values: Values, key: string): Values {
  const value = values[key];
  return isDict(value) ? value : {};
}

/** What a setting of the entry is, for errors: `email: me`. A value from a vault stays hidden. */
export function said({ entry }: ChartEntry, key: string): string {
  return `${key}: ${String(entry[key])}`;
}
