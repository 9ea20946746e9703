import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { Secret } from '../../src/core/secrets/secret.ts';
import { encryptVault } from '../ansible/inventory/encrypt-vault.ts';
import { emptyFolder, fleet } from './run-fleet.ts';

type Files = Readonly<Record<string, string | Buffer>>;

function project(files: Files): string {
  const cwd = join(emptyFolder(), 'project');
  for (const [name, content] of Object.entries({ '.git/HEAD': '', ...files })) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), content);
  }
  return cwd;
}

function inventory(vars: object, address = '192.0.2.11'): string {
  return stringify({
    server: { hosts: { s1: { ansible_host: address } }, vars: { k3s_version: 'v1.33.9+k3s1', ...vars } },
  });
}

interface Finding {
  readonly code: string;
  readonly message: string;
  readonly where?: { readonly file: string; readonly line?: number };
}

/** Each finding as `CODE file:line`. */
function validate(cwd: string, ...args: readonly string[]) {
  const { code, out } = fleet(['validate', '-o', 'json', ...args], { cwd });
  const answer = JSON.parse(out) as Readonly<
    Record<'errors' | 'warnings' | 'notChecked', readonly Finding[]>
  >;
  const shown = (findings: readonly Finding[]): readonly string[] =>
    findings
      .map(({ code, where }) => `${code} ${where?.file.replace(`${cwd}/`, '')}:${where?.line ?? ''}`)
      .sort();
  return {
    code,
    out,
    errors: shown(answer.errors),
    warnings: shown(answer.warnings),
    notChecked: shown(answer.notChecked),
  };
}

const configMap = 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n';
const chartYaml = 'apiVersion: v2\nname: web\nversion: 1.0.0\n';
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');
const ansi = (text: string): Buffer => Buffer.from(text, 'latin1');
const remote = { repository: 'https://charts.example.org' };

describe('environment variables that are not set', () => {
  const env = (name: string): string => `lookup('env', '${name}')`;
  const warned = (vars: object, ...args: readonly string[]): readonly string[] => {
    const cwd = project({ 'inventory.yml': inventory(vars) });
    const { out } = fleet(['validate', '-o', 'json', ...args], {
      cwd,
      env: { E_SET: 'hunter2', E_EMPTY: '' },
    });
    expect(out).not.toContain('hunter2');
    return (JSON.parse(out).warnings as readonly Finding[])
      .filter(({ code }) => code === 'ENV_UNSET')
      .map(({ message }) => /E_\w+/.exec(message)?.[0] ?? '')
      .sort();
  };

  test.each([[[]], [['--all']]])('are named with their place, once for all hosts %j', (args) => {
    const cwd = project({
      'inventory.yml': `server:
  hosts: {s1: {ansible_host: 192.0.2.11}, s2: {ansible_host: 192.0.2.12}, s3: {ansible_host: 192.0.2.13}}
  vars:
    k3s_version: v1.33.9+k3s1
    token: "{{ ${env('E_TOKEN')} }}"
    api_vip: "{{ ${env('E_VIP')} }}"
    pools:
      - range: "{{ ${env('E_RANGE')} }}"
`,
    });
    const { code, err } = fleet(['validate', '-i', 'inventory.yml', ...args], { cwd });
    expect(code).toBe(0);
    expect(err.match(/warning\[ENV_UNSET\].*\n.*/g)).toEqual([
      expect.stringMatching(/"api_vip" reads the environment variable E_VIP, .*inventory.yml:6:\d+/s),
      expect.stringMatching(/"pools" .* E_RANGE, .*inventory.yml:8:\d+/s),
      expect.stringMatching(/"token" .* E_TOKEN, .*inventory.yml:5:\d+/s),
    ]);
  });

  test('are found in every spelling', () => {
    const vars = {
      a: "{{ lookup('ansible.builtin.env', 'E_A') }}",
      b: "{{ query('env', 'E_SET', 'E_B') | last }}",
      c: "{{ q('env', ['E_C'])[0] }}",
      d: "{{ lookup('env', 'E_D_' ~ inventory_hostname) }}",
      e: `{{ ${env('E_E')} | default('x') }}`,
      f: `{{ ${env('E_NO')} | default(${env('E_F')}, true) }}`,
      g: `{{ ${env('E_G')} if ${env('E_G')} is defined else 'x' }}`,
      h: `{% set h = ${env('E_H')} %}{% if true %}{{ h }}{% endif %}`,
      i: `{{ lookup('env', 'E_NO', default=${env('E_I')}) }}`,
      vault_token: `{{ ${env('E_J')} }}`,
      token: '{{ vault_token }}',
    };
    expect(warned(vars)).toEqual(['E_A', 'E_B', 'E_C', 'E_D_s1', 'E_E', 'E_F', 'E_G', 'E_H', 'E_I', 'E_J']);
    expect(warned(vars, '--no-programs')).toEqual([]);
  });

  test('cause no warning if the inventory handles them', () => {
    const no = env('E_NO');
    const vars = {
      a: `{{ ${env('E_SET')} }}{{ ${env('E_EMPTY')} }}`,
      b: "{{ lookup('env', 'E_NO', default='') }}",
      c: `{{ ${no} | default('x', true) }}`,
      d: `{{ ${no} | trim | d(omit, boolean=true) }}`,
      e: `{{ ${no} or 'x' }}`,
      f: `{{ ${no} if ${no} | length > 0 else 'x' }}`,
      g: `{% if ${no} %}{{ ${env('E_OTHER')} }}{% endif %}`,
      h: `{{ ${env('E_SET')} | default(${no}, true) }}{{ a | default(${env('E_OTHER')}) }}`,
      i: `{% set i = ${no} %}{{ i or 'x' }}`,
      given: `{{ ${no} }}`,
      j: "{{ given | default('x', true) }}",
      overridden: `{{ ${no} }}`,
    };
    expect(warned(vars, '-e', 'overridden=x')).toEqual([]);
  });
});

