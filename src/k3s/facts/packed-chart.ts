import { gunzipSync } from 'node:zlib';
import { placeholderProblem } from '../../core/placeholder-file.ts';
import { whyFailed } from '../../core/system-failure.ts';

/** Helm's own limit for an unpacked chart. */
export const maxChartBytes = 100 * 1024 * 1024;

/** Why Helm could not load a file as a chart, to follow its name: `contains no Chart.yaml`. */
export function packedChartProblem(bytes: Buffer): string | undefined {
  const invalid = (reason: string): string => `is not a valid .tgz archive: ${reason}`;
  const placeholder = placeholderProblem(bytes.subarray(0, 512));
  if (placeholder !== undefined) return invalid(placeholder);
  try {
    const tar = gunzipSync(bytes, { maxOutputLength: maxChartBytes });
    return tar.includes('/Chart.yaml\0') ? undefined : 'contains no Chart.yaml';
  } catch (error) {
    return invalid(error instanceof RangeError ? 'it unpacks to more than 100 MiB' : whyFailed(error));
  }
}
