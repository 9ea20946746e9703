import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { renameServerFolder } from '../../src/k3s/rules/recovery-advice.ts';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import {
  adviceOf,
  confirmed,
  damage,
  expectHealthyWithData,
  follow,
  savedSnapshot,
  serverFolder,
  upWithData,
  whileStopped,
  withoutAddons,
} from './follow-advice.ts';
import { clusterNodes, type Lab, on, startLab } from './lab.ts';

const vars = { server_config_yaml: withoutAddons };
const rename = `mv ${serverFolder} ${serverFolder}.$(date +%s)`;

describe.skipIf(realReleases() === undefined)('the advice repairs one of two servers', () => {
  let lab: Lab;
  beforeAll(async () => {
    lab = await startLab({ servers: 2, agents: 0, vars, user: 'root' });
    await upWithData(lab);
  });
  afterEach(() => expectHealthyWithData(lab));
  afterAll(() => lab?.stop());

  test('damaged etcd data', async () => {
    await whileStopped(lab, 'server-1', damage('db/etcd/member/snap/db'));
    // The run also waits for the other server, which has no quorum.
    const up = ['up', '--yes', '--limit', 'server-1', '-e', 'node_ready_timeout=20'];
    await follow(lab, await adviceOf(lab, 'etcd data is damaged', up));
  });

  test('a server that has begun a second cluster', async () => {
    await on(lab, 'server-2', 'k3s kubectl delete node server-1');
    await whileStopped(
      lab,
      'server-1',
      `rm -r ${serverFolder} /etc/rancher/k3s/config.yaml.d; systemctl start k3s`,
    );
    expect(await adviceOf(lab, 'belong to 2 clusters')).toContain(renameServerFolder);
    await whileStopped(lab, 'server-1', rename);
    await lab.cli.up();
  });
});

test.skipIf(realReleases() === undefined)(
  'a cluster that has grown goes back to its SQLite snapshot',
  async () => {
    await using lab = await startLab({ servers: 2, agents: 0, vars, user: 'root' });
    const inventory = await readFile(lab.nodes.inventoryPath, 'utf8');
    const writeOneServer = () =>
      writeFile(lab.nodes.inventoryPath, inventory.replace(/ +server-2:\n.*\n/, ''));
    await writeOneServer();
    await upWithData(lab);
    const authority = () => on(lab, 'server-1', `cat ${serverFolder}/tls/server-ca.crt`);
    const before = await authority();
    const snapshot = await savedSnapshot(lab, 'sqlite');
    await lab.nodes.writeInventory();
    await lab.cli.up();
    const restore = ['snapshot', 'restore', snapshot, ...confirmed];
    expect((await lab.cli.run(restore, { expect: 64 })).stderr).toContain(renameServerFolder);
    const env = { FLEET_SNAPSHOT_PASSPHRASE: 'correct horse battery staple' };
    await lab.cli.run(['snapshot', 'get', snapshot, '--no-encrypt'], { expect: 0, env });
    await lab.cli.run(['stop', '--yes'], { expect: 0 });
    for (const server of lab.nodes.servers) await on(lab, server, rename);
    expect((await lab.cli.run(restore, { expect: 64, env })).stderr).toContain('all servers but server-1');
    await writeOneServer();
    await lab.cli.run(restore, { expect: 0, env });
    await lab.nodes.writeInventory();
    await lab.cli.up();
    expect(await authority()).toBe(before);
    await expectHealthyWithData(lab);
  },
);

test.skipIf(realReleases() === undefined)(
  'a server gets a new address, and then outlives the two others',
  async () => {
    await using lab = await startLab({ servers: 3, agents: 0, vars, user: 'root' });
    const rewrite = async (path: string, from: string | RegExp, to: string) =>
      writeFile(path, (await readFile(path, 'utf8')).replaceAll(from, to));
    await upWithData(lab);
    const { address } = lab.nodes.node('server-3');
    const next = address.replace(/\d+$/, '99');
    await whileStopped(
      lab,
      'server-3',
      `ip -4 address flush dev eth0 && ip address add ${next}/24 dev eth0 && ip route add default via ${lab.nodes.network.gateway} && systemctl start --no-block k3s`,
    );
    for (const path of [lab.nodes.inventoryPath, lab.nodes.knownHostsFile])
      await rewrite(path, address, next);
    await on(lab, 'server-1', 'k3s kubectl wait node/server-3 --for condition=Ready=Unknown --timeout 180s');
    await follow(lab, await adviceOf(lab, 'its address has changed'));
    await expectHealthyWithData(lab);

    for (const lost of lab.nodes.servers.slice(0, 2)) await lab.nodes.kill(lost);
    await rewrite(lab.nodes.inventoryPath, / +server-[12]:\n.*\n/g, '');
    await lab.cli.run(['recover', '--gone', 'server-1', '--gone', 'server-2', ...confirmed], { expect: 0 });
    expect(await clusterNodes(lab.cli)).toEqual({ 'server-3': expect.objectContaining({ ready: true }) });
    await on(lab, 'server-3', 'k3s kubectl get namespace precious');
  },
);
