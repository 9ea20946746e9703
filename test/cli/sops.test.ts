import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { inspect } from 'node:util';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { loadFleet } from '../../src/ansible/inventory/load-fleet.ts';
import { Vault } from '../../src/ansible/inventory/vault.ts';
import { PlaybookFiles } from '../../src/ansible/playbook/files.ts';
import { Redactor, reveal, Secret, withSecretsRevealed } from '../../src/core/secrets/secret.ts';
import type { HostView } from '../../src/engine/step.ts';
import { chartFiles } from '../../src/k3s/charts/chart-files.ts';
import { valuesIn } from '../../src/k3s/charts/chart-values.ts';
import { desiredChart } from '../../src/k3s/charts/desired-chart.ts';
import type { Chart } from '../../src/k3s/inventory/charts/chart.ts';
import { settingsOf } from '../../src/k3s/inventory/settings.ts';
import { decrypterOf } from '../../src/k3s/load/read-inventory.ts';
import { localManifests, manifestErrors } from '../../src/k3s/manifests/facts/local-manifests.ts';
import { k3sManifestsStep } from '../../src/k3s/manifests/manifests.ts';
import { condaEnvironment } from '../fleet/conda-forge.ts';
import { decided, nodesOf } from '../k3s/rules/inventory-of.ts';
import { emptyFolder, fleet } from './run-fleet.ts';

const sops = condaEnvironment('sops-3', ['go-sops=3']);
const needs = sops.needs();
if (needs !== undefined) process.stderr.write(`The tests with sops are skipped. ${needs}\n`);

const canary = 'marigold-4711';
const secret = `apiVersion: v1\nkind: Secret\nmetadata:\n    name: database\nstringData:\n    dsn: ${canary}\n`;
const onlyData = ['--encrypted-regex', '^stringData$'];

