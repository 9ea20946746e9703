/** The status of each task on each host, from the JSON output of fleet and of Ansible. */
import type { StampedEvent } from '../src/engine/event.ts';
import { ansibleStatuses } from '../test/ansible/oracle/outcome.ts';

/** By `HOST: TASK`, one status per run of the task or loop item. */
export type TaskStatuses = ReadonlyMap<string, readonly string[]>;

interface TaskRun {
  readonly host: string;
  readonly task: string;
  readonly status: string;
}

interface AnsibleResult {
  readonly action?: string;
  readonly changed?: boolean;
  readonly failed?: boolean;
  readonly skipped?: boolean;
  readonly unreachable?: boolean;
  readonly results?: readonly unknown[];
}

interface AnsibleOutput {
  readonly plays: readonly {
    readonly tasks: readonly {
      readonly task: { readonly name: string };
      readonly hosts: Readonly<Record<string, AnsibleResult>>;
    }[];
  }[];
}

/** Includes and `meta` are left out on both sides: fleet reports no status for them. */
const directive = /(?:^|\.)(?:include_\w+|meta)$/;

/** Reads the output of `fleet play --output json`. */
export function statusesFromFleet(stdout: string): TaskStatuses {
  const events = stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as StampedEvent);
  return grouped(
    events.flatMap((event) => {
      if (event.kind !== 'task-finished' || directive.test(event.step)) return [];
      const task = event.task === 'Gather facts' ? 'Gathering Facts' : event.task;
      return [{ host: event.host, task, status: ansibleStatuses[event.status] }];
    }),
  );
}

/** Reads the output of the callback `ansible.posix.json`. `pause` prints before it. */
export function statusesFromAnsible(stdout: string): TaskStatuses {
  const { plays } = JSON.parse(stdout.slice(stdout.search(/^\{/m))) as AnsibleOutput;
  return grouped(
    plays
      .flatMap(({ tasks }) => tasks)
      .flatMap(({ task, hosts }) =>
        Object.entries(hosts)
          .filter(([, result]) => !directive.test(result.action ?? ''))
          .flatMap(([host, result]) =>
            itemsOf(result).map((item) => ({ host, task: task.name, status: statusOf(item) })),
          ),
      ),
  );
}

/** The results of a loop, or else the result itself. Some modules have `results` of their own, which are text. */
function itemsOf(result: AnsibleResult): readonly AnsibleResult[] {
  const items = (result.results ?? []).filter((item): item is AnsibleResult => typeof item === 'object');
  return items.length > 0 ? items : [result];
}

function statusOf(result: AnsibleResult): string {
  if (result.failed === true || result.unreachable === true) return 'failed';
  if (result.skipped === true) return 'skipped';
  return result.changed === true ? 'changed' : 'ok';
}

/** Skips in a row count as one, because fleet reports a loop whose condition is false once. */
function grouped(runs: readonly TaskRun[]): TaskStatuses {
  const statuses = new Map<string, readonly string[]>();
  for (const { host, task, status } of runs) {
    const key = `${host}: ${task}`;
    const earlier = statuses.get(key) ?? [];
    if (status !== 'skipped' || earlier.at(-1) !== 'skipped') statuses.set(key, [...earlier, status]);
  }
  return statuses;
}

/** One line for each task and host whose statuses differ. */
export function statusDifferences(fleet: TaskStatuses, ansible: TaskStatuses): readonly string[] {
  return [...new Set([...ansible.keys(), ...fleet.keys()])].flatMap((key) => {
    const [ours, theirs] = [fleet, ansible].map((statuses) => statuses.get(key)?.join(', ') ?? 'not run');
    return ours === theirs ? [] : [`${key}: ${ours} with fleet, ${theirs} with Ansible`];
  });
}
