/** Fixed stories of `fleet recover`, of a full etcd and of a failed restore. */
import { readFile, writeFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { doneOnce, variant } from '../../fleet/variants.ts';
import { confirmed, serverFolder } from '../follow-advice.ts';
import { clusterNodes, on } from '../lab.ts';
import {
  curesFullEtcd,
  ends,
  killAt,
  machines,
  operator,
  recoverWithPlan,
  startsWithoutFleet,
  supersedesFailedRestore,
  untilStatusSays,
  useCluster,
  withoutTwo,
} from './stories.ts';

const starts = (...hosts: string[]) => machines.onEach(hosts, 'systemctl show -p InvocationID k3s k3s-agent');
const uidsOf = (objects: string) =>
  on(machines.lab, 'server-3', `k3s kubectl get -n kube-system ${objects} -o jsonpath={..uid}`);

async function setAdvisedEndpoint(screen: string): Promise<void> {
  const endpoint = /set api_endpoint: (\S+)/.exec(screen)?.[1];
  if (endpoint !== undefined) await machines.editInventory({ api_endpoint: endpoint });
}

describe('three servers and an agent', () => {
  useCluster({ servers: 3, agents: 1 });

  test('a higher quota cures a full etcd', curesFullEtcd);

  test('a healthy cluster needs nothing, and a stopped node a start', variant, async () => {
    await ends(0, 'recover', 'Nothing to recover');
    await machines.onEach(['server-2'], 'systemctl stop k3s');
    await ends(1, 'recover', 'Run `fleet start`');
    await ends(0, 'start');
  });

  test('a server that only the control node cannot reach is not gone', variant, async () => {
    const rule = `INPUT -s ${machines.lab.nodes.network.gateway} -j DROP`;
    await on(machines.lab, 'server-2', `iptables -I ${rule}`);
    await ends(1, 'recover', 'SERVERS_SILENT');
    await ends(1, 'recover --gone server-2', 'server-1 still reaches server-2');
    await on(machines.lab, 'server-2', `iptables -D ${rule}`);
    await ends(64, 'recover --gone server-2', 'HOST_ALIVE');
  });

  test('a disk from before a token rotation gets the data and the token of the others', variant, async () => {
    await machines.backUpDisk(['server-1']);
    await ends(0, 'rotate token');
    await operator.write();
    const state = async () => [await starts('server-2', 'server-3', 'agent-1'), await uidsOf('nodes')];
    const before = await state();
    await machines.putDiskBack(['server-1']);
    expect(await ends(1, 'up', 'fleet recover')).not.toContain('rotate token');
    await ends(1, 'status', 'server-1: its disk was put back');
    expect(await recoverWithPlan()).toMatchObject({ changed: true, source: 'server-2' });
    expect(await state()).toEqual(before);
  });

  test('two servers get new addresses', variant, async () => {
    await machines.editInventory({ api_endpoint: machines.lab.nodes.node('server-3').address });
    await ends(0, 'up');
    await machines.changeAddresses(['server-1', 'server-2']);
    await ends(0, 'recover');
  });

  test('all nodes get new addresses', async () => {
    const before = await uidsOf('nodes');
    await machines.changeAddresses(machines.hosts);
    await untilStatusSays('`fleet recover`');
    await setAdvisedEndpoint(await ends(0, 'recover', 'no server has a higher revision'));
    expect(await uidsOf('nodes')).toBe(before);
  });

  test(
    'a failed restore refuses other commands and boots, and another snapshot supersedes it',
    supersedesFailedRestore,
  );

  test('the old members boot after a reset by hand', variant, async () => {
    await machines.powerOff(['server-1', 'server-2']);
    await on(
      machines.lab,
      'server-3',
      'systemctl stop k3s; k3s server --cluster-reset --server= && systemctl start k3s',
    );
    await operator.write();
    await machines.powerOn();
    await ends(1, 'status', '`fleet recover`');
    await ends(0, 'recover');
  });

  test('an agent without Node and token comes back with the quorum', variant, async () => {
    const tokens = () => on(machines.lab, 'server-3', 'k3s token list | sed 1d | cut -c 1-6');
    const id = await tokens();
    await on(machines.lab, 'agent-1', 'systemctl stop k3s-agent');
    await on(machines.lab, 'server-3', `k3s token delete ${id} && k3s kubectl delete node agent-1`);
    await on(machines.lab, 'agent-1', 'systemctl start --no-block k3s-agent');
    await machines.changeAddresses(['server-1', 'server-2']);
    await setAdvisedEndpoint(await ends(0, 'recover'));
    expect(await tokens()).toBe(id);
    expect(await clusterNodes(machines.lab.cli)).toMatchObject({ 'agent-1': { ready: true } });
  });

  const continuesAlone = doneOnce(async () => {
    const { nodes, cli } = machines.lab;
    await machines.editInventory({ api_endpoint: nodes.node('server-1').address });
    const state = async () => [
      await uidsOf('node/server-3 node/agent-1 secret/agent-1.node-password.k3s'),
      await on(machines.lab, 'agent-1', 'pidof httpd; true'),
    ];
    const before = await state();
    await machines.powerOff(['server-1', 'server-2']);
    await untilStatusSays(`fleet ${withoutTwo}`);
    await killAt('Reset etcd', [...withoutTwo.split(' '), ...confirmed]);
    await ends(1, 'status', `Finish it: \`fleet ${withoutTwo}\``);
    const result = await recoverWithPlan(['server-1', 'server-2']);
    expect(result).toMatchObject({
      source: 'server-3',
      snapshot: expect.stringMatching(/^after-recovery-/),
      removeHosts: ['server-1', 'server-2'],
      setVariables: { api_endpoint: nodes.node('server-3').address },
    });
    await ends(
      0,
      withoutTwo,
      `remove the host server-2\n  set api_endpoint: ${nodes.node('server-3').address}`,
    );
    expect(await state()).toEqual(before);
    expect(Object.keys(await clusterNodes(cli))).toEqual(['agent-1', 'server-3']);
    const links = `stat -c %h ${serverFolder}/db-before-restore-*/etcd/member/wal/* | sort -u`;
    expect(await on(machines.lab, 'server-3', links)).toBe('1');
    await machines.editInventory(result.setVariables);
    await writeFile(
      nodes.inventoryPath,
      (await readFile(nodes.inventoryPath, 'utf8')).replaceAll(/ +server-[12]:\n.*\n/g, ''),
    );
  });

  test('one of three servers continues alone, also after a kill', continuesAlone);

  test('the lost servers return, and join again', variant, async () => {
    await continuesAlone();
    await machines.editInventory();
    await machines.powerOn();
    const before = await starts('server-3');
    await ends(1, 'status', '`fleet recover`');
    await ends(0, 'recover');
    expect(await starts('server-3')).toEqual(before);
  });

  test('all nodes start after a power cut', variant, startsWithoutFleet);
});
