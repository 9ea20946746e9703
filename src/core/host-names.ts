import { groupBy } from './grouping.ts';
import { count, nameList, oneLine } from './wording.ts';
import { listed } from './words.ts';

/** Longer lists are shortened to ranges or a count. */
const MAX_NAMES = 4;

/** Hosts in a sentence: `server-1`, `agent-1 and agent-2`, `12 agents (agent-[1:12])`. */
export function hostsInWords(hosts: readonly string[], noun = 'host'): string {
  const names = hosts.map(oneLine);
  if (names.length <= MAX_NAMES) return listed(names);
  const ranges = hostRanges(names);
  const shown = ranges.length <= MAX_NAMES ? ranges.join(', ') : nameList(names, MAX_NAMES);
  return `${count(names.length, noun)} (${shown})`;
}

/** Every host, the numbered ones as `--limit` takes them: `agent-[1:12], web`. */
export function allHosts(hosts: readonly string[]): string {
  const names = hosts.map(oneLine);
  return names.length <= MAX_NAMES ? listed(names) : hostRanges(names).join(', ');
}

/** Joins three and more names with consecutive numbers as Ansible does: `web[01:12]`. */
export function hostRanges(names: readonly string[]): readonly string[] {
  const numbered = names.map((name) => {
    const [, before = '', digits = '', after = ''] = /^(.*?)(\d{1,9})(\D*)$/.exec(name) ?? [];
    const width = digits.startsWith('0') ? digits.length : 0;
    return {
      name,
      digits,
      number: Number(digits),
      family: digits === '' ? name : [before, after, width].join('\0'),
    };
  });
  // `web09` and `web10` have the same width, but only the first shows the zero padding.
  const padded = new Map(
    numbered.flatMap((one) => (one.digits.startsWith('0') ? [[shapeOf(one), one.family]] : [])),
  );
  return groupBy(numbered, (one) => padded.get(shapeOf(one)) ?? one.family).flatMap((family) => {
    const runs: (typeof numbered)[] = [];
    for (const one of [...family].sort((a, b) => a.number - b.number)) {
      const last = runs.at(-1);
      if (last?.at(-1)?.number === one.number - 1 && one.digits !== '') last.push(one);
      else runs.push([one]);
    }
    return runs.flatMap((run) => {
      const [first, last] = [run[0], run.at(-1)];
      if (run.length < 3 || first === undefined || last === undefined) return run.map(({ name }) => name);
      const [before = '', after = ''] = first.family.split('\0');
      return [`${before}[${first.digits}:${last.digits}]${after}`];
    });
  });
}

function shapeOf({ name, digits }: { readonly name: string; readonly digits: string }): string {
  return digits === '' ? name : `${name.replace(/\d+(?=\D*$)/, '')}\0${digits.length}`;
}