describe('the files that variables name', () => {
  test('are accepted however they were saved', () => {
    const manifests = {
      'a.yaml': utf16(configMap),
      'b.yaml': ansi(`# caf\xe9\n---\n${configMap}---\n`.replaceAll('\n', '\r\n')),
      'c.json': '{"apiVersion": "v1", "kind": "List", "items": []}',
      'notes.txt': 'k3s ignores this',
    };
    const cwd = project({
      ...manifests,
      'web/Chart.yaml': utf16(chartYaml),
      'files/values.yml': 'a: 1\rb: 2\r',
      'inventory.yml': inventory({
        extra_manifests: Object.keys(manifests),
        charts: [
          { name: 'web', chart: './web', values_files: ['values.yml'] },
          { name: 'old', chart: './gone', state: 'absent' },
        ],
      }),
    });
    expect(validate(cwd)).toMatchObject({ code: 0, errors: [], warnings: [] });
  });

  test('are all reported if they are missing', () => {
    const cwd = project({
      'inventory.yml': inventory({
        extra_manifests: ['a.yaml', 'b.yaml'],
        charts: [{ name: 'web', chart: './web', values_files: ['values.yml'], ca_file: 'ca.crt' }],
        k3s_install_script: 'install.sh',
        ca_dir: 'ca',
        airgap_dir: 'bundle',
      }),
    });
    const { code, errors, warnings } = validate(cwd);
    expect(code).toBe(64);
    expect(errors).toEqual([
      expect.stringMatching(/^CA_FOLDER /),
      'FILE_UNREADABLE install.sh:',
      ...Array<string>(3).fill('FILE_UNREADABLE inventory.yml:10'),
      ...Array<string>(2).fill('FILE_UNREADABLE inventory.yml:7'),
    ]);
    expect(warnings).toEqual(['FILE_ABSENT inventory.yml:18']);
  });

  test('are reported with the line that is wrong', () => {
    const manifests = {
      'syntax.yaml': `${configMap}---\n${configMap}data: a: b\n`,
      'kindless.yaml': `${configMap}---\n# values\nreplicas: 1\n`,
      'nameless.yaml': 'apiVersion: v1\nkind: Secret\nstringData: {a: hunter2}\n',
      'ansi.yaml': ansi(`# caf\xe9\n${configMap}data: {a: caf\xe9}\n`),
    };
    const cwd = project({
      ...manifests,
      'ansi.yml': ansi('a: 1\nb: Caf\xe9\n'),
      'list.yml': '- a\n',
      'values/Chart.yaml': chartYaml,
      'values/values.yaml': 'a: 1\nb: c: d\n',
      'version/Chart.yaml': 'name: web\n',
      'needs/Chart.yaml': `${chartYaml}dependencies: [{name: db}]\n`,
      'html.tgz': '<html>',
      'other.tgz': gzipSync('text'),
      'inventory.yml': inventory({
        extra_manifests: Object.keys(manifests),
        charts: [
          { name: 'a', ...remote, values_files: ['ansi.yml', 'list.yml'] },
          ...['values', 'version', 'needs', 'html.tgz', 'other.tgz'].map((path, at) => ({
            name: `c${at}`,
            chart: `./${path}`,
          })),
        ],
      }),
    });
    const { errors, out } = validate(cwd);
    expect(errors).toEqual([
      'CHART_INVALID inventory.yml:12',
      'CHART_INVALID inventory.yml:12',
      'CHART_INVALID needs/Chart.yaml:1',
      'CHART_INVALID values/values.yaml:2',
      'CHART_INVALID version/Chart.yaml:1',
      'CHART_VALUES list.yml:1',
      'FILE_UNREADABLE ansi.yaml:5',
      'FILE_UNREADABLE ansi.yml:2',
      'MANIFEST_INVALID kindless.yaml:6',
      'MANIFEST_INVALID nameless.yaml:1',
      'MANIFEST_INVALID syntax.yaml:8',
    ]);
    expect(out).not.toContain('hunter2');
  });

  test('stay closed with --no-programs if they are outside of the project, or encrypted', () => {
    const cwd = project({
      '../outside/secret.yaml': 'kind: marigold\n',
      '../outside/deep/a': '',
      'secret.yaml': configMap,
      'web/Chart.yaml': chartYaml,
      'vault.yml': encryptVault('a: 1\n', new Secret('tulip')),
      'inventory.yml': inventory({
        extra_manifests: ['../outside/secret.yaml', '../outside/absent.yaml', 'link.yaml'],
        k3s_install_script: 'deep/../secret.yaml',
        charts: [{ name: 'web', chart: './web', values_files: ['vault.yml', '.git/HEAD'] }],
      }),
    });
    symlinkSync('../outside/secret.yaml', join(cwd, 'link.yaml'));
    symlinkSync('../outside/deep', join(cwd, 'deep'));
    symlinkSync('../../outside/secret.yaml', join(cwd, 'web/values.yaml'));
    expect(validate(cwd).out).toContain('marigold');
    const { code, out, notChecked } = validate(cwd, '--no-programs');
    expect(out).not.toContain('marigold');
    expect(code).toBe(0);
    expect(notChecked.map((one) => one.split(' ')[0])).toEqual([
      ...Array<string>(6).fill('FILE_OUTSIDE'),
      'VAULT_PASSWORD_MISSING',
    ]);
  });
});

