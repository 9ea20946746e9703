import { execFileSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { configPartsFolder } from '../../../src/k3s/facts/kept.ts';
import { certifiedNodeName, type NodeIdentity, nodeIdentity } from '../../../src/k3s/facts/node-identity.ts';
import { k3sHostNameStep } from '../../../src/k3s/host/host-name.ts';
import { pinNodeName } from '../../../src/k3s/node/registered-name.ts';
import { registrationCheck } from '../../../src/k3s/preflight/identity-findings.ts';
import { configPath } from '../../../src/k3s/rules/paths.ts';
import { bundledTasks, operationPlaybooks } from '../operation/bundled-tasks.ts';
import { findingsOf } from '../preflight/checked-host.ts';
import { actionsIn, decided, nodesOf, settled } from '../rules/inventory-of.ts';
import { running } from '../rules/seen-of.ts';
import { execStart, type Files, hostWithUnit, service } from './host-with-unit.ts';
import { MovedRoot } from './moved-root.ts';

describe('the registered name', () => {
  const fact = nodeIdentity('/srv');
  const password = { '/etc/rancher/node/password': 'x' };
  const hostWith = (name: string, files: Files): MovedRoot => {
    const root = new MovedRoot({ '/srv/agent/key': '', ...files });
    const request =
      'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out client-kubelet.crt -subj';
    execFileSync('openssl', [...request.split(' '), `/O=system:nodes/CN=system:node:${name}`], {
      cwd: root.path('/srv/agent'),
      stdio: 'ignore',
    });
    return root;
  };

  test.each(['a', 'node-10', 'a-long-name-of-a-node-100.rack-20.example.org'])(
    '%s is read from the certificate',
    (name) => {
      const root = hostWith(name, password);
      expect(root.ask(fact).registered).toBe(name);
      expect(
        execFileSync('sh', ['-c', `busybox ${certifiedNodeName(root.path('/srv')).text}`], {
          encoding: 'utf8',
        }),
      ).toBe(name);
    },
  );

  test('is unknown for a new host, a reinstalled one, and an invalid name', () => {
    for (const root of [new MovedRoot(password), hostWith('old', {}), hostWith('pi_one', password)])
      expect(root.ask(fact).registered).toBeUndefined();
  });

  test('is pinned without a new timestamp, and outlives the certificate', () => {
    const root = new MovedRoot({ [`${configPartsFolder}/a.yaml`]: '' });
    const modified = (): number => statSync(root.path(configPartsFolder)).mtimeMs;
    const before = modified();
    root.run(pinNodeName('010').script);
    expect(root.ask(fact)).toMatchObject({ registered: '010', pinned: '010' });
    expect(modified()).toBe(before);
  });
});

interface Case {
  readonly name?: Partial<NodeIdentity>;
  readonly files?: Files;
  readonly vars?: Readonly<Record<string, unknown>>;
  readonly args?: object;
}

describe('the node s1', () => {
  const renamed = { inUse: 'nas', onDisk: 'nas' };
  const dropIn = '/etc/systemd/system/k3s.service.d/a.conf';
  const inputs = async ({
    name,
    files = {},
    vars = {},
    args = {},
  }: Case): Promise<Parameters<typeof decided>> => [
    k3sHostNameStep,
    {
      ...hostWithUnit(files),
      service: running,
      name: { inUse: 's1', onDisk: 's1', registered: 's1', ...name },
    },
    (await nodesOf({ vars }))('s1'),
    args,
  ];

  test.each<[string, Case]>([
    ['its host was renamed', { name: renamed }],
    ['hostname has the new name too', { name: { inUse: 'nas' }, args: { name: 'nas' } }],
    ['/etc/hostname was edited', { name: { onDisk: 'nas', isOnDiskNewer: true } }],
    ['a reboot renames its host', { name: { onDisk: 'nas' }, args: { before: 'reboot' } }],
    [
      'node-name leaves the unit',
      {
        name: renamed,
        files: {
          '/etc/systemd/system/k3s.service': service('ExecStart=/usr/local/bin/k3s server --node-name s1'),
        },
      },
    ],
    ['a rollback would remove node-name', { name: renamed, vars: { server_config_yaml: 'node-name: s1' } }],
  ])('has its name pinned if %s', async (_name, given) => {
    const all = await inputs(given);
    expect(actionsIn(decided(...all))[0]).toContain('write node-name: s1');
    expect(settled(...all).verdict).toBe('unchanged');
  });

  test.each<[string, Case]>([
    ['only the case differs', { name: { inUse: 'S1' } }],
    ['/etc/hostname has always differed', { name: { onDisk: 'localhost' } }],
    ['a file on the host names it', { name: renamed, files: { [configPath]: 'node-name: s1' } }],
    [
      'k3s appends an ID',
      { name: { registered: 's1-0a1b2c3d' }, files: { [configPath]: 'with-node-id: true' } },
    ],
    [
      'a restart does not apply the inventory',
      { vars: { server_config_yaml: 'node-name: b' }, args: { before: 'restart' } },
    ],
  ])('needs nothing if %s', async (_name, given) => {
    expect(decided(...(await inputs(given))).verdict).toBe('unchanged');
  });

  test.each<[string, Case]>([
    ['the inventory', { vars: { server_config_yaml: 'node-name: b' } }],
    ['the inventory', { name: renamed, vars: { extra_server_args: '--node-name %H' } }],
    [configPath, { files: { [configPath]: 'node-name: b' }, args: { before: 'restart' } }],
    [dropIn, { files: { [dropIn]: execStart('server --node-name b') } }],
    [dropIn, { files: { [dropIn]: service('Environment=K3S_NODE_NAME=b') } }],
    ['its host name', { name: renamed, files: { [configPath]: 'with-node-id: true' } }],
    ['its host name', { name: renamed, files: { [dropIn]: execStart('server -c /other.yaml') } }],
  ])('refuses another name from %s', async (place, given) => {
    expect(decided(...(await inputs(given)))).toMatchObject({
      code: 'NODE_NAME_CHANGED',
      because: expect.stringContaining(place),
    });
  });

  test('may get its host name back', async () => {
    expect(settled(...(await inputs({ name: renamed, args: { name: 's1' } }))).verdict).toBe('unchanged');
  });

  test('does not pass its name to a renamed clone', async () => {
    const identity = { inUse: 's2', onDisk: 's2', hasHostnamectl: true, registered: 's1' };
    const clone = {
      name: 's2',
      answers: { identity, installation: hostWithUnit({}).there, service: running },
    };
    expect(await findingsOf(registrationCheck, [clone])).toMatchObject([{ isMended: true }]);
    expect(await findingsOf(registrationCheck, [{ name: 's1' }, clone])).toMatchObject([
      { severity: 'error' },
    ]);
  });
});

test('every playbook that restarts a node keeps its name first', async () => {
  const unprotected: string[] = [];
  for (const playbook of operationPlaybooks) {
    const steps = (await bundledTasks(playbook)).map(({ step }) => step.name);
    const [before = ''] = steps.join(' ').split('k3s_host_name');
    if (/\b(?:k3s_(?:running|service|certificates|quorum|restore_started)|reboot)\b/.test(before))
      unprotected.push(playbook);
  }
  // It starts nothing.
  expect(unprotected).toEqual(['stop']);
});
