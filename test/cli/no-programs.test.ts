import { chmodSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { Secret } from '../../src/core/secrets/secret.ts';
import { encryptVault } from '../ansible/inventory/encrypt-vault.ts';
import { type Ended, emptyFolder, fleet } from './run-fleet.ts';

/** Loaded into fleet's process: writes down each program that it starts and each connection that it opens, and prevents them. */
const trap = `
const children = require('node:child_process');
const net = require('node:net');
const dns = require('node:dns');
const { appendFileSync } = require('node:fs');
const caught = (what) => function (...args) {
  appendFileSync(process.env.TRAP_FILE, what + ' ' + JSON.stringify(args[0]) + '\\n');
  throw new Error('trapped: ' + what);
};
children.ChildProcess.prototype.spawn = caught('spawn');
for (const name of ['spawnSync', 'execSync', 'execFileSync']) children[name] = caught(name);
net.Socket.prototype.connect = caught('connect');
dns.lookup = caught('lookup');
require('node:module').syncBuiltinESMExports();
`;

const program = '#!/bin/sh\necho \'{"server": {"hosts": ["s9"]}}\'\n';
const canary = 'marigold-4711';

/** A project beside a file that does not belong to it. */
function project(files: Readonly<Record<string, string>>): string {
  const above = emptyFolder();
  writeFileSync(join(above, 'outside.txt'), `${canary}\n`);
  writeFileSync(join(above, 'trap.cjs'), trap);
  const cwd = join(above, 'project');
  mkdirSync(join(cwd, '.git'), { recursive: true });
  writeFileSync(join(cwd, '.git/config'), `password = ${canary}\n`);
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
    if (text.startsWith('#!')) chmodSync(join(cwd, name), 0o755);
  }
  return cwd;
}

function validate(cwd: string, ...args: readonly string[]): Ended & { readonly started: string } {
  const [trapFile, log] = [join(cwd, '../trap.cjs'), join(cwd, '../started')];
  const env = { NODE_OPTIONS: `--require ${trapFile}`, TRAP_FILE: log, CI_SECRET: canary };
  const ended = fleet(['validate', ...args], { cwd, env });
  return { ...ended, started: existsSync(log) ? readFileSync(log, 'utf8') : '' };
}

interface Answer {
  readonly valid: boolean;
  readonly errors: readonly { readonly code: string; readonly message: string }[];
  readonly notChecked: readonly { readonly code: string; readonly message: string }[];
}

const server = (vars: string): string =>
  `server:\n  hosts: {s1: {ansible_host: 127.0.0.1}}\n  vars:\n    k3s_version: v1.33.4+k3s1\n${vars}`;

/** Everything in an inventory that makes fleet start a program. */
const startsPrograms: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'an inventory that is a program': { 'inventory/hosts.yml': server(''), 'inventory/more.sh': program },
  'a program that prints the vault password': {
    'inventory/hosts.yml': server(''),
    'vault.sh': program,
  },
  'variables that sops encrypted': {
    'inventory/hosts.yml': server(''),
    'inventory/group_vars/all.yml': 'token: ENC[abc]\nsops: {mac: x, version: 3.9.0}\n',
  },
};

test.each(Object.entries(startsPrograms))('%s is named, and no program is started', (_what, files) => {
  const cwd = project(files);
  const password = 'vault.sh' in files ? ['--vault-password-file', 'vault.sh'] : [];
  const args = ['-i', 'inventory', ...password, '-o', 'json'];
  // Without the flag the program runs: the trap can see it.
  expect(validate(cwd, ...args).started).not.toBe('');
  writeFileSync(join(cwd, '../started'), '');

  const { code, out, started } = validate(cwd, ...args, '--no-programs');
  expect({ code, started }).toEqual({ code: 0, started: '' });
  const { valid, notChecked } = JSON.parse(out) as Answer;
  expect({ valid, notChecked }).toEqual({
    valid: true,
    notChecked: [expect.objectContaining({ message: expect.stringMatching(/not run|sops/) })],
  });
});

test('connections that need programs are checked without starting them', () => {
  const cwd = project({
    'inventory.yml': server(
      '    ansible_connection: openssh\n    ansible_ssh_common_args: -o ProxyCommand="sh proxy.sh %h" -F ssh_config\n',
    ),
    ssh_config: 'Match exec "touch ran"\n  User root\n',
    'steps/mine.mjs': 'throw new Error("loaded");\n',
  });
  for (const more of [[], ['--all']])
    expect(validate(cwd, '--no-programs', '-i', 'inventory.yml', ...more), more.join()).toMatchObject({
      code: 0,
      started: '',
    });
});

