import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { compilePlaybook } from '../../../src/ansible/playbook/compile.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { OPERATION_INPUTS } from '../../../src/engine/fleet.ts';
import { type HostView, viewOf } from '../../../src/engine/step.ts';
import { allEntries } from '../../../src/engine/tasks/entries.ts';
import { allSteps, stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { inputOf } from '../../../src/k3s/inventory/operation-inputs.ts';
import { phaseHosts } from '../../../src/k3s/restore/rules/phase-hosts.ts';
import type { RecoveryDecision } from '../../../src/k3s/restore/rules/recovery-decision.ts';
import {
  decisionIn,
  type RestorePlan,
  recoveryRequest,
} from '../../../src/k3s/restore/rules/restore-plan.ts';
import { emptyFolder, fleet as runFleet } from '../../cli/run-fleet.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { participants, planFor, requests, restoreOf, variablesFor } from './rules/restore-requests.ts';

type Kind = keyof typeof requests;
const { fleet } = (await nodesOf(participants))('s1');

/** The tasks of restore.yml that have something to do, each as its step with its hosts, its arguments, and the hosts of its play. */
async function tasksOf(plan: RestorePlan) {
  const extraVars = variablesFor(plan);
  const plays = await compilePlaybook(bundledPlaybook('restore'), {
    fleet,
    extraVars,
    steps: { allSteps, stepNamed },
  });
  return plays.flatMap(({ hosts, tasks, vars }) => {
    const views = hosts.map((host) =>
      viewOf({ ...host, vars: host.vars.with({ ...vars, ...extraVars }) }, fleet),
    );
    return allEntries(tasks).flatMap((task) => {
      if (task.kind !== 'task') return [];
      const { step, args, when } = task;
      const hasPart = (host: HostView) =>
        step.module?.refusal === undefined ||
        Object.keys(step.look(args, host)).length > 0 ||
        step.plan({}, args, host).verdict === 'change';
      const chosen = views.filter(
        (host) => when.every(({ expression }) => host.vars.test(expression)) && hasPart(host),
      );
      if (chosen.length === 0) return [];
      const name = `${step.name.replace('k3s_', '')} ${chosen.map((host) => host.name).join(',')}`;
      return { step: name, args, inPlay: hosts.map((host) => host.name) };
    });
  });
}

const ofOperation = (kind: Kind) => tasksOf(planFor(requests[kind]));

/** The steps that stop or start k3s, move data, or change the record. */
const decisive =
  /^(binary|service|running|quorum|(restore|rollback)_(?!pending|address|files|baseline|token)\w+) /;

test.each<[Kind, string]>([
  [
    'restore',
    `restore_undo s1; restore_begin s1; restore_stopped s1,s2,s3; restore_aside s2,s3; restore_reset s1;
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
    `restore_begin s1; restore_stopped s1,s2,s3; restore_aside s2,s3; restore_reset s1;
    restore_started s1; restore_members s1; restore_started s1; service s1,s2,s3; service a1;
    restore_saved s1; restore_end s1`,
  ],
  [
    'recover with a quorum',
    `restore_begin s1; restore_stopped s3; running s1,s2; restore_started s1; restore_members s1;
    restore_stopped s3; restore_aside s3; restore_started s1; service s1,s2,s3; service a1; restore_saved s1;
    restore_end s1`,
  ],
  [
    'rollback',
    `restore_undo s1; restore_begin s1; rollback_record s1,s2,s3; restore_stopped s1,s2,s3,a1;
    binary s1,s2,s3,a1; restore_stopped s1,s2,s3; restore_aside s2,s3; restore_reset s1;
    restore_started s1; service s1; service s2,s3; service a1; rollback_record s1,s2,s3; restore_end s1;
    rollback_workloads s1,s2,s3`,
  ],
  [
    'rollback after its restore',
    `rollback_record s1,s2,s3; restore_stopped s3,a1; binary s3,a1; restore_stopped s1,s2,s3;
    restore_aside s2,s3; quorum s2,s3; restore_started s1; service s1; service s2,s3; service a1;
    rollback_record s1,s2,s3; restore_end s1; rollback_workloads s1,s2,s3`,
  ],
  [
    'rollback before an external restore',
    `rollback_record s1,s2,s3; restore_stopped s1,s2,s3,a1; binary s1,s2,s3,a1`,
  ],
  [
    'rollback after an external restore',
    `rollback_record s1,s2,s3; restore_stopped s1,s2,s3,a1; binary s1,s2,s3,a1; restore_started s1;
    service s1; service s2,s3; service a1; rollback_record s1,s2,s3; restore_end s1;
    rollback_workloads s1,s2,s3`,
  ],
  [
    'abandoned rollback',
    `rollback_record s1,s2,s3; restore_stopped s1,s2,s3,a1; binary s1,s2,s3,a1; restore_back s1,s2,s3;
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

/** A recovery with a quorum that has more to do. */
function recoveryWith(more: Partial<RecoveryDecision>, newToken?: Secret): RestorePlan {
  const decision = decisionIn(requests['recover with a quorum']) as RecoveryDecision;
  return planFor(recoveryRequest({ ...decision, ...more }, newToken));
}

// In a play of fewer servers, `k3s_running` refuses to give up the quorum.
test('the voters of an unfinished rotation stop in a play of all servers', async () => {
  expect(await tasksOf(recoveryWith({ reloaded: ['s1', 's2'] }))).toContainEqual({
    step: 'running s1,s2',
    args: { state: 'stopped' },
    inPlay: participants.servers,
  });
});

test.each<[string, RestorePlan, RegExp, string]>([
  [
    'a recovery: the addresses, before a server stops',
    recoveryWith({}),
    /^(firewall|restore_stopped)/,
    'firewall s1,s2,s3; restore_stopped s3; restore_stopped s3; firewall a1',
  ],
  ['a recovery: the token', recoveryWith({}), /^restore_token/, 'restore_token s3; restore_token a1'],
  [
    'a recovery in a rotation: the token',
    recoveryWith({}, new Secret('of-the-rotation')),
    /^restore_(token|stopped)/,
    'restore_token s1,s2,s3; restore_stopped s3; restore_stopped s3; restore_token s1,s2,s3; restore_token a1',
  ],
  [
    'an outdated server',
    recoveryWith({ outdated: ['s3'], upgraded: ['s3'], reconfigured: ['a1'] }),
    /^(fixed_settings|stage|manifests|binary|config|install) /,
    'fixed_settings s1,s2,a1; stage s3; manifests s3; binary s3; install s3; config a1; install a1',
  ],
  [
    'a restore: the token',
    restoreOf({}, { tokenFile: 'lab.token' }).restore_plan,
    /^restore_token/,
    'restore_token s1; restore_token_noted s1; restore_token s2,s3; restore_token a1',
  ],
  [
    'going back to nothing: the token',
    planFor(requests['back to nothing']),
    /^restore_(back|token)/,
    'restore_back s1,s2,s3',
  ],
  [
    'SQLite',
    restoreOf({ isSqlite: true }).restore_plan,
    /^restore_(unpacked|reset|sqlite)/,
    'restore_unpacked s1; restore_sqlite s1',
  ],
  [
    'a new server',
    planFor(requests['restore on a new server']),
    /^(preflight|manifests|restore_address|node_name) /,
    'preflight s1; manifests s1; restore_address a1; node_name s1,s2,s3',
  ],
])('%s', async (_what, plan, pattern, expected) => {
  const steps = (await tasksOf(plan)).map(({ step }) => step).filter((step) => pattern.test(step));
  expect(steps).toEqual(expected.split('; '));
});

test('the playbooks name exactly the phases that have hosts', () => {
  const text = ['restore', 'restore-settings']
    .map((name) => readFileSync(bundledPlaybook(name), 'utf8'))
    .join('');
  expect(new Set(text.match(/(?<=hosts_to\.)\w+/g))).toEqual(
    new Set(Object.keys(phaseHosts(planFor(requests.restore)))),
  );
});

test('no phase is taken for a secret by its name', () => {
  const phases = Object.keys(phaseHosts(planFor(requests.restore)));
  const scope = fleet.vars.with({ hosts_to: Object.fromEntries(phases.map((phase) => [phase, ['s1']])) });
  expect(scope.template(phases.map((phase) => `{{ hosts_to.${phase} }}`))).toEqual(phases.map(() => ['s1']));
});

test('a step gets the name and the path of a snapshot as text, whatever they look like', () => {
  const texts = { name: 'token={{ 1 + 1 }}', file: '/backup/password=a-long-word-1/ssh://me:word@host' };
  const vars = fleet.vars.with(variablesFor(restoreOf(texts).restore_plan));
  expect(inputOf({ vars }, 'restore_plan')?.source).toMatchObject(texts);
});

describe('fleet play', () => {
  const plan = planFor({ ...requests.restore, source: { server: 's1', data: 'earlier' } });
  const play = (playbook: string, vars: object) => {
    const cwd = emptyFolder();
    writeFileSync(
      join(cwd, 'hosts'),
      '[server]\ns1 ansible_connection=local\n[server:vars]\nk3s_version=stable\n',
    );
    writeFileSync(join(cwd, 'own.yml'), '- hosts: all\n  tasks:\n    - ping:\n    - k3s_restore_back:\n');
    return runFleet(['play', playbook, '-i', 'hosts', '--check', '-e', JSON.stringify(vars)], { cwd });
  };

  test.each([
    ["fleet's playbook", bundledPlaybook('restore'), {}, /restore\.yml:\d+:7/],
    ['a step of it', 'own.yml', { restore_plan: plan, hosts_to: phaseHosts(plan) }, /own\.yml:4:7/],
    ['the inputs of an operation', 'own.yml', { [OPERATION_INPUTS]: { restore_plan: plan } }, /own\.yml:4:7/],
  ])('starts no restore from %s, and names the commands', (_what, playbook, vars, place) => {
    const { code, out, err } = play(playbook, vars);
    expect([code, out, err.match(/\[[A-Z_]+\]/g)]).toEqual([64, '', ['[RESTORE_IN_PLAYBOOK]']]);
    expect(err).toMatch(place);
    expect(err).toContain('fleet snapshot restore');
  });
});
