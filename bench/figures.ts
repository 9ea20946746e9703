/** Formats the figures. */

/** The median; for an even count, the mean of the middle two. */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length / 2;
  const high = sorted[Math.floor(middle)] ?? Number.NaN;
  return Number.isInteger(middle) ? (high + (sorted[middle - 1] ?? Number.NaN)) / 2 : high;
}

/** `1.23 s (1.20–1.31)`: the median, with the smallest and the largest value. */
export function seconds(milliseconds: readonly number[]): string {
  const text = digits(median(milliseconds) / 1000);
  if (milliseconds.length < 2) return `${text} s`;
  return `${text} s (${digits(Math.min(...milliseconds) / 1000)}–${digits(Math.max(...milliseconds) / 1000)})`;
}

/** `61.0 (58.2–70.1)`: the median, with the smallest and the largest value. */
export function spread(values: readonly number[]): string {
  return `${digits(median(values))} (${digits(Math.min(...values))}–${digits(Math.max(...values))})`;
}

/** Three significant digits. */
export function digits(value: number): string {
  if (!Number.isFinite(value)) return '–';
  if (Math.abs(value) >= 100) return value.toFixed(0);
  return value.toFixed(Math.abs(value) >= 10 ? 1 : 2);
}

export function megabytes(bytes: number | undefined): string {
  return bytes === undefined ? '–' : `${Math.round(bytes / 1e6)} MB`;
}

/** `43×`. */
export function times(value: number): string {
  return `${digits(value)}×`;
}

/** A Markdown table. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |\n`;
  return line(head) + line(head.map(() => '---')) + rows.map(line).join('');
}

/** A table of times, each with its ratio to the first. */
export function comparedTimes(
  runs: readonly { readonly name: string; readonly timesMs: readonly number[] }[],
): string {
  const firstMs = median(runs[0]?.timesMs ?? []);
  const rows = runs.map(({ name, timesMs }) => [name, seconds(timesMs), times(median(timesMs) / firstMs)]);
  return table(['', 'time', 'ratio'], rows);
}
