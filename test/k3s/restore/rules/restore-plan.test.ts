import { describe, expect, test } from 'vitest';
import { bundledPlaybook } from '../../../../src/ansible/playbook/bundled.ts';
import { compilePlaybook } from '../../../../src/ansible/playbook/compile.ts';
import { OPERATION_INPUTS } from '../../../../src/engine/fleet.ts';
import type { Entry } from '../../../../src/engine/play.ts';
import { asData } from '../../../../src/engine/tasks/as-data.ts';
import { allSteps, stepNamed } from '../../../../src/k3s/all-steps/step-library.ts';
import { nodesOf } from '../../rules/inventory-of.ts';
import { participants, planFor, requests } from './restore-requests.ts';

type Kind = keyof typeof requests;
const { fleet } = (await nodesOf(participants))('s1');

/** The tasks that a playbook runs, each as its step with its hosts, its arguments, and the hosts of its play. */
async function tasksOf(path: string, extraVars: Record<string, unknown>) {
  const plays = await compilePlaybook(path, { fleet, extraVars, steps: { allSteps, stepNamed } });
  return plays.flatMap(({ hosts, tasks, vars }) => {
    const scopes = hosts.map((host) => ({
      name: host.name,
      scope: host.vars.with({ ...vars, ...extraVars }),
    }));
    const run = (entry: Entry): { step: string; args: unknown; inPlay: string[] }[] => {
      if (entry.kind !== 'task') return entry.kind === 'block' ? entry.tasks.flatMap(run) : [];
      const chosen = scopes.filter(({ scope }) =>
        entry.when.every(({ expression }) => scope.test(expression)),
      );
      const step = `${entry.step.name.replace('k3s_', '')} ${chosen.map(({ name }) => name).join(',')}`;
      const inPlay = hosts.map(({ name }) => name);
      return chosen
        .slice(0, 1)
        .map(({ scope }) => ({ step, args: entry.loop ?? scope.template(entry.args), inPlay }));
    };
    return tasks.flatMap(run);
  });
}

const ofOperation = (kind: Kind) =>
  tasksOf(bundledPlaybook('restore'), {
    [OPERATION_INPUTS]: asData({ restore_plan: planFor(requests[kind]) }),
  });

/** The steps that stop or start k3s, move data, or change the record. */
const decisive =
  /^(snapshot|binary|service|running|quorum|(restore|recovery|rollback)_(?!pending|address|files|baseline)\w+) /;

test.each<[Kind, string]>([
  [
    'restore',
    `snapshot s1; restore_begin s1; restore_stopped s1,s2,s3; restore_aside s2,s3; restore_reset s1;
    restore_started s1; service s1; service s2,s3; service a1; restore_end s1`,
  ],
  [
    'restore on a new server',
    `restore_begin s1; binary s1; restore_stopped s1,s2,s3; restore_aside s2,s3; restore_reset s1;
    restore_started s1; service s1; service s2,s3; service a1; restore_end s1`,
  ],
  ['back', `restore_back s1,s2,s3; quorum s1,s2,s3; service s1,s2,s3`],
  ['back to nothing', `restore_back s1,s2,s3`],
  [
    'recover without a quorum',
    `recovery_begin s1; restore_stopped s1,s2,s3; restore_aside s2,s3; restore_reset s1;
    recovery_started s1; recovery_members s1; recovery_started s1; service s1,s2,s3; service a1;
    snapshot s1; restore_end s1`,
  ],
  [
    'recover with a quorum',
    `recovery_begin s1; restore_stopped s3; running s1,s2; recovery_started s1; recovery_members s1;
    restore_stopped s3; restore_aside s3; recovery_started s1; service s1,s2,s3; service a1; snapshot s1;
    restore_end s1`,
  ],
  [
    'rollback',
    `snapshot s1; restore_begin s1; rollback_record s1,s2,s3; rollback_stopped s1,s2,s3,a1;
    binary s1,s2,s3,a1; restore_stopped s1,s2,s3; restore_aside s2,s3; restore_reset s1;
    restore_started s1; service s1; service s2,s3; service a1; rollback_record s1,s2,s3; restore_end s1;
    rollback_workloads s1,s2,s3`,
  ],
  [
    'rollback after its restore',
    `rollback_record s1,s2,s3; rollback_stopped s3,a1; binary s3,a1; restore_stopped s1,s2,s3;
    restore_aside s2,s3; quorum s2,s3; restore_started s1; service s1; service s2,s3; service a1;
    rollback_record s1,s2,s3; restore_end s1; rollback_workloads s1,s2,s3`,
  ],
  [
    'rollback before an external restore',
    `rollback_record s1,s2,s3; rollback_stopped s1,s2,s3,a1; binary s1,s2,s3,a1`,
  ],
  [
    'rollback after an external restore',
    `rollback_record s1,s2,s3; rollback_stopped s1,s2,s3,a1; binary s1,s2,s3,a1; restore_started s1;
    service s1; service s2,s3; service a1; rollback_record s1,s2,s3; restore_end s1;
    rollback_workloads s1,s2,s3`,
  ],
  [
    'abandoned rollback',
    `rollback_record s1,s2,s3; rollback_stopped s1,s2,s3,a1; binary s1,s2,s3,a1; restore_back s1,s2,s3;
    quorum s1,s2,s3; service s1,s2,s3; service a1; rollback_record s1,s2,s3; restore_end s1;
    rollback_workloads s1,s2,s3`,
  ],
  [
    'rollback whose nodes run',
    `service a1; rollback_record s1,s2,s3; restore_end s1; rollback_workloads s1,s2,s3`,
  ],
  ['complete rollback', `restore_end s1; rollback_workloads s1,s2,s3`],
])('%s', async (kind, expected) => {
  const steps = (await ofOperation(kind)).map(({ step }) => step).filter((step) => decisive.test(step));
  expect(steps).toEqual(expected.split(/;\s+/));
});

