import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Redactor, reveal, Secret, withSecretsRevealed } from '../../src/core/secrets/secret.ts';
import { type Host, hostNamed } from '../../src/engine/fleet.ts';
import * as library from '../../src/index.ts';
import { settingsOf } from '../../src/k3s/inventory/settings.ts';
import { readInventory } from '../../src/k3s/load/read-inventory.ts';
import { configOf } from '../../src/k3s/rules/config-text.ts';
import { sourceOptions } from '../../src/library/inventory-source.ts';

const { loadCluster, plain } = library;

type Vars = Readonly<Record<string, unknown>>;

/** A cluster whose only server is a closed port of this machine. */
const inventory = (vars: Vars = {}): library.Inventory => ({
  server: {
    hosts: { s: { ansible_host: '127.0.0.1' } },
    vars: { ansible_port: 1, k3s_version: 'v1.33.4+k3s1', ...vars },
  },
});

async function errorsOf(call: Promise<unknown>): Promise<readonly library.ErrorDetails[]> {
  const error: unknown = await call.catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(library.FleetError);
  return (error as library.FleetError).errors;
}

async function serverOf(vars: Vars, extraVars?: Vars, redactor = new Redactor()): Promise<Host> {
  const fleet = await readInventory({ ...sourceOptions(inventory(vars), extraVars), redactor });
  return hostNamed(fleet, 's') as Host;
}

function nested(depth: number): unknown {
  let value: unknown = 'x';
  for (let level = 0; level < depth; level += 1) value = { a: value };
  return value;
}

describe('plain', () => {
  const lookup = "{{ lookup('env', 'OF_THE_PROGRAM') }}";

  it('keeps a string from being rendered, while the others stay templates', async () => {
    vi.stubEnv('OF_THE_PROGRAM', 'private');
    onTestFinished(() => void vi.unstubAllEnvs());
    const nameOf = async (vars: Vars, extraVars?: Vars): Promise<string> =>
      (await loadCluster(inventory(vars), { extraVars })).name;
    expect(await nameOf({ cluster_context: lookup })).toBe('private');
    expect(await nameOf({ cluster_context: plain(lookup) })).toBe(lookup);
    expect(await nameOf({ cluster_context: { __ansible_unsafe: lookup } })).toBe(lookup);
    expect(await nameOf({ ...plain({ site: lookup }), cluster_context: 'k-{{ site }}' })).toBe(`k-${lookup}`);
    expect(await nameOf({}, plain({ cluster_context: lookup }))).toBe(lookup);
    expect(await nameOf(JSON.parse(JSON.stringify(plain({ cluster_context: lookup }))))).toBe(lookup);
    expect((await loadCluster(plain(inventory({ cluster_context: lookup })))).name).toBe(lookup);
  });

  it.each([
    lookup,
    'ab{#cd',
    '{% if %}',
    '{{ db_password }}',
    '["a"]',
    '{"a": 1}',
    'True',
    'no',
    '1_000',
    '007',
  ])('keeps %s wherever it goes', async (text) => {
    const host = await serverOf({
      record: plain({ list: [text] }),
      direct: '{{ record.list[0] }}',
      indirect: "{{ hostvars.s.direct | default('') }}",
      token: '{{ indirect }}',
      ansible_password: plain(text),
      server_config_yaml: { 'node-name': '{{ direct }}' },
      extra_service_envs: [...plain([`API_TOKEN=${text}`])],
      charts: [{ name: 'web', objects: [plain({ text })], values: { text: '{{ direct }}' } }],
    });
    const settings = settingsOf(host);
    expect(host.vars.get('indirect')).toBe(text);
    expect(settings.token?.reveal()).toBe(text);
    expect(host.vars.get('ansible_password')).toBeInstanceOf(Secret);
    expect(reveal(host.vars.get('ansible_password') as Secret)).toBe(text);
    expect(configOf(settings.serverConfigYaml)).toEqual({ 'node-name': text });
    expect(settings.extraServiceEnvs).toEqual([`API_TOKEN=${text}`]);
    expect(withSecretsRevealed(settings.charts)).toMatchObject([
      { source: { objects: [{ text }] }, values: { text } },
    ]);
  });

  it('is not rendered when the charts of a techno-tim inventory are merged', async () => {
    const host = await serverOf({
      apiserver_endpoint: '192.0.2.10',
      metal_lb_ip_range: '192.0.2.80-192.0.2.90',
      charts: [{ name: 'web', chart: './web', values: plain({ text: '{{ 1 + 1 }}' }) }],
    });
    const { charts } = settingsOf(host);
    expect(charts.length).toBeGreaterThan(1);
    expect(charts.at(-1)?.values).toEqual({ text: '{{ 1 + 1 }}' });
  });

  it.each(['ab{#cd-tulip', '{{ tulip_harbour }}'])('leaves the password %s masked', async (text) => {
    const redactor = new Redactor();
    await serverOf({ ansible_password: plain(text) }, undefined, redactor);
    expect(redactor.mask(`it is ${text}`)).toBe('it is [secret]');
  });

  it('gives no meaning to the keys of a record', async () => {
    const record = JSON.parse(
      '{"a": {"__ansible_unsafe": "x"}, "b": {"__ansible_vault": "$ANSIBLE_VAULT;1.1;AES256\\n61"}, "__proto__": {"c": 1}, "<<": {"d": 1}, "{{ e }}": 1}',
    );
    const host = await serverOf({ record: plain(record), tag: plain({ __ansible_unsafe: 'x' }) });
    expect(JSON.stringify(host.vars.get('record'))).toBe(JSON.stringify(record));
    expect(host.vars.get('tag')).toEqual({ __ansible_unsafe: 'x' });
  });

  it.each(['node[1:9]', 'a:22', '*', 'a,b', '!a', '{{ a }}'])('refuses the name %s', async (name) => {
    const names = plain({ [name]: {} });
    for (const agent of [{ hosts: { ...names } }, { children: names }, { hosts: plain(name) }])
      expect(await errorsOf(loadCluster({ ...inventory(), agent }))).toMatchObject([
        { code: 'INVENTORY_OBJECT', message: expect.stringMatching(/^inventory\.agent\..* plain text/) },
      ]);
  });

  it('leaves a range around plain variables a range', async () => {
    const hosts = { 'a[1:2]': plain({ rack: '{{' }), ...plain({ 'fd00::1': null }) };
    expect(
      (await loadCluster({ ...inventory(), agent: { hosts } }, { extraVars: { k3s_version: 'stable' } }))
        .agents,
    ).toEqual(['a1', 'a2', 'fd00::1']);
  });

  it('cannot be joined with a string', () => {
    expect(() => `${plain('a')}`).toThrow('cannot be converted to a string');
  });

  it('is not needed for options', async () => {
    const upgrading = library.upgrade(await loadCluster(inventory()), {
      to: '{{ 1 + 1 }}',
      confirm: () => false,
    });
    expect(await errorsOf(upgrading)).toMatchObject([{ message: expect.stringContaining('{{ 1 + 1 }}') }]);
  });
});

