/** Fixed stories of `fleet recover` and of a full etcd. On a real k3s a Service must answer after each. */
import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { loadCluster, recover } from '../../../src/index.ts';
import { realReleases, testedReleases } from '../../fleet/k3s-artifacts.ts';
import type { NodesWanted } from '../../fleet/nodes.ts';
import { confirmed, serverFolder } from '../follow-advice.ts';
import { clusterNodes, on } from '../lab.ts';
import { randomOf } from '../random-moments.ts';
import { deployWebService } from '../web-service.ts';
import { Machines, smallQuotaBytes } from './machines.ts';
import { Operator } from './operator.ts';

const isReal = realReleases() !== undefined;
const withoutTwo = 'recover --gone server-1 --gone server-2';
let machines: Machines;
let operator: Operator;

async function ends(code: number, command: string, text = ''): Promise<string> {
  const outcome = await operator.run(command);
  expect([outcome.code, outcome.screen]).toEqual([code, expect.stringContaining(text)]);
  return outcome.screen;
}

async function screenOf(command: string): Promise<string> {
  const { stdout, stderr } = await machines.lab.cli.run(command.split(' '));
  return stdout + stderr;
}

const untilStatusSays = (text: string) =>
  expect.poll(() => screenOf('status'), { timeout: 120_000 }).toContain(text);
const starts = (...hosts: string[]) => machines.onEach(hosts, 'systemctl show -p InvocationID k3s k3s-agent');
const uidsOf = (objects: string) =>
  on(machines.lab, 'server-3', `k3s kubectl get -n kube-system ${objects} -o jsonpath={..uid}`);

/** Approves the plan, so the run stops at any danger that the plan has not named. */
async function recoverWithPlan(gone: string[] = []) {
  const { nodes, cli } = machines.lab;
  const cluster = await loadCluster(nodes.inventoryPath, {
    extraVars: { kubeconfig: cli.kubeconfig },
  });
  return recover(cluster, { gone, clusterName: 'k3s-ansible', confirm: () => true });
}

async function killAt(task: string, args: string[]): Promise<void> {
  const running = machines.lab.cli.start([...args, '--output', 'json']);
  await running.until((event) => event.kind === 'task-started' && event.task === task);
  running.kill('SIGKILL');
  await running.ended;
}

async function startsWithoutFleet(): Promise<void> {
  await machines.boot(machines.hosts);
  await expect
    .poll(async () => (await machines.lab.cli.run(['status'])).code, { timeout: 240_000, interval: 2000 })
    .toBe(0);
}

/** @param script runs on each server before the installation */
function useCluster(desired: NodesWanted, script = 'true'): void {
  beforeAll(async () => {
    machines = await Machines.start(desired);
    operator = new Operator(machines, randomOf(1));
    await machines.setQuota(smallQuotaBytes);
    await machines.onEach(machines.servers, script);
    await ends(0, 'up');
    if (isReal) await deployWebService(machines.lab.nodes, 0);
  });
  beforeEach(async ({ onTestFailed }) => {
    operator.story.length = 0;
    onTestFailed(() => void process.stdout.write(`${operator.story.join('\n')}\n`));
    await operator.write();
  });
  afterEach(async () => {
    await operator.write();
    expect(await screenOf('plan')).toContain('Nothing to change');
    const request =
      'curl -sf -m 3 --retry 40 --retry-all-errors --retry-delay 1 http://127.0.0.1:30080/index.html';
    if (isReal) await machines.onEach(machines.hosts, request);
  });
  afterAll(() => machines?.lab.stop());
}

async function curesFullEtcd(): Promise<void> {
  await machines.fillEtcd();
  await machines.onEach(['server-1'], 'systemctl restart --no-block k3s');
  await expect
    .poll(
      () =>
        on(machines.lab, 'server-1', 'journalctl -u k3s -o cat | grep -c "database space exceeded"; true'),
      { timeout: 60_000 },
    )
    .not.toBe('0');
  await untilStatusSays('ETCD_FULL');
  for (const command of ['check', 'plan'])
    expect(await screenOf(command)).toMatch(/NOSPACE.*quota-backend-bytes=\d+/s);
  await ends(1, 'rotate token', 'ETCD_FULL');
  await machines.setQuota(8 * smallQuotaBytes);
  await ends(0, 'up');
  expect(await ends(0, 'status')).not.toContain('quota');
}

