import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { loadCluster, status } from '../../src/index.ts';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { deployPage } from './ingress-traffic.ts';
import { type Lab, on, startLab } from './lab.ts';
import { busybox, patiently, screenOf, storage, writeOrders, writeShop } from './shop.ts';

/** Exit code 0 of `status`, and "ready" of `up`, on a k3s with all its add-ons. */

describe.skipIf(realReleases() === undefined)('the health of a real k3s', () => {
  let lab: Lab;

  const fleet = (command: string, code = 0) => screenOf(lab, command, code);
  const kubectl = (args: string) => on(lab, 'server-1', `k3s kubectl ${args}`);
  const system = (args: string) => kubectl(`-n kube-system ${args}`);
  const afterwards = (undo: () => Promise<unknown>) => onTestFinished(async () => void (await undo()));
  const dnsNode = () => system("get pods -l k8s-app=kube-dns -o 'jsonpath={.items[0].spec.nodeName}'");

  async function untilStatusFails(cause: RegExp): Promise<void> {
    await expect.poll(async () => (await lab.cli.run(['status'])).stderr, patiently).toMatch(cause);
    expect(await fleet('status', 1)).toMatch(cause);
  }

  async function cutPower(nodes = lab.nodes.nodes): Promise<void> {
    await Promise.all(nodes.map((node) => lab.nodes.kill(node)));
    await Promise.all(nodes.map((node) => lab.nodes.start(node)));
  }

  beforeAll(async () => {
    lab = await startLab({ servers: 1, agents: 1 });
    await lab.nodes.writeInventory({ extra_manifests: [await writeShop(lab, 'agent-1')] });
  });
  afterAll(() => lab?.stop());

  test('a new cluster is healthy from the end of up on, and during a rollout', async () => {
    await fleet('up --yes');
    while ((await fleet('status')).includes('still starting'));
    await fleet('status --wait');
    await writeOrders(lab);
    await deployPage(lab.nodes, 'pair', 2);
    await kubectl('rollout restart deployment/pair');
    do await fleet('status');
    while (!(await kubectl('rollout status deployment/pair --watch=false')).includes('successfully'));
  });

  describe('after a fault', () => {
    beforeEach(() => {
      afterwards(() => lab.cli.run(['status', '--wait', '--timeout', '3m'], { expect: 0 }));
    });

    test('CoreDNS is scaled to 0', async () => {
      await system('scale deployment/coredns --replicas=0');
      afterwards(() => system('scale deployment/coredns --replicas=1'));
      await untilStatusFails(/cluster DNS has no ready pod: CoreDNS is scaled to 0/);
      await fleet('status --wait --timeout 2s', 1);
      expect(await status(await loadCluster(lab.nodes.inventoryPath))).toMatchObject({
        healthy: false,
      });
      expect(await fleet('up --yes')).not.toContain('is ready');
    });

    test.each([
      ['is deleted', 'delete service kube-dns', /its Service was deleted; .* run fleet restart/],
      [
        'selects other pods',
        `patch service kube-dns -p '{"spec": {"selector": {"k8s-app": "other"}}}'`,
        /does not select the pods of CoreDNS/,
      ],
    ])('the Service of cluster DNS %s', async (_name, command, cause) => {
      await system(command);
      afterwards(() => fleet('restart --yes --limit server-1'));
      await untilStatusFails(cause);
      expect(await fleet('up --yes')).toContain('without cluster DNS');
    });

    test.each(['coredns', 'traefik'])('%s crashes', async (addon) => {
      const patch =
        '[{"op": "add", "path": "/spec/template/spec/containers/0/args/0", "value": "--no-such-flag"}]';
      await system(`patch deployment/${addon} --type=json -p '${patch}'`);
      afterwards(() => system(`rollout undo deployment/${addon}`));
      await untilStatusFails(/NOT_WELL.*\n.*(?:cluster DNS|kube-system\/traefik).* it exits with code/);
      if (addon === 'traefik') expect(await fleet('up --yes')).toMatch(/runs k3s \S+ without traefik/);
    });

    test('a database is Pending, unless it is exempt', async () => {
      afterwards(() => kubectl('-n shop rollout undo statefulset/db && k3s kubectl -n shop delete pod db-0'));
      await kubectl(
        `-n shop patch statefulset db -p '{"spec": {"template": {"spec": {"nodeSelector": {"disk": "none"}}}}}'`,
      );
      await untilStatusFails(/shop\/db: 0 of 1 run, it cannot be scheduled/);
      expect(await fleet('up --yes')).toMatch(/is ready: .*\nNot running: shop\/db\./);
      expect(await fleet('status -e workload_exempt=shop/*')).toMatch(/^Pods +shop\/db/m);
    });

    test("a CronJob's latest run has failed, until it is suspended", async () => {
      const job = `{backoffLimit: 0, template: {spec: {restartPolicy: Never, containers: [{name: a, image: '${busybox}', command: ['false']}]}}}`;
      await kubectl(`apply -f - <<'END'
---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: backup}, spec: {schedule: '* * * * *', jobTemplate: {spec: ${job}}}}
END`);
      await untilStatusFails(/default\/backup: its latest run, the Job backup-\d+, has failed/);
      await kubectl(`patch cronjob backup -p '{"spec": {"suspend": true}}'`);
    });

    test('a volume has no directory', async () => {
      await on(lab, 'agent-1', `mv ${storage} ${storage}.away`);
      afterwards(() => on(lab, 'agent-1', `mv ${storage}.away ${storage}`));
      const lost = /VOLUME_DATA_MISSING.*\n +shop\/data-db-0: \S+ does not exist on agent-1/;
      expect(await fleet('status', 1)).toMatch(lost);
      expect(await fleet('plan')).toMatch(lost);
      expect(await fleet('up --yes')).toMatch(/the data of shop\/data-db-0 is missing\./);
    });

    test('the namespace of a manifest is deleted', async () => {
      await fleet('drift');
      await kubectl('delete namespace shop');
      expect(await fleet('drift', 2)).toContain('StatefulSet shop/db');
      expect(await fleet('plan', 2)).toContain('new claims are empty: shop/data-db-0');
      await fleet('up --yes');
      await kubectl('-n shop rollout status statefulset/db --timeout=300s');
      await fleet('plan');
    });

    test('kube-dns points at a wrong port, beside an unrelated NetworkPolicy', async () => {
      const port = (to: number) =>
        system(
          `patch service kube-dns --type=json -p '[{"op": "replace", "path": "/spec/ports/0/targetPort", "value": ${to}}]'`,
        );
      await kubectl(`apply -f - <<'END'
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny, namespace: kube-public}, spec: {podSelector: {}, policyTypes: [Ingress, Egress]}}
END`);
      await port(54);
      afterwards(() => port(53));
      await untilStatusFails(
        /does not reach cluster DNS at \S+ port 53\/udp \(.*has the rule of the Service/,
      );
      await fleet('up --yes', 1);
    });

    test.each([
      ['DNS is rejected', 'iptables -? FORWARD -p udp --dport 53 -j REJECT', /cluster DNS/],
      [
        'pods are rejected',
        'iptables -? FORWARD -i cni0 -m conntrack --ctstate NEW -j REJECT',
        /cluster DNS/,
      ],
      [
        'the API is rejected',
        'iptables -? INPUT -i cni0 -m conntrack --ctstate NEW -j REJECT',
        /the API's Service/,
      ],
    ])('%s', async (_name, rule, cause) => {
      const node = rule.includes('INPUT') ? 'server-1' : await dnsNode();
      await on(lab, node, rule.replace('?', 'I'));
      afterwards(() => on(lab, node, rule.replace('?', 'D')));
      expect(await fleet('status', 1)).toMatch(new RegExp(`does not reach ${cause.source}`));
    });

    test('the bridge bypasses iptables', async () => {
      const node = await dnsNode();
      await on(lab, node, 'sysctl -w net.bridge.bridge-nf-call-iptables=0');
      afterwards(() => on(lab, node, 'sysctl -w net.bridge.bridge-nf-call-iptables=1'));
      expect(await fleet('status', 1)).toContain('bridge-nf-call-iptables');
    });

    test("a host's firewall that drops its own packets is no alarm", async () => {
      const rule = 'OUTPUT -o flannel.1 -m conntrack --ctstate NEW -j DROP';
      await on(lab, 'agent-1', `iptables -I ${rule}`);
      afterwards(() => on(lab, 'agent-1', `iptables -D ${rule}`));
      expect(await fleet('status')).toContain('the firewall of agent-1 drops its own packets');
    });

    test('nor is a policy that denies all', async () => {
      const namespaces = 'for namespace in default shop kube-system; do k3s kubectl -n $namespace';
      afterwards(() => on(lab, 'server-1', `${namespaces} delete networkpolicy deny; done`));
      await on(
        lab,
        'server-1',
        `${namespaces} apply -f - <<'END'; done
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}, policyTypes: [Ingress, Egress]}}
END`,
      );
      const network = async () =>
        JSON.parse((await lab.cli.run(['status', '--output', 'json'])).stdout).podNetwork;
      await expect.poll(network, patiently).toMatchObject({ state: 'untested', failures: [] });
      await fleet('up --yes');
    });

    test('a power cut is not blamed on a firewall', async () => {
      await cutPower();
      for (let isOver = false; !isOver; ) {
        const { code, stderr } = await lab.cli.run(['status']);
        expect(stderr).not.toContain('POD_NETWORK_BROKEN');
        isOver = code === 0 && !stderr.includes('still starting');
      }
    });

    // The API shows the old pod of CoreDNS for some seconds. The agent stays on, because it would delay the run beyond them.
    test('after a power cut, up ends only when a slow CoreDNS answers', async () => {
      const spec = {
        nodeName: 'server-1',
        initContainers: [{ name: 'slow', image: busybox, command: ['sleep', '25'] }],
      };
      const patch = (spec: object) =>
        system(`patch deployment/coredns -p '${JSON.stringify({ spec: { template: { spec } } })}'`);
      await patch(spec);
      afterwards(() => patch({ nodeName: null, initContainers: null }));
      await system('rollout status deployment/coredns --timeout=300s');
      await cutPower(lab.nodes.servers);
      expect(await fleet('up --yes')).toContain('is ready');
      const query = 'nslookup -type=a -timeout=1 kubernetes.default.svc.cluster.local 10.43.0.10';
      const answer = await on(lab, 'server-1', `/var/lib/rancher/k3s/data/current/bin/${query} || :`);
      expect(answer).toMatch(/10\.43\.0\.1$/m);
    });

    test('a Node outside of the inventory is down, and holds Traefik', async () => {
      await kubectl('cordon server-1');
      await system('delete pods -l app.kubernetes.io/name=traefik');
      await system('rollout status deployment/traefik --timeout=300s');
      await kubectl('uncordon server-1');
      await lab.nodes.pause(lab.nodes.node('agent-1'));
      afterwards(() => lab.nodes.unpause(lab.nodes.node('agent-1')));
      const limited = async () => (await lab.cli.run(['status', '--limit', 'server-1'])).stderr;
      await expect
        .poll(limited, patiently)
        .toMatch(/NOT_WELL[\s\S]*kube-system\/traefik.*the node agent-1 is not ready/);
    });
  });
});
