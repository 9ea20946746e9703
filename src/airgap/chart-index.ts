import { parse } from 'yaml';
import { asDict, isDict } from '../core/dict.ts';

/** One version of a chart in an index.yaml. */
export interface ChartEntry {
  readonly version?: unknown;
  readonly urls?: unknown;
  readonly digest?: unknown;
}

/** Part of an index, as byte offsets. */
interface Range {
  readonly from: number;
  readonly to: number;
}

const [newline, blank, dash, hash, brace] = [...Buffer.from('\n -#{')] as [
  number,
  number,
  number,
  number,
  number,
];

/**
 * The entries of a chart that may match a version, or the first five if none does; all if no version is given. Indexes have 20 MB and more, and reading them as YAML
 * takes a second and 70 MB of memory for each megabyte. So only these entries are read, found by their indentation, as `helm repo index`
 * and the usual servers write it. Other forms are read as a whole.
 * @throws Error if it is not a chart index
 * @see https://helm.sh/docs/topics/chart_repository/#the-index-file
 */
export function chartEntries(
  index: Buffer,
  name: string,
  version: string | undefined,
): readonly ChartEntry[] {
  const start = index
    .subarray(0, 1024)
    .toString('latin1')
    .search(/[^\s\xef\xbb\xbf]/);
  // Helm also accepts JSON.
  if (index[start] === brace) return ofChart(JSON.parse(index.subarray(start).toString('utf8')), name);
  const entries = childrenOf(index, 'entries', { from: 0, to: index.length });
  const chart = entries && childrenOf(index, name, entries);
  if (entries === undefined) return ofChart(read(index.toString('utf8')), name);
  if (chart === undefined) return [];
  const items = itemsOf(index, chart);
  const named =
    version === undefined
      ? items
      : items.filter(({ from, to }) => index.subarray(from, to).includes(version));
  return (named.length > 0 ? named : items.slice(0, 5)).flatMap(({ from, to }) => {
    const [entry] = read(index.subarray(from, to).toString('utf8')) as unknown[];
    return isDict(entry) ? [entry] : [];
  });
}

/** Aliases could exhaust the memory. All values stay strings, so that `version: 1.10` keeps its zero. */
function read(text: string): unknown {
  return parse(text, { maxAliasCount: 0, schema: 'failsafe', logLevel: 'error' });
}

function ofChart(index: unknown, name: string): readonly ChartEntry[] {
  // An HTTP error page may be valid YAML too.
  if (typeof index !== 'object' || index === null || !('entries' in index)) throw new Error('no entries');
  const entries = asDict(index.entries)[name];
  return Array.isArray(entries) ? entries.filter(isDict) : [];
}

/** The lines below a key, which has the indentation of the first line in the range. `undefined` if no such line ends with the key. */
function childrenOf(index: Buffer, key: string, range: Range): Range | undefined {
  const written = new RegExp(`^(["']?)${key.replaceAll('.', '\\.')}\\1:\\s*(#.*)?$`);
  let indentation: number | undefined;
  let from: number | undefined;
  for (const line of linesOf(index, range)) {
    indentation ??= line.indentation;
    if (line.indentation > indentation || index[line.from + line.indentation] === dash) continue;
    if (from !== undefined) return { from, to: line.from };
    // Long lines are never keys.
    const text = index.subarray(line.from + indentation, Math.min(line.to, line.from + 512)).toString('utf8');
    if (written.test(text.trimEnd())) from = line.to;
  }
  return from === undefined ? undefined : { from, to: range.to };
}

function itemsOf(index: Buffer, range: Range): readonly Range[] {
  const starts: number[] = [];
  let indentation: number | undefined;
  for (const line of linesOf(index, range)) {
    indentation ??= line.indentation;
    if (line.indentation === indentation && index[line.from + indentation] === dash) starts.push(line.from);
  }
  return starts.map((from, position) => ({ from, to: starts[position + 1] ?? range.to }));
}

/** All lines but empty ones, comments and document separators. */
function* linesOf(index: Buffer, { from, to }: Range): Generator<Range & { readonly indentation: number }> {
  for (let at = from; at < to; ) {
    const end = index.indexOf(newline, at);
    const next = end < 0 || end >= to ? to : end + 1;
    let first = at;
    while (first < next && index[first] === blank) first += 1;
    const sign = index[first] ?? newline;
    const isMark = first === at && index.subarray(at, at + 3).equals(documentMark);
    if (sign > blank && sign !== hash && !isMark) yield { from: at, to: next, indentation: first - at };
    at = next;
  }
}

const documentMark = Buffer.from('---');
