import { describe, expect, test } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { HostView } from '../../../src/engine/step.ts';
import { configKeysDiff } from '../../../src/k3s/node/config-file.ts';
import { environmentDiff, flagsDiff, newServiceDiff } from '../../../src/k3s/node/service-diff.ts';
import { withoutSecretsOf } from '../../../src/k3s/node/shown-settings.ts';
import { publicRegistries } from '../../../src/k3s/registries/rules/registries-summary.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { planLines } from './plan-lines.ts';

async function serverWith(vars: Readonly<Record<string, unknown>>): Promise<HostView> {
  const host = (await nodesOf({}))('s1');
  return { ...host, vars: host.vars.with(vars) };
}

const path = '/etc/rancher/k3s/config.yaml';

describe('the flags of the service', () => {
  test('are compared one by one, without tokens', async () => {
    const host = await serverWith({
      extra_server_args: '--debug --node-label a=b --agent-token hunter2-new',
    });
    expect(planLines([flagsDiff(host, ['--debug', '-t', 'hunter2-old'])]).join('\n')).toMatch(
      /^- -t \[secret\]\n\+ --node-label a=b\n\+ --agent-token.\[secret\]$/,
    );
  });

  test('have no values if their variable is encrypted', async () => {
    const host = await serverWith({ extra_server_args: new Secret('--node-label "a=b" --tls-san=new') });
    expect(JSON.stringify(flagsDiff(host, ['--node-ip=old']))).not.toMatch(/a=b|new|old/);
  });

  test('hide the value that a secret replaces', async () => {
    const args = new Secret('--etcd-s3-bucket new-bucket', {
      shown: '--etcd-s3-bucket [secret]',
      parts: ['new-bucket'],
    });
    const diff = flagsDiff(await serverWith({ extra_server_args: args }), ['--etcd-s3-bucket', 'old-bucket']);
    expect(JSON.stringify(diff)).not.toMatch(/old-|new-/);
  });

  test('of a new node are those of the inventory', async () => {
    const host = await serverWith({ extra_server_args: '--debug', extra_service_envs: ['A=1'] });
    expect(planLines(newServiceDiff(host))).toEqual(['+ --debug', '+ A=1']);
  });
});

test('the environment shows no old value and no secret', async () => {
  const host = await serverWith({ extra_service_envs: ['A=new', new Secret('B="in a vault"')] });
  const before = new Map(['A', 'C', 'K3S_TOKEN'].map((name) => [name, new Secret('old')]));
  const desired = new Map(Object.entries({ A: 'new', B: 'in a vault', K3S_TOKEN: 'abc' }));
  expect(planLines(environmentDiff(host, before, desired, ['A', 'B', 'C', 'K3S_TOKEN']))).toEqual([
    '~ A=new',
    '+ B=[secret]',
    '- C',
    '~ K3S_TOKEN=[secret]',
  ]);
});

test('the environment shows no credentials of a proxy or of S3', async () => {
  const envs = ['HTTP_PROXY=me:hunter2@proxy:3128', 'AWS_ACCESS_KEY_ID=hunter3'];
  const lines = planLines(newServiceDiff(await serverWith({ extra_service_envs: envs })));
  expect(lines).toEqual(['+ HTTP_PROXY=[secret]', '+ AWS_ACCESS_KEY_ID=[secret]']);
});

describe('a config file', () => {
  test('shows its changed keys, and names a replaced secret', () => {
    expect(planLines(configKeysDiff(path, 'token: one\n', 'token: two\ndisable: [traefik]\n'))).toEqual([
      '+ disable: traefik',
      '~ token: [secret]',
    ]);
  });

  test('shows nothing if its secrets cannot be found', () => {
    expect(planLines(configKeysDiff(path, 'a: 1\n', 'a: &x hunter2\ntoken: *x\n'))).toEqual([
      '~ config.yaml: [secret]',
    ]);
  });

  test('shows nothing if its variable is encrypted', async () => {
    const text = 'node-name: hidden\n';
    const host = await serverWith({ server_config_yaml: new Secret(text) });
    const diffs = configKeysDiff(path, 'node-name: old\n', text);
    expect(planLines(diffs.map((diff) => withoutSecretsOf(host, 'server_config_yaml', diff)))).toEqual([
      '~ server_config_yaml: [secret]',
    ]);
  });
});

test('registries show mirrors and TLS, and nothing under any other key', () => {
  const after = publicRegistries(`mirrors: {example.org: {endpoint: [https://mirror]}}
configs: {mirror: {auth: {username: bob}, tls: {ca_file: /ca.pem}, other: hunter2}}
auths: {mirror: hunter2}
`);
  expect(planLines([{ subject: 'registries', syntax: 'yaml', before: undefined, after }])).toEqual([
    '+ mirrors."example.org".endpoint: https://mirror',
    '+ configs.mirror.auth: [secret]',
    '+ configs.mirror.tls.ca_file: /ca.pem',
  ]);
});
