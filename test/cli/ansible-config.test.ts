import { chmodSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type AnsibleConfig, readAnsibleConfig } from '../../src/ansible/config/config-file.ts';
import { searchPathsOf } from '../../src/ansible/config/search-paths.ts';
import { configuredSettings } from '../../src/cli/configured-settings.ts';
import { defaultInventory } from '../../src/cli/default-inventory.ts';
import type { Problem } from '../../src/core/errors.ts';
import type { Environment } from '../../src/core/local-system.ts';
import { Redactor } from '../../src/core/secrets/secret.ts';
import { readInventory } from '../../src/k3s/load/read-inventory.ts';
import { connectionsTo } from '../../src/k3s/operation/connect.ts';
import { compiled, type ProjectFiles, writeProject } from '../ansible/playbook/project.ts';
import { fleet } from './run-fleet.ts';

interface Read {
  readonly config: AnsibleConfig;
  readonly warnings: readonly Problem[];
  /** A value as JSON, with `.` for the project directory. */
  readonly local: (value: unknown) => unknown;
}

function read(files: ProjectFiles | string, env: Environment = {}, mode = 0o755): Read {
  const cwd = writeProject(typeof files === 'string' ? { 'ansible.cfg': files } : files);
  chmodSync(cwd, mode);
  const warnings: Problem[] = [];
  const config = readAnsibleConfig({ HOME: join(cwd, 'home'), ...env }, cwd, (one) => warnings.push(one));
  return { config, warnings, local: (value) => JSON.parse(JSON.stringify(value).replaceAll(cwd, '.')) };
}

describe('the file', () => {
  const files = { 'ansible.cfg': '', 'home/.ansible.cfg': '', 'other/ansible.cfg': '', 'home/my.cfg': '' };

  test.each([
    [undefined, './ansible.cfg'],
    ['~/my.cfg', './home/my.cfg'],
    ['other', './other/ansible.cfg'],
    ['none.cfg', './ansible.cfg'],
  ])('with ANSIBLE_CONFIG=%s is %s', (named, file) => {
    const { config, local } = read(files, { ANSIBLE_CONFIG: named });
    expect(local(config.file)).toBe(file);
  });

  test('of a world-writable directory is skipped with a warning', () => {
    const { config, warnings, local } = read(files, {}, 0o777);
    expect(local(config.file)).toBe('./home/.ansible.cfg');
    expect(warnings).toMatchObject([{ code: 'ANSIBLE_CFG_UNSAFE' }]);
  });

  test.each([
    ['hunter2 = a\n', 1],
    ['[defaults]\nhunter2\n', 2],
    ['[defaults]\nremote_user = a\nRemote_User = hunter2\n', 3],
    ['[defaults]\nremote_user = a\n[defaults]\n', 3],
  ])('%j is invalid, and is not quoted', (text, line) => {
    const { config, warnings } = read(text);
    expect(warnings).toMatchObject([{ code: 'ANSIBLE_CFG_INVALID', where: { line } }]);
    expect(JSON.stringify(warnings)).not.toContain('hunter2');
    expect(configuredSettings(config).login.ansible_user).toBeUndefined();
  });
});

describe('search paths', () => {
  const { username, homedir } = userInfo();

  test.each([
    ['roles_path = a:../b ; comment', ['./etc/a', './b']],
    ['Roles_Path: ~/a:$X/b:$NONE', ['./home/a', '/x/b', './etc/$NONE']],
    [`roles_path = ~${username}/a`, [join(homedir, 'a')]],
    ['roles_path = {{CWD}}/a:a;b', ['./a', './etc/a;b']],
    ['home = h', ['./etc/h/roles', '/usr/share/ansible/roles', '/etc/ansible/roles']],
  ])('%s', (line, roles) => {
    const files = { 'etc/ansible.cfg': `\ufeff[defaults]\r\n${line}` };
    const { config, local } = read(files, { ANSIBLE_CONFIG: 'etc', X: '/x' });
    expect(local(searchPathsOf(config).roles)).toEqual(roles);
  });

  test.each<[string, Environment, string]>([
    ['collections_paths = old', {}, './etc/old'],
    ['collections_path = new\ncollections_paths = old', {}, './etc/new'],
    ['collections_path = new', { ANSIBLE_COLLECTIONS_PATHS: 'old' }, './old'],
    ['', { ANSIBLE_COLLECTIONS_PATHS: 'old', ANSIBLE_COLLECTIONS_PATH: 'new' }, './new'],
    ['', {}, './home/.ansible/collections'],
  ])('%j with %j', (lines, env, first) => {
    const { config, local } = read(
      { 'etc/ansible.cfg': `[defaults]\n${lines}` },
      { ANSIBLE_CONFIG: 'etc', ...env },
    );
    expect(local(searchPathsOf(config).collections[0])).toBe(first);
  });
});

