import { expect, test } from 'vitest';
import type { FleetError } from '../../../src/core/errors.ts';
import { normalizeValue } from '../../../src/k3s/inventory/normalize-value.ts';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { loadIni, loadYaml } from '../../ansible/inventory/files-in-memory.ts';

const inventory = (vars: string, own = ''): string =>
  `server:\n  hosts: {s1: {${own}}}\n  vars:\n    k3s_version: v1.33.4+k3s1\n    ${vars}\n`;

async function errorsOf(text: string, load = loadYaml): Promise<readonly FleetError[]> {
  return validateFleet(await load(text, { normalizeValue })).errors;
}

/** The source at the position of each error, as long as the expected text. */
function textsAt(
  text: string,
  errors: readonly FleetError[],
  expected: readonly string[],
): readonly string[] {
  return errors.map(({ where: { line = 0, column = 0 } = {} }, index) =>
    (text.split('\n')[line - 1] ?? '').slice(column - 1).slice(0, expected[index]?.length),
  );
}

test.each<[string, readonly string[]]>([
  ['node_labels: ["a=b c", ok=1, "d=e f"]', ['"a=b c"', '"d=e f"']],
  ['node_labels:\n      # a=b c\n      - a=b c\n      - a=b c', ['a=b c', 'a=b c']],
  ['node_labels: {a: b c, ok: 1, d: e f}', ['a: b', 'd: e']],
  ['node_labels: a=b c,ok=1,d=e f', ['a=b c', 'd=e f']],
  ['node_taints: [a=b, {key: c, effect: Never}]', ['a=b', '{key']],
  ['opt_tls_san: ["ok.org fine.org", a!b, c!d]', ['a!b', 'c!d']],
  ['opt_tls_san: [{a: 1}, [b], c!d]', ['{a', '[b]', 'c!d']],
  ['node_ip: 10.0.0.256,10.0.0.257', ['10.0.0.256', '10.0.0.257']],
  ['firewall_api_clients: [office, any, home]', ['office', 'home']],
  ['api_vip: [one, two]', ['one', 'two']],
  ['extra_service_envs: [A=1, b, MY-C=2]', ['b,', 'MY-C']],
  ['extra_install_envs: {A: [1], B: 2, C: [3]}', ['A:', 'C:']],
  ['maintenance_window: [weekends, nights]', ['weekends', 'nights']],
  ['workload_exempt: [web, a/b, Shop/db]', ['web', 'Shop/db']],
  ['pause_after: {agents: 1m, servers: soon}', ['agents', 'servers']],
  ['extra_manifests: [traefik.yaml, ok.yaml, My.yaml]', ['traefik', 'My.yaml']],
  ['extra_server_args: --disable=traefk,servicelbb', ['traefk', 'servicelbb']],
  ['server_config_yaml: |\n      node-taint:\n        - a=b\n        - c=d', ['a=b', 'c=d']],
  ['charts: [{name: A}, 5, {name: b, x: 1, z: 2}]', ['5', '{name: A', 'x: 1', 'z: 2']],
  ['charts: [{name: a, chart: ./a, wait: soon, state: gone}]', ['wait', 'state']],
  ['charts: [{name: metallb, addresses: [one, two]}]', ['one', 'two']],
  ['node_labels: [a]\n    charts: [{name: B}]', ['a]', '{name: B']],
])('reports each invalid entry of %s at its position', async (vars, expected) => {
  const text = inventory(vars);
  expect(textsAt(text, await errorsOf(text), expected)).toEqual(expected);
});

test('finds the label of a group behind those of the host, and in an INI inventory', async () => {
  const yaml = inventory('node_labels: [a=b c]', 'node_labels: [d=e f]');
  const ini = '[server]\ns1\n[server:vars]\nk3s_version=stable\nnode_labels=["a=b c", "d=e f"]\n';
  const expected = ['a=b c', 'd=e f'];
  expect(textsAt(yaml, await errorsOf(yaml), expected)).toEqual(expected);
  expect(textsAt(ini, await errorsOf(ini, loadIni), expected)).toEqual(expected);
});

test.each([
  ['node_labels: [a=b c]', /its value contains a space .* \| Remove it, or replace it/],
  ['node_labels: [a@b=c]', /its key contains "@"/],
  ['node_labels: [Example.org/a=b]', /its prefix contains "E".*lower-case/],
  ['node_labels: [a=b-]', /its value ends with "-"/],
  [`node_labels: [a=${'b'.repeat(64)}]`, /64 characters \| Shorten the value to 63/],
  ['node_labels: ["disk: ssd"]', /no "=" .* \| Write disk=ssd\./],
  ['node_taints: ["a=b c:NoSchedule"]', /its value contains a space/],
  ['node_taints: ["a=b:NoShedule"]', /Did you mean a=b:NoSchedule\?/],
  ['extra_server_args: --node-label=a=b@c', /its value contains "@"/],
  ['extra_service_envs: [MY-NAME=1]', /Use only letters, digits and "_" in the name/],
  ['workload_exempt: [Shop/db]', /Use only lower-case letters/],
  ['maintenance_window: Sat 02:00-05:00 Europe/Berln', /time zone Europe\/Berln is unknown/],
])('says what is wrong with %s', async (vars, expected) => {
  const errors = await errorsOf(inventory(vars));
  expect(errors.map(({ message, fix }) => `${message} | ${fix}`)).toEqual([expect.stringMatching(expected)]);
});

test.each(['node_labels', 'opt_tls_san', 'charts'])(
  'reports 20 errors of a huge %s, and counts the rest',
  async (name) => {
    const entries = Array.from({ length: 1020 }, (_, index) => `a!${index}`);
    const errors = await errorsOf(inventory(`${name}: [${entries.join(', ')}]`));
    expect(errors).toHaveLength(20);
    expect(errors.at(-1)?.message).toMatch(/\(and 1,000 more in this variable\)$/);
  },
);

test('ciphertext of sops inside a setting is refused', async () => {
  const errors = await errorsOf(
    inventory('server_config_yaml: "agent-token: ENC[AES256_GCM,data:AA==,type:str]"'),
  );
  expect(errors).toMatchObject([{ code: 'SOPS_METADATA_MISSING', where: { line: 5 } }]);
});

test.each([
  ['registries_config_yaml: %', 'contains ciphertext of sops'],
  ['charts: [{name: traefik, values: %}]', 'values that sops has encrypted'],
])('a file of sops that a lookup has read is refused in %s', async (vars, message) => {
  const file = `'{"a": "ENC[AES256_GCM,data:AA==]", "sops": {"mac": "ENC[AES256_GCM,data:AA==]"}}'`;
  for (const value of ['{{ file }}', '{{ file | from_json }}']) {
    const errors = await errorsOf(inventory(`file: ${file}\n    ${vars.replace('%', `"${value}"`)}`));
    expect(errors.map((error) => error.message)).toEqual([expect.stringContaining(message)]);
  }
});

test('a long label stays whole in its error, so that a secret in it can be masked', async () => {
  const [error] = await errorsOf(inventory(`node_labels: [k=${'x'.repeat(480)}]`));
  expect(error?.message).toContain('x'.repeat(480));
});
