import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runsVariants } from '../fleet/tiers.ts';
import { etcdSnapshot } from '../k3s/snapshots/etcd-snapshot.ts';
import { clusterNodes, kubectl, type Lab, on, restartServers, startLab } from './lab.ts';
import { onTerminal } from './terminal.ts';

/** The only server is lost, and its agent lives. */

const env = { FLEET_SNAPSHOT_PASSPHRASE: 'a passphrase of this test' };
const confirmed = ['--yes', '--confirm', 'k3s-ansible'];
const data = '/var/lib/rancher/k3s';

let lab: Lab;
let authority: string;

beforeAll(async () => {
  lab = await startLab({ servers: 1, agents: 1, vars: { token: undefined } });
  await lab.cli.up({ args: ['-e', 'agent_bootstrap_token=false'] });
  authority = await on(lab, 'server-1', `cat ${data}/server/tls/server-ca.crt`);
  const shop = path.join(lab.cli.folder, 'shop.json');
  await writeFile(shop, JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } }));
  expect(await kubectl(lab.cli, 'create', '-f', shop)).toMatchObject({ code: 0 });
});

afterAll(async () => {
  await lab?.stop();
});

/** Fetches a new snapshot, and wipes the server. */
async function fetchAndLose(): Promise<string> {
  const name = (await lab.cli.run(['snapshot', 'save'], { expect: 0 })).stdout.trim();
  await lab.cli.run(['snapshot', 'get', name, '--to', lab.cli.folder], { env, expect: 0 });
  await on(lab, 'server-1', 'k3s-uninstall.sh 2> /dev/null; rm -rf /etc/rancher /usr/local/lib/fleet');
  return path.join(lab.cli.folder, name);
}

async function expectTheOldCluster(): Promise<void> {
  expect(await clusterNodes(lab.cli)).toMatchObject({
    'server-1': { ready: true },
    'agent-1': { ready: true },
  });
  expect(await kubectl(lab.cli, 'get', 'namespace', 'shop')).toMatchObject({ code: 0 });
  expect(await on(lab, 'agent-1', `cat ${data}/agent/server-ca.crt`)).toBe(authority);
  await lab.cli.plan({ expect: 0 });
}

test('SQLite: a wrong token installs nothing, and the agent has the right one', async () => {
  const file = await fetchAndLose();
  await rm(`${file}.token.age`);
  const wrong = path.join(lab.cli.folder, 'wrong');
  await writeFile(wrong, 'the-token-of-another-cluster\n');
  const refused = await lab.cli.run(['snapshot', 'restore', file, '--token', wrong, ...confirmed], {
    expect: 1,
  });
  expect(refused.stderr).toContain('made with another token');
  expect(refused.stderr).not.toContain('[secret]');
  await on(lab, 'server-1', '[ ! -e /usr/local/bin/k3s ]');
  // As if the lost machine had had another address.
  await on(
    lab,
    'agent-1',
    `sed -i 's,^K3S_URL=.*,K3S_URL=https://127.0.0.9:6443,' /etc/systemd/system/k3s-agent.service.env`,
  );
  const { code, before, after } = await onTerminal(
    lab.cli,
    ['snapshot', 'restore', file],
    () => 'k3s-ansible',
  );
  expect(code, before + after).toBe(0);
  expect(before).toMatch(/! Reset the cluster to on-demand/);
  await expectTheOldCluster();
  await restartServers(lab);
});

test.runIf(runsVariants)(
  'etcd: a damaged file begins no cluster, also not at a boot, and the sealed token opens the right one',
  async () => {
    await lab.nodes.writeInventory({ server_config_yaml: 'cluster-init: true' });
    await lab.cli.up();
    const file = await fetchAndLose();
    const damaged = path.join(lab.cli.folder, 'damaged');
    await writeFile(damaged, etcdSnapshot('no snapshot'));
    await lab.cli.run(['snapshot', 'restore', damaged, ...confirmed], { expect: 1 });
    const back = await onTerminal(lab.cli, ['snapshot', 'restore', '--back'], () => 'k3s-ansible');
    expect(back.code, back.before + back.after).toBe(0);
    expect(await on(lab, 'server-1', 'systemctl is-enabled k3s; systemctl is-active k3s; true')).toBe(
      'disabled\ninactive',
    );
    await lab.cli.run(['snapshot', 'restore', file, ...confirmed], { env, expect: 0 });
    await expectTheOldCluster();
    // Once more, now that the server has data: the plan names all that the run does.
    await rm(file);
    const again = await onTerminal(
      lab.cli,
      ['snapshot', 'restore', path.basename(file)],
      () => 'k3s-ansible',
    );
    expect(again.code, again.before + again.after).toBe(0);
    await lab.cli.run(['reset', ...confirmed], { expect: 0 });
    await on(lab, 'server-1', '[ ! -e /var/lib/rancher ]');
  },
);