/** Which members of a full etcd raise the alarm is a matter of chance. */
async function raiseAlarmOfFormerMember(): Promise<void> {
  const alarm = JSON.stringify({ action: 'ACTIVATE', memberID: '77', alarm: 'NOSPACE' });
  await on(
    machines.lab,
    'server-1',
    `cd ${serverFolder}/tls/etcd; curl -sf --cacert server-ca.crt --cert client.crt --key client.key -d '${alarm}' https://127.0.0.1:2382/v3/maintenance/alarm`,
  );
}

describe('three servers and an agent', () => {
  useCluster({ servers: 3, agents: 1 });

  test('a higher quota cures a full etcd', curesFullEtcd);

  test('a healthy cluster needs nothing, and a stopped node a start', async () => {
    await ends(0, 'recover', 'Nothing to recover');
    await machines.onEach(['server-2'], 'systemctl stop k3s');
    await ends(1, 'recover', 'Run `fleet start`');
    await ends(0, 'start');
  });

  test('a server that only the control node cannot reach is not gone', async () => {
    const rule = `INPUT -s ${machines.lab.nodes.network.gateway} -j DROP`;
    await on(machines.lab, 'server-2', `iptables -I ${rule}`);
    await ends(1, 'recover', 'SERVERS_SILENT');
    await ends(1, 'recover --gone server-2', 'server-1 still reaches server-2');
    await on(machines.lab, 'server-2', `iptables -D ${rule}`);
    await ends(64, 'recover --gone server-2', 'HOST_ALIVE');
  });

  test('a disk from before a token rotation gets the data and the token of the others', async () => {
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

  test('one of three servers continues alone, also after a kill', async () => {
    const { nodes, cli } = machines.lab;
    await machines.editInventory({ api_endpoint: nodes.node('server-1').address });
    const state = async () => [
      await uidsOf('node/server-3 node/agent-1 secret/agent-1.node-password.k3s'),
      await on(machines.lab, 'agent-1', 'pidof httpd; true'),
    ];
    const before = await state();
    await machines.powerOff(['server-1', 'server-2']);
    await untilStatusSays(`fleet ${withoutTwo}`);
    await killAt('Reset etcd to this member', [...withoutTwo.split(' '), ...confirmed]);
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

  test('the lost servers return, and join again', async () => {
    await machines.editInventory();
    await machines.powerOn();
    const before = await starts('server-3');
    await ends(1, 'status', '`fleet recover`');
    await ends(0, 'recover');
    expect(await starts('server-3')).toEqual(before);
  });

  test('two servers get new addresses', async () => {
    await machines.changeAddresses(['server-1', 'server-2']);
    await ends(0, 'recover');
  });

  test('all nodes get new addresses', async () => {
    const before = await uidsOf('nodes');
    await machines.changeAddresses(machines.hosts);
    await untilStatusSays('`fleet recover`');
    const screen = await ends(0, 'recover', 'no server has a higher revision');
    await machines.editInventory({ api_endpoint: /set api_endpoint: (\S+)/.exec(screen)?.[1] });
    expect(await uidsOf('nodes')).toBe(before);
  });

  test('the old members boot after a reset by hand', async () => {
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

  test('an agent without Node and token comes back with the quorum', async () => {
    const tokens = () => on(machines.lab, 'server-3', 'k3s token list | sed 1d | cut -c 1-6');
    const id = await tokens();
    await on(machines.lab, 'agent-1', 'systemctl stop k3s-agent');
    await on(machines.lab, 'server-3', `k3s token delete ${id} && k3s kubectl delete node agent-1`);
    await on(machines.lab, 'agent-1', 'systemctl start --no-block k3s-agent');
    await machines.changeAddresses(['server-1', 'server-2']);
    const screen = await ends(0, 'recover');
    const endpoint = /set api_endpoint: (\S+)/.exec(screen)?.[1];
    if (endpoint !== undefined) await machines.editInventory({ api_endpoint: endpoint });
    expect(await tokens()).toBe(id);
    expect(await clusterNodes(machines.lab.cli)).toMatchObject({ 'agent-1': { ready: true } });
  });

  test('all nodes start after a power cut', startsWithoutFleet);
});

/** With the first task after the datastore has the new credentials. */
describe.each([
  ['token', "Use the cluster's token"],
  ['ca', "Use the cluster's token"],
  ['encryption-keys', 'Restart k3s'],
])('an unfinished rotate %s', (what, task) => {
  useCluster({ servers: 3, agents: 1 });

  test('a server joins the quorum again', async () => {
    await killAt(task, ['rotate', what, '--yes']);
    await machines.loseDatabase(['server-2']);
    await untilStatusSays('`fleet recover`');
    await ends(1, `rotate ${what}`, 'REJOIN_NEEDED');
    await recoverWithPlan();
    await ends(1, 'status', `\`fleet rotate ${what}\``);
    await ends(0, `rotate ${what}`);
  });

  test('its server is lost with the quorum, and returns', async () => {
    await killAt('Restart k3s', ['rotate', what, '--yes']);
    await machines.powerOff(['server-1', 'server-2']);
    await ends(0, withoutTwo, `Afterwards run \`fleet rotate ${what}\``);
    await machines.powerOn();
    await ends(0, 'recover');
    await ends(0, `rotate ${what}`);
    await startsWithoutFleet();
  });
});

describe('a second fault during a rotation', () => {
  useCluster({ servers: 3, agents: 1 });

  // The stand-in runs no etcd during a reset, so its alarms cannot be disarmed then.
  test.runIf(isReal)('etcd gets full', async () => {
    await killAt("Use the cluster's token", ['rotate', 'token', '--yes']);
    await machines.fillEtcd();
    await raiseAlarmOfFormerMember();
    await untilStatusSays('ETCD_FULL');
    for (const command of ['status', 'rotate token']) await ends(1, command, '`fleet recover`');
    await ends(1, 'recover', 'quota-backend-bytes=');
    await machines.setQuota(8 * smallQuotaBytes);
    await ends(0, 'recover');
    await ends(0, 'rotate token');
  });

  test('the recovery is killed while the remaining servers are stopped', async () => {
    await killAt("Use the cluster's token", ['rotate', 'token', '--yes']);
    await machines.loseDatabase(['server-2']);
    await killAt('Wait for k3s to start', ['recover', ...confirmed]);
    await machines.onEach(machines.servers, 'systemctl stop k3s');
    await ends(0, 'recover');
    await ends(0, 'rotate token');
  });

  test('all addresses change, with the old token in the inventory', async () => {
    await machines.editInventory({ token: await on(machines.lab, 'server-1', `cat ${serverFolder}/token`) });
    await killAt('Restart k3s', ['rotate', 'token', '--yes']);
    await machines.changeAddresses(machines.hosts);
    await ends(0, 'recover');
    await ends(0, 'rotate token');
    await machines.editInventory({ token: null });
    await startsWithoutFleet();
  });
});

describe('servers with a token-file', () => {
  useCluster(
    { servers: 3, agents: 1, vars: { extra_server_args: '--token-file /root/token' } },
    'echo first-token-of-the-test > /root/token',
  );

  test('a server joins with the new token after the rotating server has lost its files', async () => {
    await killAt('Restart k3s', ['rotate', 'token', '--yes']);
    await on(machines.lab, 'server-1', `systemctl stop k3s; rm -r ${serverFolder}`);
    await ends(0, 'recover');
    await ends(0, 'rotate token');
    await startsWithoutFleet();
  });
});

describe.skipIf(isReal)('a recovery that is killed again and again', () => {
  useCluster({ servers: 3, agents: 1 });

  /** Each run repeats up to three changes, so the kills come later and later. */
  async function completes(): Promise<void> {
    const before = await operator.run('recover', 1);
    let last = before;
    for (let turn = 3; last.code === null; turn++) {
      await operator.write();
      last = await operator.run('recover', 1 + Math.floor(turn / 3));
    }
    expect([before.code, last.code]).toEqual([null, 0]);
    // A kill after the last task leaves only locks.
    if (last.screen.includes('Nothing to recover')) await ends(0, 'repair');
  }

  test('resets etcd', async () => {
    await machines.changeAddresses(machines.hosts);
    await completes();
  });

  test('lets stale servers join', async () => {
    await machines.onEach(machines.servers, 'systemctl stop k3s');
    await on(machines.lab, 'server-3', 'k3s server --cluster-reset --server= && systemctl start k3s');
    await completes();
  });
});

describe.skipIf(isReal)('an inventory in git', () => {
  useCluster({ servers: 2, agents: 0 });

  test('an old checkout ends an outage, but gives no server its manifests', async () => {
    const { inventoryPath } = machines.lab.nodes;
    const author = ['-c', 'user.name=ops', '-c', 'user.email=ops@example.com'];
    const git = (...args: string[]) =>
      execFileSync('git', ['-C', dirname(inventoryPath), ...author, ...args]);
    git('init', '-q');
    git('add', inventoryPath);
    git('commit', '-m', 'First');
    await machines.setQuota(2 * smallQuotaBytes);
    git('commit', '-am', 'Second');
    await ends(0, 'up');
    git('reset', '--hard', 'HEAD~');
    await machines.powerOff(['server-2']);
    await ends(0, 'recover --gone server-2');
    await machines.powerOn();
    await ends(1, 'recover', 'CHECKOUT_BEHIND');
    await ends(2, 'recover --check --allow-older-commit');
    git('reset', '--hard', 'ORIG_HEAD');
    await ends(0, 'recover');
  });
});

describe('a single server with etcd', () => {
  useCluster({ servers: 1, agents: 1, vars: { extra_server_args: '--cluster-init' } });

  test('status warns before etcd is full, and a higher quota cures it', async () => {
    await machines.fillEtcd(0.8 * smallQuotaBytes);
    await ends(0, 'status', 'ETCD_NEARLY_FULL');
    await curesFullEtcd();
  });

  test.runIf(isReal)('a snapshot with an alarm is restored', async () => {
    await raiseAlarmOfFormerMember();
    await on(machines.lab, 'server-1', 'k3s etcd-snapshot save --name alarmed; true');
    const name = [...(await machines.snapshots()).keys()].find((one) => one.startsWith('alarmed-'));
    expect(await machines.lab.cli.run(['snapshot', 'restore', `${name}`, ...confirmed])).toMatchObject({
      code: 0,
    });
  });

  test('it takes a new address, after a reset that has failed', async () => {
    await machines.changeAddresses(['server-1']);
    await machines.whileBroken('server-1', () => ends(1, 'recover', 'Nothing is lost'));
    await ends(0, 'recover');
  });
});

describe('a single server with SQLite', () => {
  useCluster({ servers: 1, agents: 1 });

  test('up is the cure for its new address', async () => {
    await machines.changeAddresses(machines.hosts);
    await ends(1, 'recover', 'Run `fleet up`');
    await ends(0, 'up');
    const listed = await on(machines.lab, 'server-1', 'k3s kubectl get nodes -o jsonpath={..address}');
    for (const { address } of machines.lab.nodes.nodes) expect(listed.split(' ')).toContain(address);
  });
});

describe.skipIf(isReal)('two servers with a virtual address', () => {
  useCluster({ servers: 2, agents: 0, keepalived: true });

  test('the address follows the survivor', async () => {
    const { nodes } = machines.lab;
    const api_vip = nodes.node('server-1').address.replace(/\d+$/, '250');
    await machines.editInventory({ api_vip });
    await ends(0, 'up');
    await machines.powerOff(['server-1']);
    await writeFile(
      nodes.inventoryPath,
      (await readFile(nodes.inventoryPath, 'utf8')).replace(/ +server-1:\n.*\n/, ''),
    );
    await ends(1, 'recover', 'fleet recover --gone server-1');
    await ends(0, 'recover --gone server-1');
    expect(await on(machines.lab, 'server-2', 'ip -o address')).toContain(api_vip);
  });
});

describe.skipIf(isReal)('two servers and an agent with firewalls', () => {
  useCluster({ servers: 2, agents: 1, family: 'ubuntu', vars: { manage_firewall: true } });

  test('the rules follow new addresses, and an upgrade in the inventory waits', async () => {
    await machines.onEach(machines.hosts, 'ufw allow ssh && ufw --force enable && systemctl enable ufw');
    await ends(0, 'up');
    await machines.changeAddresses(machines.hosts);
    await machines.editInventory({ k3s_version: testedReleases.minor });
    await ends(0, 'recover');
    await machines.editInventory({ k3s_version: testedReleases.first });
    expect(await on(machines.lab, 'server-1', 'ufw status')).toContain(
      machines.lab.nodes.node('server-2').address,
    );
  });

  test('a server that has missed an upgrade gets the version of the others', async () => {
    await machines.powerOff(['server-2']);
    await ends(0, 'recover --gone server-2');
    await operator.setVersion(testedReleases.minor);
    await ends(0, 'up --tolerate-down');
    await machines.powerOn();
    await ends(0, 'recover');
    expect(await on(machines.lab, 'server-2', 'k3s --version')).toContain(testedReleases.minor);
  });
});