describe('errors in an object', () => {
  it.each<[library.Inventory, string, string, RegExp]>([
    [
      inventory({ ansible_password: 'ab{#cd' }),
      'TEMPLATE_SYNTAX',
      'server.vars.ansible_password',
      /plain\(\)/,
    ],
    [
      inventory({ charts: [{ name: 'web', values: { 'a.b': '{{ x }}' } }] }),
      'TEMPLATE_UNDEFINED',
      'server.vars.charts[0].values["a.b"]',
      /plain\(\)/,
    ],
    [{ server: { hosts: ['a'] } }, 'INVENTORY_SHAPE', 'server.hosts', /hosts: \{ node1: \{\}/],
    [{ server: { hosts: { a: 'b' } } }, 'INVENTORY_SHAPE', 'server.hosts.a', /"a": \{ ansible_host/],
    [{ server: { vars: ['a'] } }, 'INVENTORY_SHAPE', 'server.vars', /vars: \{/],
    [inventory({ k3s_version: 1.3 }), 'K3S_VERSION_FORM', 'server.vars.k3s_version', /^Pass a string/],
    [inventory({ pause_after: '10m' }), 'VARIABLE_TYPE', 'server.vars.pause_after', /\{"canary":"10m"/],
    [inventory({ node_labels: ['a=b', 'c=d e'] }), 'VARIABLE_TYPE', 'server.vars.node_labels[1]', /replace/],
    [
      inventory({ token: '$ANSIBLE_VAULT;1.1;AES256\n61' }),
      'VAULT_TAG',
      'server.vars.token',
      /__ansible_vault/,
    ],
    [
      inventory({ server_config_yaml: { disable: ['traefik', 'servicelbb'] } }),
      'K3S_SETTING',
      'server.vars.server_config_yaml.disable[1]',
      /servicelb/,
    ],
  ])('%# names the path, and no YAML', async (given, code, path, fix) => {
    const errors = await errorsOf(loadCluster(given));
    expect(errors).toMatchObject([{ code, fix: expect.stringMatching(fix), where: undefined }]);
    expect(errors[0]?.message).toContain(` (at inventory.${path})`);
    expect(errors[0]?.fix).not.toMatch(/YAML|!unsafe|!vault|colon|indent|\blines?\b/);
  });

  it('names a path in extraVars', async () => {
    expect(await errorsOf(loadCluster(inventory(), { extraVars: { token: 'ab{#cd' } }))).toMatchObject([
      { message: expect.stringMatching(/\(at extraVars\.token\)$/), fix: expect.stringContaining('plain()') },
    ]);
  });

  it('words warnings in the same way', async () => {
    const emit = vi.fn();
    await loadCluster({ ...inventory(), all: { ansible_user: 'debian' } }, { emit });
    expect(emit.mock.calls[0]?.[0].warning).toMatchObject({
      message: expect.stringContaining('(at inventory.all.ansible_user)'),
      fix: 'Move it into the object vars of "all".',
    });
  });
});

describe('limits', () => {
  const doubled = (): unknown => Array.from({ length: 40 }).reduce((inner) => [inner, inner], ['x']);
  const endless = (): object => new Proxy({ a: 1 }, { get: endless });

  it.each<[string, () => unknown, string]>([
    ['shared references', doubled, 'too large'],
    ['a sparse array', () => new Array(2 ** 32 - 1), 'too large'],
    ['a long string', () => 'x'.repeat(2 ** 28), 'too large'],
    ['many long strings', () => new Array(100).fill('x'.repeat(2 ** 20)), 'too large'],
    ['a long key', () => ({ ['x'.repeat(5000)]: 1 }), 'too large'],
    ['51 levels', () => nested(51), '.x is too deep'],
    ['100,000 levels', () => nested(100_000), '.x is too deep'],
    ['a proxy without an end', endless, '.x is too deep'],
    [
      'a getter that throws',
      () => new Proxy({ a: 1 }, { get: () => JSON.parse('tulip') }),
      '.x.a cannot be read',
    ],
  ])('refuse %s', async (_what, value, message) => {
    const expected = [{ code: 'INVENTORY_OBJECT', message: expect.stringContaining(message) }];
    expect(await errorsOf(loadCluster(inventory({ x: value() })))).toMatchObject(expected);
    expect(await errorsOf(loadCluster(inventory(), { extraVars: plain({ x: value() }) }))).toMatchObject(
      expected,
    );
  });

  it('refuse groups without an end', async () => {
    const group = (): object => new Proxy({ children: 1 }, { get: () => ({ a: group() }) });
    expect(await errorsOf(loadCluster({ a: group() }))).toMatchObject([
      { code: 'INVENTORY_OBJECT', message: expect.stringContaining('nested groups') },
    ]);
  });

  it('hold for options', async () => {
    const cluster = await loadCluster(inventory());
    const remove = (hosts: string[]) =>
      errorsOf(library.removeNodes(cluster, { hosts, confirm: () => false }));
    expect(await remove(new Array(2 ** 32 - 1))).toMatchObject([{ code: 'INVENTORY_OBJECT' }]);
    expect(await remove(new Array(2))).toMatchObject([{ code: 'OPTION_INVALID' }]);
    expect(await errorsOf(loadCluster(inventory(), { limit: 'x'.repeat(2 ** 28) }))).toMatchObject([
      { code: 'INVENTORY_OBJECT' },
    ]);
  });

  it('leave room for templates around the deepest value, in the deepest group', async () => {
    const vars = {
      x: nested(50),
      cluster_context: '{{ ([x] | to_json | from_json) | length }}',
      y: '{{ [x] }}',
    };
    expect((await serverOf(vars)).vars.get('y')).toEqual([nested(50)]);
    let groups = inventory(vars);
    for (let level = 0; level < 60; level += 1) groups = { [`g${level}`]: { children: groups } };
    expect((await loadCluster(groups)).name).toBe('1');
  });

  it('leave room for 5,000 hosts with their variables', () => {
    const vars = Object.fromEntries(Array.from({ length: 190 }, (_, index) => [`v${index}`, 'some text']));
    const hosts = Object.fromEntries(Array.from({ length: 5000 }, (_, index) => [`a${index}`, vars]));
    expect(() => sourceOptions({ agent: { hosts } }, undefined)).not.toThrow();
  });
});