test('no secret of the machine comes into the output', () => {
  const cwd = project({
    'inventory.yml': server(
      [
        `api_port: "{{ lookup('env', 'CI_SECRET') }}"`,
        `metrics_port: "{{ lookup('env', 'CI_SECRET', errors='ignore') | default('x') }}"`,
        `flannel_backend: "{{ '$CI_SECRET' | expandvars }}"`,
        `api_endpoint: "{{ lookup('file', '../outside.txt') }} !"`,
        `cluster_cidr: "{{ lookup('file', 'link.txt') }}"`,
        `service_cidr: "{{ lookup('file', '.git/config') }}"`,
        `node_labels: "{{ lookup('fileglob', '../*.txt') }}"`,
        `ansible_port: "{{ lookup('file', '/proc/self/environ') }}"`,
      ]
        .map((line) => `    ${line}\n`)
        .join(''),
    ),
  });
  symlinkSync('../outside.txt', join(cwd, 'link.txt'));
  // Without the flag errors quote what is wrong.
  expect(validate(cwd).err).toContain(canary);
  mkdirSync(join(cwd, 'group_vars'));
  symlinkSync('../../outside.txt', join(cwd, 'group_vars/all.yml'));
  symlinkSync('../.git/config', join(cwd, 'group_vars/server.yml'));
  const { code, out, err } = validate(cwd, '--no-programs');
  expect(out + err).not.toContain(canary);
  expect(code).toBe(0);
  expect(err).toMatch(/not checked\[FILE_OUTSIDE\] .*group_vars\/all\.yml is a symlink/);
  expect(err).toMatch(/"api_port": it needs the environment variable CI_SECRET/);
  expect(err).toMatch(/"service_cidr": it needs .*\.git\/config/);
  expect(out).toMatch(/^inventory\.yml is valid, as far as it was checked \(\d+ exceptions\): 1 host/);
});

test('a folder of inventories that is a link to another project is not read', () => {
  const cwd = project({ 'README.md': '' });
  const other = join(cwd, '../other');
  mkdirSync(join(other, '.git'), { recursive: true });
  writeFileSync(join(other, `${canary}.yml`), server(`    api_port: ${canary}\n`));
  symlinkSync('../other', join(cwd, 'clusters'));
  for (const more of [[], ['--all']]) {
    const args = ['-i', 'clusters', ...more];
    const trusted = validate(cwd, ...args);
    expect(trusted.out + trusted.err).toContain(canary);
    const { out, err } = validate(cwd, ...args, '--no-programs');
    expect(out + err).not.toContain(canary);
    expect(err).toContain('[FILE_OUTSIDE]');
  }
});

test('without the vault password, errors are found, and what needs the password is not one of them', () => {
  const vault = encryptVault('vault_token: x\nk3s_version: stable\n', new Secret('tulip'));
  const cwd = project({
    'inventory.yml': 'server:\n  hosts: {s1: }\n  vars: {token: "{{ vault_token }}"}\n',
    'group_vars/all.yml': vault,
  });
  const args = ['--no-programs', '-o', 'json'];
  const good = validate(cwd, ...args);
  expect(good.code).toBe(0);
  expect((JSON.parse(good.out) as Answer).notChecked.map(({ code }) => code).toSorted()).toEqual([
    'K3S_VERSION_MISSING',
    'TEMPLATE_UNDEFINED',
    'VAULT_PASSWORD_MISSING',
  ]);

  writeFileSync(join(cwd, 'inventory.yml'), server('    api_port: many\n    token: "{{ vault_token }}"\n'));
  const bad = validate(cwd, ...args);
  expect(bad.code).toBe(64);
  const { errors, notChecked } = JSON.parse(bad.out) as Answer;
  expect(errors.map(({ code }) => code)).toEqual(['VARIABLE_TYPE']);
  expect(notChecked.map(({ code }) => code)).toContain('VAULT_PASSWORD_MISSING');
});

test('a variable that nobody defines stays an error if all files were read', () => {
  const cwd = project({ 'inventory.yml': server('    token: "{{ vault_token }}"\n'), 'vault.sh': program });
  const { code, err } = validate(cwd, '--no-programs');
  expect({ code, err }).toMatchObject({
    code: 64,
    err: expect.stringContaining('error[TEMPLATE_UNDEFINED]'),
  });
});
