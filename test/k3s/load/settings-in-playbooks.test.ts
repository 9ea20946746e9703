import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { compilePlaybook } from '../../../src/ansible/playbook/compile.ts';
import { orElse } from '../../../src/core/or-else.ts';
import { Redactor, Secret } from '../../../src/core/secrets/secret.ts';
import { allEntries } from '../../../src/engine/tasks/entries.ts';
import { readsOutside } from '../../../src/engine/tasks/task-reads.ts';
import { allSteps, stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { readInventory } from '../../../src/k3s/load/read-inventory.ts';
import { emptyFolder, fleet } from '../../cli/run-fleet.ts';

/** How fleet's playbooks read variables before `lookup('setting')`. Users' copies still do. */
const earlierForms = [
  "server_group | default('server')",
  "agent_group | default('agent')",
  'allow_reboot | default(false)',
  'reboot_timeout | default(600)',
  'system_upgrade | default(false)',
  'time_sync | default(false)',
  "swap | default('off')",
  "firewall_api_clients | default(['any'])",
  "k3s_server_location | default('/var/lib/rancher/k3s')",
];

function inEarlierForms(text: string): string {
  return text
    .replace("lookup('setting', 'swap') | bool", 'swap | default(false) | bool')
    .replace(
      /lookup\('setting', '(\w+)'\)/g,
      (all, name) => earlierForms.find((form) => form.startsWith(`${name} `)) ?? all,
    );
}

function copyOfPlaybooks(edit = (text: string) => text): string {
  const [from, to] = [dirname(bundledPlaybook('site')), emptyFolder()];
  for (const name of readdirSync(from))
    writeFileSync(join(to, name), edit(readFileSync(join(from, name), 'utf8')));
  return to;
}

function inventoryWith(vars: object, extraVars: readonly string[] = []) {
  const children = {
    server: { hosts: { s1: {} } },
    agent: { hosts: { a1: {} } },
    east: { hosts: { e1: {} } },
  };
  return readInventory({
    sources: [join(emptyFolder(), 'hosts.yml')],
    objects: { inventory: { all: { children, vars } }, plainTexts: new Set() },
    extraVars,
    redactor: new Redactor(),
  });
}

describe.each<[string, object, string[]?]>([
  ['nothing', {}],
  ['values', { allow_reboot: true, reboot_timeout: 90, swap: 'keep', firewall_api_clients: ['10.0.0.0/8'] }],
  ['strings', { allow_reboot: 'yes', reboot_timeout: '5m', swap: 'Limited', time_sync: 'on' }],
  ['empty strings', { allow_reboot: '', reboot_timeout: '', swap: '', firewall_api_clients: '' }],
  ['nulls', { allow_reboot: null, reboot_timeout: null, swap: null, firewall_api_clients: null }],
  ['templates', { reboot_timeout: '{{ 60 * 2 }}', allow_reboot: '{{ unknown }}', swap: '{{ true }}' }],
  ['a variable named lookup', { lookup: { db: '10.0.0.9' } }],
  ['-e', { reboot_timeout: 5 }, ['reboot_timeout=600 system_upgrade=True server_group=east']],
])('with %s set', (_what, vars, extraVars) => {
  async function tasksOf(path: string) {
    const fleet = await inventoryWith(vars, extraVars);
    const plays = await compilePlaybook(path, { fleet, scope: fleet.vars, steps: { allSteps, stepNamed } });
    return plays.flatMap(({ hosts, tasks }) =>
      hosts.flatMap(({ name, vars }) =>
        allEntries(tasks).map((task) => ({
          host: name,
          task: task.name,
          args: orElse(() => vars.template(task.args), 'needs a result'),
          when: task.when.map(({ expression }) => orElse(() => vars.test(expression), 'needs a result')),
          costsRoundTrip: task.kind === 'task' && readsOutside(task, vars),
        })),
      ),
    );
  }

  test('site.yml, its copy and a copy with default() give the same tasks', async () => {
    const earlier = await tasksOf(join(copyOfPlaybooks(inEarlierForms), 'site.yml'));
    expect(earlier.find(({ task }) => task === 'Memory cgroups')?.args).toHaveProperty('reboot_timeout');
    expect(await tasksOf(bundledPlaybook('site'))).toEqual(earlier);
    expect(await tasksOf(join(copyOfPlaybooks(), 'site.yml'))).toEqual(earlier);
  });
});

test("a user's playbook sees fleet's defaults only through the lookup", () => {
  const cwd = emptyFolder();
  writeFileSync(join(cwd, 'hosts'), '[server]\ns1 ansible_connection=local k3s_version=stable\n');
  writeFileSync(
    join(cwd, 'own.yml'),
    `- hosts: "{{ server_group | default('server') }}:&{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  vars: { drain_timeout: 7 }
  tasks:
    - assert:
        that:
          - lookup('setting', 'reboot_timeout') == 600
          - lookup('setting', 'drain_timeout') == 7
          - reboot_timeout | default(30) == 30
          - swap is undefined and 'swap' not in vars and 'swap' not in hostvars.s1
`,
  );
  const { code, out, err } = fleet(['play', 'own.yml', '-i', 'hosts', '--check'], { cwd });
  expect(code, err).toBe(0);
  expect(out).toContain('1 checked');
});

test('the lookup fails for an unset variable without a default, and keeps a secret', async () => {
  const { vars } = await inventoryWith({});
  expect(() => vars.template("{{ lookup('setting', 'timezone') }}")).toThrow("'timezone' is undefined");
  const secret = vars.with({ firewall_api_clients: [new Secret('10.0.0.1')] });
  expect(JSON.stringify(secret.template("{{ lookup('setting', 'firewall_api_clients') }}"))).toBe(
    '["[secret]"]',
  );
});

test('a syntax check reads the variable that the lookup names', () => {
  const cwd = emptyFolder();
  writeFileSync(join(cwd, 'vars.yml'), 'swap: "{{ 1 | nonsense }}"\n');
  writeFileSync(
    join(cwd, 'own.yml'),
    `- { hosts: all, vars_files: [vars.yml], tasks: [debug: { msg: "{{ lookup('setting', 'swap') }}" }] }\n`,
  );
  const { out, err } = fleet(['play', 'own.yml', '--syntax-check'], { cwd });
  expect(out + err).toContain("no filter 'nonsense'");
});
