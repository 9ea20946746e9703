import { deepStrictEqual } from 'node:assert';
import { dirname, join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import { oncePer } from '../../../src/core/once-per.ts';
import { Redactor } from '../../../src/core/secrets/secret.ts';
import { sh } from '../../../src/core/shell.ts';
import { ask, type Fact, factAsked, hostsAsked } from '../../../src/engine/fact.ts';
import type { Fleet, Host } from '../../../src/engine/fleet.ts';
import type { Task } from '../../../src/engine/play.ts';
import { type HostView, viewOf } from '../../../src/engine/step.ts';
import { prepare } from '../../../src/engine/tasks/prepare.ts';
import { clockReading } from '../../../src/k3s/facts/clock-reading.ts';
import { inputVariables } from '../../../src/k3s/inventory/operation-inputs.ts';
import { k3sVariables } from '../../../src/k3s/inventory/variables.ts';
import { readInventory } from '../../../src/k3s/load/read-inventory.ts';
import { k3sNode, sharedByNodes } from '../../../src/k3s/node-view/node.ts';
import { hostSetup } from '../../../src/k3s/preflight/host-setup.ts';
import { bundledTasks, operationPlaybooks, sampleInputs } from '../../k3s/operation/bundled-tasks.ts';
import { applied, here, messagesIn, play } from '../run-here.ts';

const folder = dirname(bundledPlaybook('site'));

/** Each host has its own address, and these variables. */
function clusterOf(servers: readonly object[], agents: readonly object[]): Promise<Fleet> {
  const group = (prefix: string, network: number, all: readonly object[]) => ({
    hosts: Object.fromEntries(
      all.map((own, at) => [`${prefix}${at}`, { ansible_host: `192.0.2.${network + at}`, ...own }]),
    ),
  });
  const children = { server: group('s', 1, servers), agent: group('a', 100, agents) };
  const vars = { k3s_version: 'v1.36.3+k3s1', token: 'a-long-token', item: 'overlay' };
  return readInventory({
    sources: [join(folder, 'hosts.yml')],
    objects: { inventory: { all: { children, vars } }, plainTexts: new Set() },
    redactor: new Redactor(),
  });
}

/** What a run has set before the tasks that read it. */
const ofRun = {
  ...inputVariables(sampleInputs),
  ansible_failed_result: { msg: 'it failed', error: { code: 'REFUSED', message: 'it failed' } },
};
const scopeOf = oncePer((host: Host) => host.vars.with(ofRun));

function prepared(task: Task, host: Host, fleet: Fleet, oneByOne?: true) {
  const context = { fleet, checkArgs: readArguments, knownStateOf: () => undefined, oneByOne };
  return prepare({ task, name: task.name }, host, context, scopeOf(host));
}

/** Outputs that parsers take in different ways: nothing, an empty list of the API, and the name and address of a host. */
const outputs = ['', '{"items":[]}', 'a0 192.0.2.100\n'];

const parsedBy = oncePer((parse: Fact<unknown>['parse']) =>
  outputs.map((stdout) => {
    try {
      return parse({ stdout, stderr: '', code: 0 });
    } catch (error) {
      return error;
    }
  }),
);

/** The arguments and queries of a task. */
function outcomeOf(task: Task, host: Host, fleet: Fleet, oneByOne?: true): unknown {
  const { args, stepQueries } = prepared(task, host, fleet, oneByOne);
  const queries = Object.entries(stepQueries).map(([name, query]) =>
    query.of === 'control'
      ? [name, query.fact.key]
      : hostsAsked(query, host.name).map((on) => {
          const fact = factAsked(query, on);
          return [
            name,
            on,
            fact.key,
            fact === clockReading || !('sh' in fact) || [fact.sh.text, parsedBy(fact.parse)],
          ];
        }),
  );
  return { task: task.name, host: host.name, args, queries };
}

function expectSameAsOneByOne(task: Task, fleet: Fleet): void {
  for (const host of [...fleet.hosts.values()].reverse())
    deepStrictEqual(outcomeOf(task, host, fleet), outcomeOf(task, host, fleet, true));
}

describe("the tasks of fleet's playbooks", () => {
  let tasks: readonly Task[] = [];
  beforeAll(async () => {
    const fleet = await clusterOf([{}, {}], [{}, {}]);
    const all = await Promise.all(operationPlaybooks.map((name) => bundledTasks(name, fleet)));
    tasks = [
      ...new Map(all.flat().map((task) => [JSON.stringify([task.step.name, task.args]), task])).values(),
    ];
    expect(tasks.length).toBeGreaterThan(80);
  });

  const identifyCluster = ['server_group', 'agent_group', 'token', 'cluster_context', 'api_endpoint'];
  const differences = Object.entries(k3sVariables)
    .filter(([name]) => !identifyCluster.includes(name))
    .map(([name, { example, default: usual }]): object => ({
      [name]: typeof usual === 'boolean' ? !usual : (example ?? usual ?? ''),
      ...(name === 'pause_after' && { canary: 'a0' }),
    }))
    .concat(
      { k3s_version: 'stable' },
      { k3s_version: 'stable' },
      { k3s_server_location: '/{{ inventory_hostname }}' },
    );
  const groups = Array.from({ length: Math.ceil(differences.length / 6) }, (_, at) =>
    differences.slice(6 * at, 6 * at + 6),
  );

  it.each(groups.map((group) => [group.flatMap(Object.keys).join(', '), group] as const))(
    'are prepared as one by one on hosts that differ in one of %s',
    async (_names, group) => {
      const fleet = await clusterOf([{}, ...group], [{}, ...group, {}]);
      const setupOf = sharedByNodes((node) => hostSetup(node));
      for (const host of fleet.hosts.values())
        deepStrictEqual(setupOf(host, fleet), hostSetup(k3sNode(viewOf(host, fleet))));
      for (const task of tasks) expectSameAsOneByOne(task, fleet);
    },
  );

  it('would differ from one by one if a parser read its host', async () => {
    const fleet = await clusterOf([{}], [{}, {}]);
    const look = (_args: unknown, host: HostView) => ({
      late: ask({ key: 'late', sh: sh`true`, parse: () => host.name }),
    });
    const task = tasks.find(({ step }) => step.name === 'k3s_ready') as Task;
    expect(() => expectSameAsOneByOne({ ...task, step: { ...task.step, look } }, fleet)).toThrow(
      'deep-equal',
    );
  });

  it('of up are prepared once for agents that differ only in name and address', async () => {
    const fleet = await clusterOf([{}], [{}, {}, {}]);
    const ofAgents = (await bundledTasks('site', fleet)).filter(
      ({ runOnce, step }) =>
        !runOnce && !['k3s_rollback', 'k3s_failed', 'k3s_user_kubectl'].includes(step.name),
    );
    const unshared = ofAgents.filter(
      (task) =>
        new Set(fleet.select('agent').map((host) => prepared(task, host, fleet).stepQueries)).size > 1,
    );
    expect(ofAgents.length).toBeGreaterThan(60);
    expect(unshared.map(({ name }) => name)).toEqual([]);
  });
});

describe('arguments are rendered again', () => {
  const hosts = ['a', 'b', 'c'];
  const shown = async (tasks: string, keywords = '') =>
    messagesIn((await applied(await here({ text: 'old' }), play(tasks, keywords), { hosts })).events)
      .toSorted()
      .map((line) => line.slice(3));

  it.each(['2000000000 | random', 'drawn'])('if they draw %s', async (expression) => {
    const values = await shown(
      `- debug: {msg: "{{ ${expression} }}"}`,
      'vars: {drawn: "{{ 2000000000 | random }}"}',
    );
    expect(new Set(values).size).toBe(3);
  });

  it('on the host whose fact differs', async () => {
    const tasks = `- {set_fact: {y: odd}, when: inventory_hostname == 'b'}\n- debug: {msg: "{{ x }}"}`;
    expect(await shown(tasks, `vars: {x: "{{ y | default('usual') }}"}`)).toEqual(['usual', 'odd', 'usual']);
  });

  it.each([
    ['hostvars', '- set_fact: {y: new}', "hostvars.a.y | default('old')"],
    [
      'the content of a file',
      '- copy: {dest: "{{ playbook_dir }}/text", content: new}',
      "lookup('file', 'text')",
    ],
    [
      'whether a file exists',
      '- file: {path: "{{ playbook_dir }}/text", state: absent}',
      "'old' if (playbook_dir ~ '/text') is file else 'new'",
    ],
  ])('if an earlier host has changed %s', async (_what, change, expression) => {
    expect(await shown(`- debug: {msg: "{{ ${expression} }}"}\n${change}`, 'serial: 1')).toEqual([
      'old',
      'new',
      'new',
    ]);
  });
});
