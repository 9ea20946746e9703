import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { nodeNamePath } from '../../src/k3s/rules/paths.ts';
import { type Lab, on, startLab } from './lab.ts';
import { patiently, screenOf, storage } from './shop.ts';

/** One cluster loses objects, its host names, and at last its only server. lost-machines.real.test.ts also requests pages. */

describe('a cluster with one server', { concurrent: false }, () => {
  let lab: Lab;

  const fleet = (command: string, code = 0) => screenOf(lab, command, code);
  const kubectl = (args: string) => on(lab, 'server-1', `k3s kubectl ${args}`);
  const nodeNames = () => kubectl("get nodes -o 'jsonpath={.items[*].metadata.name}'");
  const volume = `${storage}/pvc-1_shop_data`;
  const replaceServer = (name: string) =>
    on(
      lab,
      'server-1',
      `k3s-uninstall.sh > /dev/null 2>&1; rm -rf /usr/local/lib/fleet /etc/rancher /var/lib/rancher/*
hostname ${name}; tr -d - < /proc/sys/kernel/random/uuid > /etc/machine-id`,
    );

  beforeAll(async () => {
    const vars = {
      cluster_context: 'shop',
      server_config_yaml: 'disable: [traefik, servicelb, metrics-server]',
    };
    lab = await startLab({ servers: 1, agents: 1, vars });
    const manifest = join(lab.nodes.directory, 'shop.yaml');
    await writeFile(
      manifest,
      'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: prices, namespace: default}\n',
    );
    await lab.nodes.writeInventory({ extra_manifests: [manifest] });
    await fleet('up --yes');
  });
  afterAll(() => lab?.stop());

  test('gets a deleted object of a manifest back', async () => {
    await kubectl('delete configmap prices');
    expect(await fleet('plan', 2)).toContain('shop.yaml again, to create ConfigMap default/prices');
    await fleet('up --yes');
    await kubectl('get configmap prices');
  });

  test('names a claim without its directory', async () => {
    const affinity = '{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [agent-1]}]}';
    await kubectl(`apply -f - <<'END'
apiVersion: v1
kind: PersistentVolume
metadata: {name: pvc-1}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  claimRef: {namespace: shop, name: data, uid: c1}
  local: {path: ${volume}}
  nodeAffinity: {required: {nodeSelectorTerms: [${affinity}]}}
END`);
    const lost = `shop/data: ${volume} does not exist on agent-1`;
    expect(await fleet('status', 1)).toContain(lost);
    const screen = await fleet('up --yes');
    expect(screen.split(lost)).toHaveLength(2);
    expect(screen).not.toContain('is ready');
    await on(lab, 'agent-1', `mkdir -p ${volume} && echo 17 > ${volume}/orders`);
    await fleet('status');
  });

  test('reports a refused reboot at once', async () => {
    await on(lab, 'agent-1', 'systemctl mask reboot.target');
    expect(await fleet('reboot --yes --limit agent-1', 1)).toMatch(/REBOOT_REFUSED.*refused to reboot: \w/);
    await on(lab, 'agent-1', 'systemctl unmask reboot.target');
    await fleet('up --yes');
  });

  test('returns to the first Node of a server that has started under another host name', async () => {
    await on(
      lab,
      'server-1',
      `grep server-1 ${nodeNamePath} && rm ${nodeNamePath} && hostname nas && systemctl restart k3s`,
    );
    await expect.poll(nodeNames, patiently).toBe('agent-1 nas server-1');
    await on(
      lab,
      'server-1',
      `mkdir -p /run/flannel; echo FLANNEL_SUBNET=10.42.2.1/24 > /run/flannel/subnet.env
ip link add cni0 up type bridge; ip address add 10.42.0.1/24 dev cni0; ip route replace 10.42.0.0/24 dev eth0`,
    );
    await fleet('up --yes --prune');
    await on(lab, 'server-1', '! grep 10.42.2. /run/flannel/subnet.env');
    expect(await on(lab, 'server-1', 'ip route get 10.42.0.5; ip link delete cni0')).toContain('dev cni0');
    expect(await nodeNames()).toBe('agent-1 server-1');
    await fleet('plan');
  });

  test('restarts an agent that hangs under another host name', async () => {
    await on(
      lab,
      'agent-1',
      `rm ${nodeNamePath}; systemctl stop k3s-agent; hostname pi; systemctl start --no-block k3s-agent`,
    );
    expect(await fleet('up --yes')).toContain('agent-1: restarted k3s');
    expect(await nodeNames()).toBe('agent-1 server-1');
  });

  test('loses the Node of a server that a restore has replaced', async () => {
    await fleet('snapshot save');
    const [{ name }] = JSON.parse(
      (await lab.cli.run(['snapshot', 'ls', '--output', 'json'])).stdout,
    ).snapshots.slice(-1);
    const [file] = (await fleet(`snapshot get ${name} --no-encrypt --without-token`)).split('\n');
    await replaceServer('spare');
    expect(await fleet(`snapshot restore ${file} --yes --confirm shop`)).toMatch(
      /fleet up && fleet status --wait\n$/,
    );
    expect(await nodeNames()).toBe('agent-1 spare');
  });

  test('gets one answer from all commands without a backup, and keeps its volumes', async () => {
    await replaceServer('server-1');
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
    await fleet('up --yes');
    expect(await on(lab, 'agent-1', `cat ${volume}/orders`)).toBe('17');
  });
});
