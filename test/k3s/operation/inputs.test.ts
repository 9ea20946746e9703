import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Redactor } from '../../../src/core/secrets/secret.ts';
import { allEntries } from '../../../src/engine/tasks/entries.ts';
import { readsOutside } from '../../../src/engine/tasks/task-reads.ts';
import {
  type InputName,
  inputOf,
  type OperationInputs,
  operationInputs,
  replacesData,
} from '../../../src/k3s/inventory/operation-inputs.ts';
import { loadCluster } from '../../../src/k3s/load/load-cluster.ts';
import { prepareClusterRun } from '../../../src/k3s/operation/cluster-run.ts';
import type { OperationContext } from '../../../src/k3s/operation/context.ts';
import { emptyFolder, fleet } from '../../cli/run-fleet.ts';
import { planFor, requests } from '../restore/rules/restore-requests.ts';
import { nodesOf } from '../rules/inventory-of.ts';

const names = Object.keys(operationInputs) as InputName[];
const everyInput = Object.fromEntries(names.map((name) => [name, true]));

/** site.yml as an operation prepares it. Nothing connects. */
async function prepared(vars: object, extraVars: string[], inputs: OperationInputs) {
  const warnings: string[] = [];
  const context: OperationContext = {
    signal: new AbortController().signal,
    emit: (event) => void (event.kind === 'notice' && warnings.push(event.warning.message)),
  };
  const children = { server: { hosts: { 's1.invalid': {}, 's2.invalid': {}, 's3.invalid': {} } } };
  const inventory = { all: { children, vars: { k3s_version: 'v1.36.3+k3s1', ...vars } } };
  const sources = [join(emptyFolder(), 'hosts.yml')];
  const objects = { inventory, plainTexts: new Set<string>() };
  const loaded = await loadCluster({ sources, objects, extraVars, redactor: new Redactor() }, context);
  const run = await prepareClusterRun(loaded, { command: 'up', playbook: 'site', inputs }, {}, context);
  const scope = run.firstNode.vars.with(run.extraVars ?? {});
  const task = run.plays
    .flatMap(({ tasks }) => allEntries(tasks))
    .find((entry) => entry.kind === 'task' && entry.step.name === 'k3s_strangers');
  if (task?.kind !== 'task') throw new Error('site.yml removes no nodes');
  return { warnings, scope, task };
}

describe('an operation', () => {
  test.each([
    ['the inventory', everyInput, []],
    ['an extra variable', {}, [JSON.stringify(everyInput)]],
  ])('takes no input from %s, and warns of each once', async (source, vars, extraVars) => {
    const { warnings, scope, task } = await prepared(vars, extraVars, {});
    expect(scope.template(task.args)).toEqual({ prune: false });
    expect(names.map((name) => scope.input?.(name))).toEqual(
      names.map((name) => operationInputs[name].default),
    );
    expect(warnings.toSorted()).toEqual(
      names
        .map((name) => `fleet's commands set "${name}" themselves, and do not take it from ${source}`)
        .sort(),
    );
  });

  test('hands over its inputs without a round trip, whatever the variables say', async () => {
    const { scope, task } = await prepared({ prune_nodes: false }, ['prune_nodes=false'], {
      prune_nodes: true,
    });
    expect(scope.template(task.args)).toEqual({ prune: true });
    expect(readsOutside(task, scope)).toBe(false);
  });

  test('hands over text as text, and leaves the variables of the user alone', async () => {
    const { scope } = await prepared({ gone: 'fishing' }, [], { rotate_note: '{{ 1 + 1 }}', gone: ['a9'] });
    const lookups = ['rotate_note', 'gone'].map((name) => `{{ lookup('input', '${name}') }}`);
    expect(scope.template([...lookups, '{{ gone }}'])).toEqual(['{{ 1 + 1 }}', ['a9'], 'fishing']);
    expect(scope.template("{{ lookup('input', 'rotate_on') | default('none') }}")).toBe('none');
    expect(() => scope.template("{{ lookup('input', 'rotate_on') }}")).toThrow(
      "input 'rotate_on' is undefined",
    );
  });
});

function project() {
  const cwd = emptyFolder();
  writeFileSync(
    join(cwd, 'hosts'),
    '[server]\ns1 ansible_connection=local\n[server:vars]\nk3s_version=stable\nprune_nodes=true\nstop_pods=true\n',
  );
  return cwd;
}

test('fleet validate names the line and the flag', () => {
  const { code, out, err } = fleet(['validate', '-i', 'hosts'], { cwd: project() });
  expect(code).toBe(0);
  expect(out + err).toMatch(/warning\[INPUT_IGNORED\].*"prune_nodes".*hosts:5:.*`fleet up --prune`/s);
});

test('fleet play takes inputs from -e and from the playbook, and its own variables as in Ansible', () => {
  const cwd = project();
  writeFileSync(
    join(cwd, 'own.yml'),
    `- hosts: server
  gather_facts: false
  vars: { reboot_if_needed: true }
  tasks:
    - assert:
        that:
          - lookup('input', 'prune_nodes') is sameas false and prune_nodes | bool
          - lookup('input', 'stop_pods') is sameas false
          - lookup('input', 'allow_removed_apis') is sameas true and allow_removed_apis | bool
          - lookup('input', 'reboot_if_needed') is sameas true
          - lookup('input', 'rotate_on') == 's1' == rotate_on
`,
  );
  const extra = ['-e', 'stop_pods=false allow_removed_apis=yes rotate_on=s1'];
  const { code, out, err } = fleet(['play', 'own.yml', '-i', 'hosts', '--check', ...extra], { cwd });
  expect(code, err).toBe(0);
  expect(out).toContain('1 checked');
  expect(err).not.toMatch(/allow_removed_apis|rotate_on/);
});

test('no variable tells the steps that the data is replaced', async () => {
  const restore_plan = planFor(requests.restore);
  const host = (await nodesOf())('s1');
  expect(replacesData({ vars: host.vars.with({ restore_plan }) })).toBe(false);
  expect(replacesData((await nodesOf({ inputs: { restore_plan } }))('s1'))).toBe(true);
});

test('a word from -e is a list of one for a step that reads a list', async () => {
  const vars = (await nodesOf())('s1').vars.with({ upgrade_agents: 'a1' });
  expect(inputOf({ vars }, 'upgrade_agents')).toEqual(['a1']);
});