test.each<[string, readonly string[], object]>([
  [
    'a.ini, b',
    ['a.ini', 'b/hosts'],
    { sources: ['a.ini', 'b'], note: expect.stringContaining('ansible.cfg') },
  ],
  ['./inventory.yml', ['inventory.yml'], { sources: ['inventory.yml'] }],
  ['a.ini', ['a.ini', 'inventory.yml'], { sources: ['inventory.yml'], warning: expect.anything() }],
  ['a.ini', [], { sources: ['a.ini'], missing: expect.objectContaining({ code: 'INVENTORY_MISSING' }) }],
])('the default inventory with inventory = %s and the files %j', (value, names, expected) => {
  const files = Object.fromEntries(names.map((name) => [name, '']));
  const { config } = read({ ...files, 'ansible.cfg': `[defaults]\ninventory = ${value}\n` });
  expect(defaultInventory(config)).toEqual(expected);
});

describe('the login', () => {
  test('comes from the file, and from environment variables before it', () => {
    const text = `[defaults]
remote_user = "ops"
remote_port = 22
private_key_file = key
vault_password_file = password
host_key_checking = True
become = True
[privilege_escalation]
become_method = ansible.builtin.su
become_ask_pass = yes
[ssh_connection]
ssh_args = -o ControlMaster=auto -o ProxyJump=me@jump:2 -i "my key"`;
    const { config, local } = read(
      { 'ansible.cfg': text, key: 'k', password: 'p' },
      { ANSIBLE_REMOTE_PORT: '2222' },
    );
    expect(local(configuredSettings(config))).toEqual({
      login: {
        ansible_user: 'ops',
        ansible_port: 2222,
        ansible_ssh_private_key_file: './key',
        ansible_ssh_args: "-J me@jump:2 -i 'my key'",
        becomeMethod: 'su',
      },
      asksPassword: false,
      asksBecomePassword: true,
      become: false,
      forceHandlers: false,
      anyErrorsFatal: false,
      vaultPasswordFile: './password',
    });
  });

  test.each([
    ['defaults', 'host_key_checking = False'],
    ['defaults', 'no_log = True'],
    ['defaults', 'task_timeout = 60'],
    ['defaults', 'strategy = free'],
    ['defaults', 'executable = /bin/bash'],
    ['defaults', 'ansible_managed = Do not edit'],
    ['defaults', 'private_role_vars = yes'],
    ['inventory', 'ignore_patterns = old'],
    ['privilege_escalation', 'become_flags = -i'],
    ['defaults', 'private_key_file = none'],
    ['defaults', 'remote_port = ssh'],
    ['defaults', 'vault_password_file = program'],
    ['defaults', 'vault_password_file = none'],
    ['privilege_escalation', 'become_method = pbrun'],
    ['ssh_connection', 'ssh_args = -o StrictHostKeyChecking=no'],
    ['ssh_connection', 'ssh_args = -o UserKnownHostsFile=/dev/null'],
    ['ssh_connection', 'ssh_common_args = -o ProxyCommand="nc %h %p"'],
    ['ssh_connection', 'ssh_common_args = -J "$(program)"'],
    ['ssh_connection', 'ssh_extra_args = -F ssh.cfg'],
    ['ssh_connection', 'ssh_extra_args = -o "User'],
  ])('leaves out [%s] %s with a warning', (section, line) => {
    const { config, local } = read({ 'ansible.cfg': `[${section}]\n${line}`, program: '#!/bin/sh\n' });
    const { login, vaultPasswordFile, unused } = configuredSettings(config);
    expect(local({ ...login, vaultPasswordFile })).toEqual({});
    expect(unused).toMatchObject({ code: 'ANSIBLE_CFG_NOT_READ', where: { line: 2 } });
    expect(unused?.message).toContain(line.split(' ')[0]);
  });

  test('becomes the configured user only if the task and the host name none', async () => {
    const folder = writeProject({ hosts: 'plain\nown ansible_become_user=web ansible_become_method=sudo\n' });
    const connection = { configured: { becomeMethod: 'su' } };
    const options = { sources: [join(folder, 'hosts')], connection, redactor: new Redactor() };
    const loaded = { fleet: await readInventory(options), options };
    const open = await connectionsTo(loaded, { emit: () => {} }, { becomeUser: 'app' });
    expect([
      open.becomeOf('plain', undefined),
      open.becomeOf('plain', { enabled: true }),
      open.becomeOf('plain', { enabled: true, user: 'db', method: 'doas' }),
      open.becomeOf('own', { enabled: true }),
    ]).toEqual([
      undefined,
      { user: 'app', method: 'su' },
      { user: 'db', method: 'doas' },
      { user: 'web', method: 'sudo' },
    ]);
  });
});

