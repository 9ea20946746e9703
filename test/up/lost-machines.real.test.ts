import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { nodeNamePath } from '../../src/k3s/rules/paths.ts';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { placeOn } from './ingress-traffic.ts';
import { type Lab, on, startLab } from './lab.ts';
import { patiently, screenOf, storage, untilOrdersAreServed, writeOrders, writeShop } from './shop.ts';

/** A person types what the screen says, until the page answers again with the data of its volume. */

describe.skipIf(realReleases() === undefined).each([
  ['SQLite', ''],
  ['etcd and host-gw', 'cluster-init: true\nflannel-backend: host-gw'],
])('the only server, with %s', (_datastore, config) => {
  let lab: Lab;

  const fleet = (command: string, code = 0) => screenOf(lab, command, code);
  const nodeNames = () =>
    on(lab, 'server-1', "k3s kubectl get nodes -o 'jsonpath={.items[*].metadata.name}'");
  const bootAs = (host: string, name: string) =>
    on(
      lab,
      host,
      `k3s-killall.sh > /dev/null 2>&1; hostname ${name}; systemctl start --no-block ${host === 'server-1' ? 'k3s' : 'k3s-agent'}`,
    );
  const replaceServer = (name: string) =>
    on(
      lab,
      'server-1',
      `k3s-uninstall.sh > /dev/null 2>&1; rm -rf /usr/local/lib/fleet /etc/rancher /var/lib/rancher/*
ip route flush root 10.42.0.0/16
hostname ${name}; tr -d - < /proc/sys/kernel/random/uuid > /etc/machine-id`,
    );

  async function install(node: string): Promise<void> {
    await lab.nodes.writeInventory({ extra_manifests: [await writeShop(lab, node)] });
    await fleet('up --yes');
    await fleet('status --wait');
  }

  beforeAll(async () => {
    const vars = { cluster_context: 'shop', server_config_yaml: `disable: [metrics-server]\n${config}` };
    lab = await startLab({ servers: 1, agents: 1, vars });
    await install('server-1');
    await writeOrders(lab);
  });
  afterAll(() => lab?.stop());

  test('keeps its Node when it boots under another host name', async () => {
    await bootAs('server-1', 'nas');
    await fleet('status --wait');
    expect(await nodeNames()).toBe('agent-1 server-1');
  });

  test.each([
    ['a boot', () => bootAs('server-1', 'nas')],
    // No pod starts on the second Node, so the bridge keeps the address of the first.
    [
      'a restart of k3s',
      () =>
        on(
          lab,
          'server-1',
          'k3s kubectl label nodes --all svccontroller.k3s.cattle.io/enablelb=true && systemctl restart k3s',
        ),
    ],
  ])('returns to its Node after %s, if its name was not pinned', async (_how, start) => {
    await on(lab, 'server-1', `rm ${nodeNamePath}`);
    await start();
    await expect.poll(nodeNames, patiently).toBe('agent-1 nas server-1');
    await on(lab, 'server-1', 'k3s kubectl wait node/server-1 --for=condition=Ready=unknown --timeout=120s');
    const screen = await fleet('status', 1);
    expect(screen).toContain('fleet up');
    expect(screen).not.toMatch(/--prune|Open it/);
    expect(await fleet('plan --prune', 2)).not.toContain('lose access');
    await fleet('up --yes');
    expect(await nodeNames()).toBe('agent-1 server-1');
    await fleet('status --wait');
    const pods =
      "pods -A --field-selector spec.nodeName=server-1,status.phase=Running -o 'jsonpath={.items[*].status.podIP}'";
    expect(await on(lab, 'server-1', `k3s kubectl get ${pods}`)).toMatch(/^(?:10\.42\.0\.\d+ ?)+$/);
    await untilOrdersAreServed(lab);
    await fleet('plan');
  });

  test('restarts an agent that hangs under another host name', async () => {
    await on(lab, 'agent-1', `rm ${nodeNamePath}`);
    await bootAs('agent-1', 'pi');
    expect(await fleet('up --yes')).toContain('agent-1: restarted k3s');
    expect(await nodeNames()).toBe('agent-1 server-1');
    await fleet('status --wait');
    await untilOrdersAreServed(lab);
  });

  test('is restored on a machine with another host name', async () => {
    await on(lab, 'server-1', 'k3s kubectl delete namespace shop');
    await install('agent-1');
    await writeOrders(lab);
    await placeOn(lab.nodes, 'server-1', ['kube-system/traefik']);
    await fleet('snapshot save');
    const [name] = JSON.parse(
      (await lab.cli.run(['snapshot', 'ls', '--output', 'json'])).stdout,
    ).snapshots.slice(-1);
    const [file] = (await fleet(`snapshot get ${name.name} --no-encrypt --without-token`)).split('\n');
    await replaceServer('spare');
    const screen = await fleet(`snapshot restore ${file} --yes --confirm shop`);
    expect(screen).toMatch(/fleet up && fleet status --wait\n$/);
    await fleet('up --yes');
    await fleet('status --wait');
    await untilOrdersAreServed(lab);
    expect(await nodeNames()).toBe('agent-1 spare');
  });

  test('is lost without a backup, and the volume of the agent survives', async () => {
    await replaceServer('server-1');
    await on(lab, 'agent-1', 'hostname agent-1');
    for (const command of ['status', 'up --yes', 'snapshot ls', 'recover --check']) {
      const screen = await fleet(command, 1);
      expect(screen).toMatch(
        new RegExp(
          `CLUSTER_DATA_LOST.* objects are lost.* ${storage}\n.*fleet reset --keep-volumes, then fleet up`,
        ),
      );
      expect(screen).not.toContain('run fleet up');
    }
    await fleet('reset --keep-volumes --yes --confirm shop');
    const old = await on(lab, 'agent-1', `echo ${storage}/pvc-*_shop_data-db-0`);
    await fleet('up --yes');
    await fleet('status --wait');
    await on(lab, 'agent-1', `cp -a ${old}/. $(ls -d ${storage}/pvc-*_shop_data-db-0 | grep -vx ${old})`);
    await untilOrdersAreServed(lab);
  });
});
