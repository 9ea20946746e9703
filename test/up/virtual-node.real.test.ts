import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { k3sArtifacts, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { endedAs } from './fleet-cli.ts';
import {
  enableFirewall,
  openedPorts,
  reachedPorts,
  startVirtualLab,
  type VirtualLab,
} from './virtual-lab.ts';

/** The life of a cluster with a real k3s on a real kernel. Each test continues from the one before. */

const { first, patch, minor } = testedReleases;
const next = patch || minor;

/** Burstable, so it may swap. */
const web = (image: string): string => `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: ${image}
        command: [sh, -c, 'echo hello > /tmp/index.html && exec httpd -f -h /tmp']
        resources: {requests: {memory: 64Mi}, limits: {memory: 128Mi}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
`;

describe.skipIf(realReleases() === undefined)(
  'a real k3s on the virtual node, behind ufw and with swap: limited',
  () => {
    let lab: VirtualLab;
    const kubectl = (args: string) => lab.node.run(`k3s kubectl ${args}`);
    const kubeletVersion = () => kubectl('get node server-1 -o jsonpath={.status.nodeInfo.kubeletVersion}');

    beforeAll(async () => {
      const { directory } = await k3sArtifacts([first, next]);
      lab = await startVirtualLab({
        vars: {
          airgap_dir: directory,
          swap: 'limited',
          manage_firewall: true,
          // Each add-on costs an emulated processor minutes.
          server_config_yaml: 'disable: [traefik, servicelb, metrics-server, local-storage]\n',
        },
      });
      await lab.node.run(enableFirewall.ufw);
    });
    afterAll(() => lab?.node.stop());

    /** After a reboot the API calls a pod ready that does not run yet, so the request is repeated. */
    async function expectPodServes(): Promise<void> {
      const inPod =
        'timeout 20 wget -qO- http://web.default.svc.cluster.local. && cat /proc/self/attr/current /sys/fs/cgroup/memory.swap.max';
      const output = await lab.node.run(
        `timeout 1200 sh -c 'until answer=$(k3s kubectl exec deployment/web -- sh -c "${inPod}"); do sleep 10; done; echo "$answer"'`,
      );
      expect(output.split('\n')).toEqual([
        'hello',
        'cri-containerd.apparmor.d (enforce)',
        expect.stringMatching(/^[1-9]\d+$/),
      ]);
    }

    test('up: a pod under AppArmor may swap, and reaches its Service by name', async () => {
      await lab.fleet('up', '--yes');
      const images = (await lab.node.run('k3s ctr images ls -q')).split('\n');
      const busybox = images.find((image) => /busybox:[^@]+$/.test(image));
      await kubectl(`apply -f - <<'END'${web(busybox ?? 'no busybox among the images of the release')}END`);
      await expectPodServes();
      expect(await reachedPorts(lab.node)).toEqual(openedPorts);
    });

    test('up again changes nothing', async () => {
      expect(endedAs((await lab.fleet('up', '--yes')).events, 'changed')).toEqual([]);
    });

    test('an upgrade', async () => {
      expect(await kubeletVersion()).toBe(first);
      await lab.node.writeInventory({ k3s_version: next });
      await lab.fleet('up', '--yes');
      expect(await kubeletVersion()).toBe(next);
      await expectPodServes();
    });

    test('reboot: the pod serves again, behind the same rules', async () => {
      const boot = await lab.node.bootId();
      await lab.fleet('reboot', '--yes');
      expect(await lab.node.bootId()).not.toBe(boot);
      await expectPodServes();
      expect(await reachedPorts(lab.node)).toEqual(openedPorts);
    });

    test('reset leaves no process, mount, interface, rule or file of k3s', async () => {
      await lab.fleet('reset', '--yes', '--confirm', 'k3s-ansible');
      const traces =
        await lab.node.run(`pgrep -l 'k3s|containerd|httpd|coredns'; grep -E 'k3s|kubelet' /proc/mounts
ip -o link | grep -E 'cni0|flannel|veth'; iptables-save | grep -E 'KUBE-|CNI-|FLANNEL'; ufw show added | grep fleet
ls -d /var/lib/rancher /var/lib/kubelet /etc/rancher /usr/local/bin/k3s 2> /dev/null; true`);
      expect(traces).toBe('');
    });
  },
);
