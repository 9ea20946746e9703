import { expect, it } from 'vitest';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { loadYaml } from '../../ansible/inventory/files-in-memory.ts';

const folder = '/etc/rancher/k3s/fleet-files';

/** @param vars from line 5 on */
async function errorsOf(...vars: readonly string[]): Promise<readonly string[]> {
  const fleet = await loadYaml(`k3s_cluster:
  children: {server: {hosts: {s1: }}, agent: {hosts: {a1: }}}
  vars:
    k3s_version: v1.35.6+k3s1
    ${vars.join('\n    ')}\n`);
  return validateFleet(fleet).errors.map(({ code, where, message }) => `${code} ${where?.line} ${message}`);
}

it.each(['../config.yaml', '/etc/passwd', 'a/b', '.hidden', '', 'a b', '-rf', 'a\n', 'a'.repeat(101)])(
  'refuses the name %j',
  async (name) => {
    expect(await errorsOf('k3s_files:', `  ${JSON.stringify(name)}: text`)).toEqual([
      `K3S_FILES 6 "k3s_files": ${JSON.stringify(name)} is not a valid file name`,
    ]);
  },
);

it.each(['', '{key-data: hidden}', '[hidden]', '010'])(
  'refuses the content %j without quoting it',
  async (content) => {
    expect(await errorsOf('k3s_files:', `  a: ${content}`)).toEqual([
      'K3S_FILES 6 "k3s_files": the content of a must be text',
    ]);
  },
);

it.each([
  `server_config_yaml: "kube-apiserver-arg: [audit-policy-file=${folder}/b.yaml]"`,
  `agent_config_yaml: {resolv-conf: ${folder}//b.yaml}`,
  `extra_agent_args: --resolv-conf ${folder}/b.yaml`,
  `registries_config_yaml: {configs: {r.example: {tls: {ca_file: ${folder}/b.yaml}}}}`,
  `extra_service_envs: [SSL_CERT_FILE=${folder}/b.yaml]`,
  `k3s_files: {a: "path: ${folder}/b.yaml"}`,
])('refuses an undeclared file in %s', async (line) => {
  expect(await errorsOf(line)).toEqual([
    `K3S_FILES 5 "${line.split(':')[0]}" names ${folder}/b.yaml, but k3s_files has no b.yaml`,
  ]);
});

it.each([
  `server_config_yaml: {agent-token-file: ${folder}/a}`,
  `extra_agent_args: --token-file ${folder}/a`,
  `extra_service_envs: [K3S_TOKEN_FILE=${folder}/a]`,
])('refuses the token in %s', async (line) => {
  expect(await errorsOf(line, 'k3s_files: {a: text}')).toEqual([
    expect.stringContaining('takes a token from a'),
  ]);
});

it('accepts declared and empty files, and paths in comments', async () => {
  const config = `server_config_yaml: "resolv-conf: ${folder}/a # was ${folder}/b"`;
  expect(await errorsOf(config, 'k3s_files: {a: "", password: text, c: !unsafe "{{ x"}')).toEqual([]);
});