test('an inventory of which nothing was read is not valid', () => {
  const cwd = project({ 'clusters/a.yml': encryptVault(inventory({}), new Secret('tulip')) });
  const { code, out } = fleet(['validate', '--all', '-i', 'clusters', '--no-programs'], { cwd });
  expect({ code, out }).toEqual({ code: 64, out: expect.stringMatching(/a +failed.*NOTHING_CHECKED/) });
});

describe('validate --all', () => {
  const all = (files: Files, ...more: readonly string[]) =>
    fleet(['validate', '--all', '-i', '.', ...more], { cwd: project({ 'a.yml': inventory({}), ...files }) });

  test.each([
    ['waves: [unclosed\n', /waves\.yml:\d/],
    ['waves: [{clusters: canary}, {clusters: all}]\n', /WAVES_FILE.*no cluster and no label "canary"/],
    ['at_once: "0"\n', /"at_once" must be/],
  ])('refuses the waves %j', (text, message) => {
    expect(all({ 'waves.yml': text })).toMatchObject({ code: 64, err: expect.stringMatching(message) });
  });

  test('accepts a number in quotes, in UTF-16', () => {
    expect(all({ 'waves.yml': utf16('at_once: "10"\n') })).toMatchObject({ code: 0 });
  });

  test('warns of each address and name that two clusters claim, with both files', () => {
    const pool = (addresses: string) => ({ charts: [{ name: 'metallb', addresses }] });
    const shared = { api_vip: '192.0.2.50', cluster_context: 'live', api_endpoint: 'lb.example.org' };
    const { code, err } = all({
      'b.yml': inventory({ ...shared, ...pool('192.0.2.80-192.0.2.90') }, '192.0.2.12'),
      'c.yml': inventory({ ...shared, ...pool('192.0.2.88/30') }, '192.0.2.81'),
      'far.yml': inventory(
        { api_vip: '192.0.2.50', ansible_ssh_common_args: '-J far.example.org' },
        '192.0.2.81',
      ),
    });
    expect(code).toBe(0);
    const found = [...err.matchAll(/CLUSTERS_OVERLAP\] (.*) of c \(.*c\.yml:.* with (.*) of b \(.*b\.yml:/g)];
    expect(found.map(([, one, other]) => `${one} / ${other}`).sort()).toEqual([
      "MetalLB's addresses 192.0.2.88/30 / MetalLB's addresses 192.0.2.80-192.0.2.90",
      'api_endpoint lb.example.org:6443 / api_endpoint lb.example.org:6443',
      'api_vip 192.0.2.50 / api_vip 192.0.2.50',
      'cluster_context live / cluster_context live',
      "the node s1 at 192.0.2.81 / MetalLB's addresses 192.0.2.80-192.0.2.90",
    ]);
    expect(err).not.toContain('far.yml');
  });
});

test('the clusters of one inventory are compared too', () => {
  const cluster = (name: string, address: string) => ({
    children: { [`${name}_servers`]: { hosts: { [`${name}1`]: { ansible_host: address } } } },
    vars: { server_group: `${name}_servers`, k3s_version: 'stable', api_vip: '192.0.2.50' },
  });
  const cwd = project({
    'inventory.yml': stringify({ a: cluster('a', '192.0.2.1'), b: cluster('b', '192.0.2.1') }),
  });
  expect(validate(cwd)).toMatchObject({
    errors: [expect.stringContaining('MACHINE_TWICE')],
    warnings: [expect.stringContaining('CLUSTERS_OVERLAP')],
  });
});
