import { spawn } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ansibleDirectory, installAnsible } from '../../oracle/install-ansible.ts';
import { LineProcess } from '../../oracle/line-process.ts';
import type { AnsibleVersion } from '../../oracle/outcome.ts';
import { outOf, writeCase } from './case-folder.ts';
import { type Ended, type Outcome, shownValue, tasksByHost } from './outcome.ts';
import { type PlaybookCase, pathOf } from './playbook-case.ts';

interface TaskTold {
  readonly kind: 'task';
  readonly host: string;
  readonly task: string;
  readonly action: string;
  readonly status: string;
  readonly item: string | number | null;
  readonly loop: boolean;
  readonly msg: unknown;
}

interface StatsTold {
  readonly kind: 'stats';
  readonly hosts: Readonly<
    Record<string, { readonly failures: number; readonly unreachable: number; readonly rescued: number }>
  >;
}

interface Answer {
  readonly code: number;
  readonly events: readonly (TaskTold | StatsTold | { readonly kind: 'play' })[];
}

/** A process of one version of Ansible, which runs one playbook at a time. */
export class AnsiblePlayer {
  private constructor(private readonly python: LineProcess) {}

  static async start(version: AnsibleVersion): Promise<AnsiblePlayer> {
    await installAnsible(version);
    const env = { ...process.env, PYTHONPATH: join(ansibleDirectory, version) };
    const program = join(import.meta.dirname, 'ansible-runs.py');
    return new AnsiblePlayer(new LineProcess(spawn('/usr/bin/python3', [program], { env })));
  }

  /** @param flags further arguments of `ansible-playbook` */
  async play(one: PlaybookCase, flags: readonly string[] = []): Promise<Outcome> {
    const folder = writeCase(realpathSync(mkdtempSync(join(tmpdir(), 'ansible-plays-'))), one);
    try {
      const line = await this.python.request(
        JSON.stringify({ folder, args: [...flags, ...argumentsOf(one)] }),
      );
      return outcomeOf(JSON.parse(line) as Answer, folder, one.gathers === true);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }

  stop(): void {
    this.python.end();
  }
}

/** Runs playbooks with one version of Ansible, two at a time. */
export async function playByAnsible(
  cases: readonly PlaybookCase[],
  version: AnsibleVersion,
): Promise<readonly Outcome[]> {
  const outcomes: Outcome[] = [];
  const left = cases.entries();
  const playRest = async (): Promise<void> => {
    const player = await AnsiblePlayer.start(version);
    try {
      for (const [index, one] of left) outcomes[index] = await player.play(one);
    } finally {
      player.stop();
    }
  };
  await Promise.all([playRest(), playRest()]);
  return outcomes;
}

/** The arguments of `ansible-playbook`. */
export function argumentsOf(one: PlaybookCase): readonly string[] {
  return [
    ...['-i', 'inventory', '-e', '{"out": "{{ inventory_dir }}/out"}'],
    ...(one.extra ?? []).flatMap((extra) => ['-e', extra]),
    ...(one.tags === undefined ? [] : ['--tags', one.tags.join(',')]),
    ...(one.skipTags === undefined ? [] : ['--skip-tags', one.skipTags.join(',')]),
    ...(one.startAt === undefined ? [] : ['--start-at-task', one.startAt]),
    ...(one.limit === undefined ? [] : ['--limit', one.limit]),
    ...(one.check === undefined ? [] : ['--check']),
    pathOf(one),
  ];
}

function outcomeOf({ code, events }: Answer, folder: string, gathers: boolean): Outcome {
  const bare = (text: string): string => text.replaceAll(folder, 'FOLDER');
  const stats = events.find((event) => event.kind === 'stats');
  const hosts = Object.entries(stats?.hosts ?? {}).sort();
  const tasks = events.filter((event) => event.kind === 'task');
  return {
    refused: code !== 0 && stats === undefined,
    failed: hosts.flatMap(([host, { failures }]) => (failures > 0 ? [host] : [])),
    unreachable: hosts.flatMap(([host, { unreachable }]) => (unreachable > 0 ? [host] : [])),
    rescued: Object.fromEntries(
      hosts.flatMap(([host, { rescued }]) => (rescued > 0 ? [[host, rescued]] : [])),
    ),
    tasks: tasksByHost(
      tasks.flatMap((task, index): Ended[] => {
        if (/^(?:(?:include|import)_(?:tasks|role)|meta)$/.test(task.action) && task.status !== 'failed')
          return [];
        // With --start-at-task, Ansible sometimes gathers facts in spite of `gather_facts: false`.
        if (task.action === 'gather_facts' && !gathers) return [];
        // The result of a loop has nothing that is not in the results of its items.
        const hadItems = tasks.some(
          (other, at) =>
            at < index && other.item !== null && other.host === task.host && other.task === task.task,
        );
        if (task.item === null && task.loop && hadItems) return [];
        return [
          {
            host: task.host,
            task: task.task,
            status: task.status,
            ...(task.item === null ? {} : { item: bare(shownValue(task.item)) }),
            ...(task.msg === null ? {} : { message: bare(shownValue(task.msg)) }),
          },
        ];
      }),
    ),
    files: outOf(folder),
  };
}