test('only agents that have seen other data restart', async () => {
  const kinds = Object.keys(requests) as Kind[];
  const marks = await Promise.all(
    kinds.map(async (kind) => (await ofOperation(kind)).some(({ step }) => step === 'restore_pending a1')),
  );
  expect(kinds.filter((_, at) => marks[at])).toEqual([
    'restore',
    'restore on a new server',
    'recover without a quorum',
    'rollback',
  ]);
});

// In a play of fewer servers, `k3s_running` refuses to give up the quorum.
test('the voters of an unfinished rotation stop in a play of all servers', async () => {
  const plan = { ...planFor(requests['recover with a quorum']), reloaded: ['s1', 's2'] };
  const tasks = await tasksOf(bundledPlaybook('restore'), {
    [OPERATION_INPUTS]: asData({ restore_plan: plan }),
  });
  expect(tasks).toContainEqual({
    step: 'running s1,s2',
    args: { state: 'stopped' },
    inPlay: participants.servers,
  });
});

describe('fleet play', () => {
  const { source, stamp } = requests.restore;
  const { version } = requests.rollback;
  const restore = { restore_target: 's1', restore_stamp: stamp };
  const snapshot = { ...restore, restore_snapshot: source.name, restore_token: source.token };
  const rollback = {
    rollback_begun: version.begun,
    rollback_started: version.started,
    rollback_stops: version.stopping,
  };
  const recovery = (kind: 'recover with a quorum' | 'recover without a quorum') => {
    const { source: own } = requests[kind];
    return { recovery_plan: 'decision' in own ? asData(own.decision) : undefined };
  };
  const earlier: [Kind, string, Record<string, unknown>][] = [
    ['restore', 'restore', snapshot],
    [
      'restore on a new server',
      'restore',
      { ...snapshot, restore_lost: 'yes', restore_installs: true, restore_goes_on: true },
    ],
    ['back', 'restore-back', restore],
    ['back to nothing', 'restore-back', { ...snapshot, restore_lost: true }],
    ['recover without a quorum', 'recover', recovery('recover without a quorum')],
    ['recover with a quorum', 'recover', recovery('recover with a quorum')],
    [
      'rollback',
      'rollback',
      {
        ...snapshot,
        ...rollback,
        rollback_work: 'restore',
        rollback_saver: 's1',
        rollback_label: 'before-rollback',
      },
    ],
    [
      'rollback after its restore',
      'rollback',
      { ...snapshot, ...rollback, rollback_work: 'start', rollback_stops: ['s3', 'a1'] },
    ],
    [
      'rollback before an external restore',
      'rollback',
      { ...restore, ...rollback, rollback_work: 'restore' },
    ],
    ['rollback after an external restore', 'rollback', { ...restore, ...rollback, rollback_work: 'start' }],
    ['abandoned rollback', 'rollback', { ...restore, ...rollback, rollback_work: 'abandon' }],
    ['rollback whose nodes run', 'rollback', { ...restore, ...rollback, rollback_work: 'finish' }],
    ['complete rollback', 'rollback', { ...restore, ...rollback, rollback_work: 'nothing' }],
  ];

  test.each(earlier)('makes the plan of "%s" from the earlier inputs', async (kind, playbook, inputs) => {
    expect(await tasksOf(bundledPlaybook(playbook), inputs)).toEqual(await ofOperation(kind));
  });

  test('takes no plan from a variable, and keeps a text from being a template', () => {
    const planOf = (vars: Record<string, unknown>) => fleet.vars.with(vars).input?.('restore_plan');
    expect(planOf({ restore_plan: planFor(requests.restore) })).toBeUndefined();
    expect(planOf(asData({ ...snapshot, restore_file: '{{ 1 + 1 }}' }))).toMatchObject({
      source: { file: '{{ 1 + 1 }}' },
    });
  });
});
