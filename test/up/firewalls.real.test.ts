import { writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { kubectl, on, startLab } from './lab.ts';
import { enableFirewall, withoutAddons } from './virtual-lab.ts';

const web = (image: string | undefined): string => `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - {name: web, image: "${image}", command: [httpd, -f, -p, '8080'], ports: [{containerPort: 8080, hostPort: 80}]}
`;

test.skipIf(realReleases() === undefined).each([
  ['firewalld', 'vxlan', 'rocky'],
  ['firewalld', 'host-gw', 'rocky'],
  ['ufw', 'vxlan', 'ubuntu'],
  ['nftables', 'vxlan', 'arch'],
] as const)(
  'a cluster grows behind %s with %s, and its pods reach each other, the API and the kubelets',
  async (firewall, backend, family) => {
    await using lab = await startLab({
      servers: 1,
      agents: 1,
      family,
      vars: { server_config_yaml: `${withoutAddons}flannel-backend: ${backend}\n` },
    });
    await Promise.all(lab.nodes.nodes.map((node) => on(lab, node, enableFirewall[firewall])));
    const kube = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await kubectl(lab.cli, ...args);
      expect(code, `${args.join(' ')}: ${stderr}`).toBe(0);
      return stdout;
    };
    const inventory = parse(lab.nodes.inventoryText({}));
    delete inventory.k3s_cluster.children.agent;
    await writeFile(lab.nodes.inventoryPath, stringify(inventory));
    await lab.cli.up();
    const busybox = /^\S*busybox:[^@\s]+$/m.exec(await on(lab, 'server-1', 'k3s ctr images ls -q'))?.[0];
    await on(lab, 'server-1', `k3s kubectl apply -f - <<'END'${web(busybox)}END`);
    const untilPods = (count: number) =>
      on(
        lab,
        'server-1',
        `k3s kubectl wait ds/web --for=jsonpath={.status.numberReady}=${count} --timeout=300s`,
      );
    await untilPods(1);

    await lab.nodes.writeInventory({});
    await lab.cli.up();
    await untilPods(2);
    const ofPods = async (field: string) =>
      (await kube('get', 'pods', '-o', `jsonpath={.items[*].${field}}`)).split(' ');
    const targets = [
      '10.43.0.1 443',
      `${lab.nodes.node('server-1').address} 6443`,
      ...lab.nodes.nodes.map(({ address }) => `${address} 10250`),
      ...(await ofPods('status.podIP')).map((address) => `${address} 8080`),
    ];
    for (const pod of await ofPods('metadata.name'))
      for (const target of targets) await kube('exec', pod, '--', 'sh', '-c', `nc -w 20 ${target} -e true`);
    for (const address of await ofPods('status.podIP'))
      for (const node of lab.nodes.nodes)
        await on(lab, node, `timeout 20 bash -c ': <> /dev/tcp/${address}/8080'`);
    for (const { address } of lab.nodes.nodes) expect((await fetch(`http://${address}/`)).status).toBe(404);
    await lab.cli.plan({ expect: 0 });
  },
);
