// @module-tag variant: further cases of test/up/life/recover.e2e.test.ts
/** Fixed stories of `fleet recover` on other clusters than three plain servers. */
import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { describe, expect, test } from 'vitest';
import { testedReleases } from '../../fleet/k3s-artifacts.ts';
import { confirmed } from '../follow-advice.ts';
import { on } from '../lab.ts';
import { smallQuotaBytes } from './machines.ts';
import { curesFullEtcd, ends, isReal, machines, operator, useCluster } from './stories.ts';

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
    await machines.raiseAlarmOfFormerMember();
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