test('ignored settings are named also as environment variables, but not with values that change nothing', () => {
  const text = `[defaults]
strategy = mitogen_linear
gathering = smart
no_log = False
hash_behaviour = merge
[privilege_escalation]
become_flags = -H -S -n`;
  const env = { ANSIBLE_SKIP_TAGS: 'wipe', ANSIBLE_HASH_BEHAVIOUR: 'replace' };
  expect(configuredSettings(read(text, env).config).unused?.message).toMatch(/: ANSIBLE_SKIP_TAGS$/);
});

test.each<[string, Environment, boolean[]]>([
  ['', {}, [false, false]],
  ['any_errors_fatal = True', {}, [true, false]],
  ['any_errors_fatal = True', { ANSIBLE_ANY_ERRORS_FATAL: '0' }, [false, false]],
  ['', { ANSIBLE_ANY_ERRORS_FATAL: 'yes' }, [true, false]],
])('%j with %j is the default of the keyword any_errors_fatal', async (line, env, expected) => {
  const { anyErrorsFatal } = configuredSettings(read(`[defaults]\n${line}`, env).config);
  const plays = await compiled('- { hosts: all }\n- { hosts: all, any_errors_fatal: false }', {
    anyErrorsFatal,
  });
  expect(plays.map((play) => play.anyErrorsFatal)).toEqual(expected);
});

describe('the command line', () => {
  const files = {
    'ansible.cfg': '[defaults]\ninventory = inv/hosts\nremote_user = ops\ncollections_path = lib\n',
    'inv/hosts': 'h ansible_connection=local\n',
    'lib/ansible_collections/ns/c/playbooks/site.yml': '- { hosts: all, gather_facts: no, roles: [r] }',
    'lib/ansible_collections/ns/c/roles/r/handlers/main.yml':
      '- { name: h, debug: { msg: "{{ ansible_user }} {{ role_name }} {{ ansible_collection_name }}" } }',
    'lib/ansible_collections/ns/c/roles/r/tasks/main.yml':
      '- { debug: , changed_when: true, notify: "r : h" }\n- fail:',
  };

  test('runs a playbook of a collection with the inventory and user of ansible.cfg, and forces handlers', () => {
    const { code, err } = fleet(['play', 'ns.c.site', '--force-handlers'], { cwd: writeProject(files) });
    expect(err).toContain('Using the inventory inv/hosts, which ansible.cfg names.');
    expect(err).toContain('ops r ns.c');
    expect(code).not.toBe(0);
  });

  test('stops all hosts after a failure with any_errors_fatal in ansible.cfg', () => {
    const cwd = writeProject({
      'ansible.cfg': '[defaults]\ninventory = hosts\nany_errors_fatal = True\n',
      hosts: 'a ansible_connection=local\nb ansible_connection=local\n',
      'site.yml': `- hosts: all
  gather_facts: no
  tasks: [{ fail: , when: inventory_hostname == 'a' }, { debug: { msg: went on } }]`,
    });
    expect(fleet(['play', 'site.yml'], { cwd }).err).not.toContain('went on');
    const env = { ANSIBLE_ANY_ERRORS_FATAL: 'false' };
    expect(fleet(['play', 'site.yml'], { cwd, env }).err).toContain('went on');
  });

  test('ignores ansible.cfg with --no-programs', () => {
    const { err } = fleet(['validate', '--no-programs'], { cwd: writeProject(files) });
    expect(err).toContain('inventory.yml was not found');
  });
});
