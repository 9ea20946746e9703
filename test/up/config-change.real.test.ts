import { expect, test } from 'vitest';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { on, startLab } from './lab.ts';

/** The pod on the node without CoreDNS is ready only while pod traffic crosses the nodes. */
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
      - name: web
        image: "${image}"
        command: [httpd, -f, -p, '8080']
        readinessProbe: {exec: {command: [nc, -w, '1', 10.43.0.10, '53', -e, 'true']}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 1}
`;

test.skipIf(realReleases() === undefined)(
  'pods reach each other after a change of flannel-backend, after its interrupted revert, and after a boot',
  async () => {
    const vars = (backend: string) => ({
      server_config_yaml: `disable: [traefik, servicelb, metrics-server, local-storage]\nflannel-backend: ${backend}\n`,
      workload_timeout: 40,
    });
    await using lab = await startLab({ servers: 1, agents: 1, vars: vars('vxlan') });
    const kube = (args: string): Promise<string> => on(lab, 'server-1', `k3s kubectl ${args}`);
    const expectNetwork = async (mtu: number, interfaces: string): Promise<void> => {
      await kube('wait ds/web --for=jsonpath={.status.numberReady}=2 --timeout=120s');
      const ofPods = async (field: string) =>
        (await kube(`get pods -o jsonpath={.items[*].${field}}`)).split(' ');
      for (const pod of await ofPods('metadata.name')) {
        expect(await kube(`exec ${pod} -- cat /sys/class/net/eth0/mtu`)).toBe(String(mtu));
        for (const address of await ofPods('status.podIP'))
          await kube(`exec ${pod} -- nc -w 20 ${address} 8080 -e true`);
      }
      for (const node of lab.nodes.nodes)
        expect(await on(lab, node, 'ls /sys/class/net | grep flannel || true')).toBe(interfaces);
      await lab.cli.plan({ expect: 0 });
    };
    await lab.cli.up();
    const busybox = /^\S*busybox:[^@\s]+$/m.exec(await on(lab, 'server-1', 'k3s ctr images ls -q'))?.[0];
    await kube(`apply -f - <<'END'${web(busybox)}END`);
    await expectNetwork(1450, 'flannel.1');

    await lab.nodes.writeInventory(vars('host-gw'));
    await lab.cli.up();
    await expectNetwork(1500, '');

    await lab.nodes.writeInventory(vars('vxlan'));
    // Whether this fails depends on the routes that are left.
    await lab.cli.run(['up', '--yes', '--limit', 'server-1']);
    await lab.cli.up();
    await expectNetwork(1450, 'flannel.1');

    await lab.nodes.writeInventory(vars('host-gw'));
    await lab.cli.up();
    const agent = lab.nodes.node('agent-1');
    await lab.nodes.restart(agent);
    await on(lab, agent, "timeout 200 sh -c 'until ip link show cni0; do sleep 1; done'");
    await kube(
      'wait pods --all --field-selector=spec.nodeName=agent-1 --for=jsonpath={.status.containerStatuses[0].restartCount}=1 --timeout=120s',
    );
    await expectNetwork(1500, '');
  },
  900_000,
);