describe.skipIf(needs !== undefined)('files that sops has encrypted', () => {
  let program: string;
  let key: string;
  let recipient: string;

  beforeAll(async () => {
    program = join(await sops.provide(), 'sops');
    key = await generateIdentity();
    recipient = await identityToRecipient(key);
  });
  afterEach(() => {
    vi.unstubAllEnvs();
  });

  /** A directory whose `sops` in PATH counts its runs. */
  class Project {
    readonly cwd = emptyFolder();

    constructor() {
      const counting = `#!/bin/sh\necho >> '${this.cwd}/runs'\nexec '${program}' "$@"\n`;
      mkdirSync(join(this.cwd, 'bin'));
      writeFileSync(join(this.cwd, 'bin/sops'), counting, { mode: 0o755 });
      vi.stubEnv('PATH', `${this.cwd}/bin${delimiter}${process.env.PATH}`);
      vi.stubEnv('SOPS_AGE_KEY', key);
      vi.stubEnv('SOPS_DISABLE_VERSION_CHECK', '1');
    }

    get runs(): number {
      const path = join(this.cwd, 'runs');
      return existsSync(path) ? readFileSync(path).length : 0;
    }

    put(name: string, content: string | Buffer): string {
      const path = join(this.cwd, name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, content);
      return path;
    }

    /** @returns the ciphertext */
    encrypt(name: string, text: string, flags: readonly string[] = []): string {
      const args = ['--encrypt', '--age', recipient, ...flags, this.put(name, text)];
      const ciphertext = execFileSync(program, args, { encoding: 'utf8', cwd: this.cwd });
      this.put(name, ciphertext);
      return ciphertext;
    }

    async variables(...names: readonly string[]): Promise<readonly unknown[]> {
      const { hosts } = await loadFleet({ sources: [this.put('hosts', 'h\n')] });
      return names.map((name) => hosts.get('h')?.vars.get(name));
    }

    async server(vars: Readonly<Record<string, unknown>>, redactor = new Redactor()): Promise<HostView> {
      const host = (await nodesOf({ vars }))('s1');
      return { ...host, searchPath: [this.cwd], decrypt: decrypterOf(new Vault([]), redactor) };
    }

    async manifest(name: string, redactor?: Redactor): Promise<string | Secret> {
      const [manifest] = await localManifests([name], await this.server({}, redactor)).read();
      return manifest?.content ?? '';
    }
  }

  test.each([
    ['group_vars/all.sops.yaml', `a: ${canary}\n`, []],
    ['host_vars/h.sops.yml', `a: ${canary}\nb_open: 1\n`, ['--unencrypted-suffix', '_open']],
    ['group_vars/ungrouped.sops.json', `{"a": "${canary}"}`, []],
    ['group_vars/all/secrets.yml', `a: ${canary}\nb: 1\n`, ['--encrypted-regex', '^a$']],
    ['group_vars/all', `a: ${canary}\n`, []],
  ])('%s has secret variables', async (name, text, flags) => {
    const project = new Project();
    project.encrypt(name, text, flags);
    const [value] = await project.variables('a');
    expect([String(value), withSecretsRevealed(value)]).toEqual(['[secret]', canary]);
  });

  test("the names of Ansible's plugin override the others", async () => {
    const project = new Project();
    project.put('group_vars/all/z.yml', 'a: plain\nb: plain\nc: plain\n');
    project.encrypt('group_vars/all.sops.yaml', 'b: beside\nc: beside\n');
    project.encrypt('group_vars/all/a.sops.yaml', 'c: inside\n');
    expect(withSecretsRevealed(await project.variables('a', 'b', 'c'))).toEqual([
      'plain',
      'beside',
      'inside',
    ]);
  });

  test('a file in UTF-16 is decrypted', async () => {
    const project = new Project();
    const ciphertext = project.encrypt('group_vars/all.json', `{"a": "${canary}"}`);
    project.put('group_vars/all.json', Buffer.from(`\ufeff${ciphertext}`, 'utf16le'));
    expect(withSecretsRevealed(await project.variables('a'))).toEqual([canary]);
  });

  test.each([
    ['db.sops.yaml', secret, onlyData],
    ['db.yaml', `${secret}---\n${secret}`, []],
  ])('the manifest %s is written as a secret that only root can read', async (name, text, flags) => {
    const project = new Project();
    project.encrypt(name, text, flags);
    const redactor = new Redactor();
    const host = await project.server({ extra_manifests: [name] }, redactor);
    const local = await localManifests([name], host).read();
    const observed = { local, airgap: [], there: new Map(), written: new Map(), privateNames: new Set() };
    const plan = decided(k3sManifestsStep, observed, host);
    const actions = plan.verdict === 'change' ? plan.actions : [];
    const write = actions.find((action) => action.kind === 'write' && action.path.endsWith(name));
    expect(write).toMatchObject({ mode: '0600', content: expect.any(Secret) });
    expect(inspect(plan, { depth: null })).not.toContain(canary);
    expect(reveal(await project.manifest(name))).toBe(text);
    expect(redactor.mask(`Secret database: ${canary}`)).toBe('Secret database: [secret]');
    expect(project.runs).toBe(1);
  });

  test('the values of a chart go into its Secret', async () => {
    const project = new Project();
    project.encrypt('shop.sops.yaml', `db: {dsn: ${canary}, pin: 4711}\n`);
    const entry = {
      name: 'shop',
      repository: 'https://charts.example.org',
      values_files: ['shop.sops.yaml'],
      values: { replicas: 2 },
    };
    const host = await project.server({ charts: [entry] });
    const { charts } = settingsOf(host);
    const files = await chartFiles(charts, host).read();
    const [desired] = charts.map((chart) => desiredChart(chart, { files, airgap: undefined }, host));
    expect(JSON.parse(desired?.openValues ?? '')).toEqual({ replicas: 2 });
    expect(JSON.parse(atob(desired?.secretValues?.['values.yaml'] ?? ''))).toEqual({
      db: { dsn: canary, pin: 4711 },
    });
  });

  test('quoted text keeps its look-alike characters, although sops drops the quotes', async () => {
    const project = new Project();
    project.encrypt('group_vars/all.yml', 'a: ["«Bienvenue»"]\n');
    expect(withSecretsRevealed(await project.variables('a'))).toEqual([['«Bienvenue»']]);
    const files = new PlaybookFiles({ decrypt: decrypterOf(new Vault([]), new Redactor()) });
    expect(files.yaml(join(project.cwd, 'group_vars/all.yml')).value).toBeDefined();
    project.encrypt('db.yaml', secret.replace(canary, '"«Boutique»"'), onlyData);
    const charts = [{ name: 'shop', repository: 'https://charts.example.org', values_files: ['db.yaml'] }];
    const host = await project.server({ charts });
    expect((await localManifests(['db.yaml'], host).read()).flatMap(manifestErrors)).toEqual([]);
    const chart = settingsOf(host).charts[0] as Chart;
    expect(valuesIn('db.yaml', chart, await chartFiles([chart], host).read(), host)).toHaveProperty(
      'stringData',
    );
  });

  test('a SopsSecret and a file inside of a ConfigMap stay as they are', async () => {
    const project = new Project();
    const forOperator = project.encrypt('a.yaml', secret.replace('Secret', 'SopsSecret'), onlyData);
    const other = project.encrypt('b.yaml', secret, onlyData);
    const text = `${forOperator}---\nkind: ConfigMap\ndata:\n  file: |\n${other.replace(/^/gm, '    ')}`;
    expect(await project.manifest(project.put('a.yaml', text))).toBe(text);
    expect(project.runs).toBe(0);
    await expect(project.manifest(project.put('a.yaml', `${forOperator}---\n${other}`))).rejects.toThrow(
      'has a SopsSecret',
    );
  });

  test.each([
    ['it was changed or merged without sops', (text: string) => text.replace('database', 'other')],
    ['it was changed or merged without sops', (text: string) => text.replace(/dsn: .*/, `dsn: ${canary}`)],
    ['no top-level sops block', (text: string) => text.replace(/^sops:[\s\S]*/m, '')],
    ['no top-level sops block', (text: string) => `kind: List\nitems:\n-\n${text.replace(/^/gm, '  ')}`],
  ])('a damaged file is refused: %s', async (message, damage) => {
    const project = new Project();
    project.put('db.yaml', damage(project.encrypt('db.yaml', secret, onlyData)));
    const error: unknown = await project.manifest('db.yaml').catch((thrown: unknown) => thrown);
    expect(String(error)).toContain(message);
    expect(inspect(error)).not.toContain(canary);
  });

  test('an inventory or a playbook is refused by name', async () => {
    const project = new Project();
    const { cwd } = project;
    project.encrypt('hosts', 'h\n');
    project.encrypt('site', '- hosts: all\n');
    const files = new PlaybookFiles({ decrypt: decrypterOf(new Vault([]), new Redactor()) });
    await expect(loadFleet({ sources: ['hosts'], cwd })).rejects.toThrow('hosts is encrypted by sops');
    expect(() => files.yaml(join(cwd, 'site'))).toThrow('site is encrypted by sops');
  });

  test('a missing key or program is named', async () => {
    const project = new Project();
    project.encrypt('db.yaml', secret);
    project.encrypt('group_vars/all.yml', 'a: b\n');
    for (const [name, value, message] of [
      ['SOPS_AGE_KEY', await generateIdentity(), 'sops has no key for it'],
      ['PATH', project.cwd, 'the program sops is not in PATH'],
    ] as const) {
      vi.stubEnv(name, value);
      await expect(project.manifest('db.yaml')).rejects.toThrow(message);
      await expect(project.variables('a')).rejects.toThrow(message);
    }
  });

  test('validate decrypts each file once, and none with --no-programs', () => {
    const project = new Project();
    const chart = { name: 'shop', repository: 'https://charts.example.org', values_files: ['shop.yaml'] };
    const vars = { k3s_version: 'v1.33.4+k3s1', extra_manifests: ['db.yaml'], charts: [chart] };
    for (const name of ['a', 'b'])
      project.put(
        `clusters/${name}.yml`,
        JSON.stringify({ server: { hosts: { [`${name}.invalid`]: null }, vars } }),
      );
    project.encrypt('clusters/group_vars/all.sops.yaml', `token: ${canary}\n`);
    project.put('.git/HEAD', '');
    project.encrypt('files/db.yaml', secret, onlyData);
    project.encrypt('files/shop.yaml', `dsn: ${canary}\n`);
    const { cwd } = project;
    const one = ['validate', '-i', 'clusters/a.yml', '-o', 'json'];

    const skipped = fleet([...one, '--no-programs'], { cwd });
    expect([skipped.code, project.runs]).toEqual([0, 0]);
    expect(JSON.parse(skipped.out).notChecked).toMatchObject(
      Array(3).fill({ code: 'SOPS_FAILED', message: expect.stringContaining('which is not run') }),
    );
    expect(fleet(['validate', '-i', 'clusters', '--all'], { cwd })).toMatchObject({ code: 0 });
    expect(project.runs).toBe(3);

    project.put('clusters/group_vars/all.sops.yaml', '');
    const withoutKey = fleet(one, { cwd, env: { SOPS_AGE_KEY: undefined } });
    expect(JSON.parse(withoutKey.out).errors).toMatchObject(Array(2).fill({ code: 'SOPS_FAILED' }));
  });

  test('a playbook gets secret variables, and copies a file as it is', () => {
    const project = new Project();
    const ciphertext = project.encrypt('one.yml', `one: ${canary}-1\npin: 48151623\nport: 80\n`);
    project.encrypt('two.yml', `two: ${canary}-2\n`);
    project.encrypt('roles/r/defaults/main.yml', `three: ${canary}-3\n`);
    const { cwd } = project;
    const all = '{{ one }} {{ two }} {{ three }} {{ pin + 1 }} {{ port }}';
    const tasks = [
      { include_vars: 'two.yml' },
      { debug: { msg: `${all} {{ pin }}` } },
      { copy: { content: all, dest: join(cwd, 'values') } },
      { copy: { src: 'one.yml', dest: join(cwd, 'copy') } },
    ];
    const play = { hosts: 'all', gather_facts: false, vars_files: ['one.yml'], roles: ['r'], tasks };
    project.put('site.yml', JSON.stringify([play]));
    project.put('hosts', 'h ansible_connection=local\n');
    const { code, out, err } = fleet(['play', 'site.yml', '-i', 'hosts', '--diff', '-v'], { cwd });
    expect(code, err).toBe(0);
    expect(out + err).not.toMatch(/marigold|4815162/);
    expect(readFileSync(join(cwd, 'values'), 'utf8')).toBe(`${canary}-1 ${canary}-2 ${canary}-3 48151624 80`);
    expect(readFileSync(join(cwd, 'copy'), 'utf8')).toBe(ciphertext);
    expect(project.runs).toBe(3);

    const checked = fleet(['play', 'site.yml', '--syntax-check'], { cwd, env: { SOPS_AGE_KEY: undefined } });
    expect(checked).toMatchObject({ code: 0, err: expect.stringContaining('warning[SOPS_FAILED]') });
  });
});
