/**
 * The order of effects across hosts. An effect appends `begin HOST LABEL` and `end HOST LABEL` to one log that all hosts share. In
 * Ansible's log the callback adds `task THROTTLE` before each task.
 */

/** The name of the log in `out`. */
export const effectLog = 'effects';

export const effectFiles: Readonly<Record<string, string>> = {
  [`out/${effectLog}`]: '',
  'effect.sh': `log=\${0%/*}/out/${effectLog} lag=$1
shift
echo "begin $*" >> "$log"
[ "$lag" = 0 ] || sleep "$lag"
echo "end $*" >> "$log"
`,
};

/** The value of the variable `effect`, a command that takes a label. `lag` is in seconds. */
export const effectCommand = 'sh {{ playbook_dir }}/effect.sh {{ lag }} {{ inventory_hostname }}';

interface TaskRun {
  /** 0: no limit. */
  readonly throttle: number;
  readonly lines: string[];
}

/** The first place where a log departs from Ansible's. Within one task the order of the hosts is free, except under `throttle`. */
export function orderDifference(log: string, ansibleLog: string): string | undefined {
  const left = linesOf(log);
  for (const { throttle, lines } of taskRunsOf(ansibleLog)) {
    const actual = left.splice(0, lines.length);
    const missing = [...lines];
    for (const line of actual) {
      const at = missing.indexOf(line);
      if (at < 0) return `"${line}" comes before "${missing[0]}"`;
      missing.splice(at, 1);
    }
    if (missing.length > 0) return `"${missing[0]}" is missing`;
    const early = actual.findIndex((line, at) => line !== lines[at]);
    if (throttle === 1 && early >= 0)
      return `"${actual[early]}" comes before "${lines[early]}" in spite of throttle: 1`;
    if (throttle > 1 && mostAtOnce(actual) > throttle) return `"${lines[0]}" exceeds throttle: ${throttle}`;
  }
  return left.length === 0 ? undefined : `"${left[0]}" is extra`;
}

/** The labels of each host's effects, in order. */
export function effectsByHost(log: string): Readonly<Record<string, readonly string[]>> {
  const effects: Record<string, string[]> = {};
  for (const [kind, host = '', ...label] of linesOf(log).map((line) => line.split(' ')))
    if (kind === 'begin') effects[host] = [...(effects[host] ?? []), label.join(' ')];
  return effects;
}

function taskRunsOf(log: string): readonly TaskRun[] {
  const runs: TaskRun[] = [];
  for (const line of linesOf(log)) {
    if (line.startsWith('task ')) runs.push({ throttle: Number(line.slice('task '.length)), lines: [] });
    else runs.at(-1)?.lines.push(line);
  }
  return runs;
}

function mostAtOnce(lines: readonly string[]): number {
  let [running, most] = [0, 0];
  for (const line of lines) {
    running += line.startsWith('begin ') ? 1 : -1;
    most = Math.max(most, running);
  }
  return most;
}

function linesOf(log: string): string[] {
  return log.split('\n').filter((line) => line !== '');
}
