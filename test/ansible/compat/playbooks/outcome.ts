/** The outcome of a playbook, in a form that both tools have. */
export interface Outcome {
  /** The playbook is invalid, so nothing was run. */
  readonly refused: boolean;
  /** Hosts with a failed task that was not rescued. */
  readonly failed: readonly string[];
  readonly unreachable: readonly string[];
  /** The number of rescued failures by host. */
  readonly rescued: Readonly<Record<string, number>>;
  /** The tasks by host, in order: `task [item]: status = message of debug`. */
  readonly tasks: Readonly<Record<string, readonly string[]>>;
  /** The files in `out`. */
  readonly files: Readonly<Record<string, string>>;
}

/** The end of a task, or of one item of its loop. */
export interface Ended {
  readonly host: string;
  readonly task: string;
  readonly item?: string | undefined;
  readonly status: string;
  /** The message of `debug`. */
  readonly message?: string | undefined;
}

/**
 * The ends of tasks by host, changes last: fleet reports a change when it is done, which can be after later tasks that change
 * nothing. If all items of a loop were skipped, the whole loop counts as skipped, as fleet reports it. For an unreachable host
 * the task does not matter.
 */
export function tasksByHost(ended: readonly Ended[]): Outcome['tasks'] {
  const hosts = new Map<string, Ended[]>();
  for (const one of ended) hosts.set(one.host, [...(hosts.get(one.host) ?? []), one]);
  return Object.fromEntries(
    [...hosts].sort().flatMap(([host, its]) => {
      const all = joined(its.at(-1)?.status === 'unreachable' ? its.slice(0, -1) : its);
      const isChange = ({ status }: Ended): boolean => status === 'changed';
      const told = [...all.filter((one) => !isChange(one)), ...all.filter(isChange)].map(asText);
      return told.length === 0 ? [] : [[host, told]];
    }),
  );
}

function joined(ended: readonly Ended[]): readonly Ended[] {
  const groups: Ended[][] = [];
  for (const one of ended) {
    const last = groups.at(-1);
    const isSameTask = one.item !== undefined && last?.[0]?.item !== undefined && last[0].task === one.task;
    // An include or a role can run one loop twice in a row.
    const beginsAgain = last !== undefined && last[0]?.item === one.item && last.at(-1)?.item !== one.item;
    if (isSameTask && !beginsAgain) last.push(one);
    else groups.push([one]);
  }
  return groups.flatMap((group) => {
    const [first] = group;
    if (first?.item === undefined || group.some(({ status }) => status !== 'skipped')) return group;
    return [{ host: first.host, task: first.task, status: 'skipped' }];
  });
}

function asText({ task, item, status, message: said }: Ended): string {
  // The tools have different error messages.
  const message = status === 'failed' || status === 'ignored' ? undefined : said;
  return `${task}${item === undefined ? '' : ` [${item}]`}: ${status}${message === undefined ? '' : ` = ${message}`}`;
}

/** A value in the same form for both tools: sorted keys, no spaces. */
export function shownValue(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(ordered(value));
}

function ordered(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(ordered);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, inner]) => [key, ordered(inner)]),
  );
}
