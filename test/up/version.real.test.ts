/** The life of one cluster on the oldest minor version in FLEET_TEST_K3S_DIR: what docs/reference/tested.md says of each version. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { channelOf, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { confirmed, savedSnapshot, serverFolder } from './follow-advice.ts';
import { clusterNodes, on } from './lab.ts';
import { Machines } from './life/machines.ts';
import { deployWebService, WebClient } from './web-service.ts';

const { first, patch } = testedReleases;
const settings = `disable: [traefik, servicelb, metrics-server, local-storage]
secrets-encryption: true
etcd-snapshot-compress: true`;

describe.skipIf(realReleases() === undefined)(`three servers and an agent with ${channelOf(first)}`, () => {
  let machines: Machines;

  const fleet = async (...args: string[]) => {
    const { stdout, stderr } = await machines.lab.cli.run(args, { expect: 0 });
    return (stdout + stderr).replace(/\s+/g, ' ');
  };
  const run = (host: string, script: string) => on(machines.lab, host, script);
  const kubectl = (args: string) => run('server-3', `k3s kubectl ${args}`);
  const secrets = () => kubectl('get secrets -o jsonpath={.items[*].metadata.name}');
  const createSecret = (name: string) => kubectl(`create secret generic ${name} --from-literal key=value`);

  async function expectReady(version: string, hosts = machines.hosts): Promise<void> {
    const node = (host: string) => ({
      ready: true,
      cordoned: false,
      version,
      voter: host.startsWith('server') || undefined,
    });
    expect(await clusterNodes(machines.lab.cli)).toEqual(
      Object.fromEntries(hosts.map((host) => [host, expect.objectContaining(node(host))])),
    );
  }

  /** Through every node, and from a pod by the name of the Service. */
  async function expectPodsTalk(hosts = machines.hosts): Promise<void> {
    const request = 'curl -sf -m 3 --retry 40 --retry-all-errors --retry-delay 1 127.0.0.1:30080/index.html';
    expect(new Set(await machines.onEach(hosts, request))).toEqual(new Set(['hello']));
    // The wget of a static BusyBox with glibc resolves no names.
    const byName = `wget -qO- $(nslookup -type=a web.default.svc.cluster.local | sed -n "s/^Address: //p")/index.html`;
    await expect
      .poll(() => kubectl(`exec deployment/web -- timeout 10 sh -c '${byName}'`), {
        timeout: 90_000,
        interval: 1000,
      })
      .toBe('hello');
  }

  async function withoutFailedRequest(work: () => Promise<unknown>): Promise<void> {
    const client = new WebClient(machines.lab.nodes.node('server-3'));
    await work();
    const { sent, failed, attempts } = await client.stop();
    process.stderr.write(`${failed} of ${sent} requests failed\n`);
    expect(sent).toBeGreaterThan(10);
    expect(attempts.filter(({ failure }) => failure !== undefined)).toEqual([]);
  }

  async function expectSettled(version = patch): Promise<void> {
    await expectReady(version);
    await expectPodsTalk();
    expect(await fleet('plan')).toContain('Nothing to change');
  }

  beforeAll(async () => {
    const vars = { server_config_yaml: settings, drain: 'all' };
    machines = await Machines.start({ servers: 3, agents: 1, vars }, patch);
  });

  // Each test needs the cluster that the one before has left.
  let hasFailed = false;
  afterEach(({ task }) => {
    hasFailed ||= task.result?.state === 'fail';
  });
  const next = (name: string, work: () => Promise<void>) =>
    test(name, async ({ skip }) => {
      skip(hasFailed);
      await work();
    });

  afterAll(() => machines?.lab.stop());

  next('are installed, and their pods talk', async () => {
    await fleet('up', '--yes');
    await deployWebService(machines.lab.nodes, 0, 'preferred');
    await expectSettled(first);
    await fleet('status');
  });

  next('a patch upgrade with drains costs no request', async () => {
    await machines.editInventory({ k3s_version: patch });
    await withoutFailedRequest(() => fleet('up', '--yes'));
    await expectSettled();
  });

  next('a compressed snapshot is restored', async () => {
    await createSecret('earlier');
    const snapshot = await savedSnapshot(machines.lab, 'nightly');
    await createSecret('later');
    await fleet('snapshot', 'restore', snapshot, ...confirmed);
    expect(await secrets()).toBe('earlier');
    await expectSettled();
  });

  next('one server recovers alone with the alarm of another member, and the others return', async () => {
    await createSecret('last');
    await machines.raiseAlarmOfFormerMember();
    await machines.powerOff(['server-1', 'server-2']);
    await fleet('recover', '--gone', 'server-1', '--gone', 'server-2', ...confirmed);
    await createSecret('recovered');
    expect(await secrets()).toBe('earlier last recovered');
    await expectReady(patch, ['server-3', 'agent-1']);
    await machines.powerOn();
    await fleet('recover', ...confirmed);
    await fleet('up', '--yes');
    await expectSettled();
  });

  next('a rotation gives each node new certificates, and costs no request', async () => {
    const serials = () =>
      machines.onEach(
        machines.hosts,
        `cat /var/lib/rancher/k3s/agent/client-kubelet.crt ${serverFolder}/tls/serving-kube-apiserver.crt 2> /dev/null | cksum`,
      );
    const before = await serials();
    await withoutFailedRequest(() => fleet('rotate', 'certs', '--yes'));
    expect((await serials()).filter((serial) => before.includes(serial))).toEqual([]);
    await expectSettled();
  });

  next(
    'CAs are rotated, and a second time only if the API port has a certificate of the new one',
    async () => {
      const subject = `openssl x509 -noout -subject -in ${serverFolder}/tls/server-ca.crt | cut -d = -f 2-`;
      const old = await run('server-1', subject);
      await withoutFailedRequest(() => fleet('rotate', 'ca', '--yes'));
      expect(await machines.onEach(machines.servers, subject)).not.toContain(old);
      const issuer = await run(
        'server-1',
        'openssl s_client -connect 127.0.0.1:6443 < /dev/null 2> /dev/null | openssl x509 -noout -issuer | cut -d = -f 2-',
      );
      process.stderr.write(`the API port has a certificate of the ${issuer === old ? 'old' : 'new'} CA\n`);
      await machines.lab.cli.run(['rotate', 'ca', '--check'], { expect: issuer === old ? 1 : 2 });
      await expectSettled();
    },
  );

  next('a rotation ends the old token, and the nodes start after a power cut', async () => {
    const old = await run('server-1', `sed 's/.*://' ${serverFolder}/token`);
    await withoutFailedRequest(() => fleet('rotate', 'token', '--yes'));
    await machines.boot(machines.hosts);
    await expect
      .poll(async () => (await machines.lab.cli.run(['status'])).code, { timeout: 240_000, interval: 2000 })
      .toBe(0);
    const fetch = `curl -sk -o /dev/null -w '%{http_code}' -u server:${old} https://127.0.0.1:6443/v1-k3s/server-bootstrap`;
    for (const status of await machines.onEach(machines.servers, fetch)) expect(status).toMatch(/^40[13]$/);
    expect(await secrets()).toBe('earlier last recovered');
    await expectSettled();
  });

  next('a server is removed with its etcd member, at the cost of no request', async () => {
    await withoutFailedRequest(() => fleet('remove', 'server-2', '--yes'));
    await expectReady(patch, ['server-1', 'server-3', 'agent-1']);
    const members = await run(
      'server-3',
      `cd ${serverFolder}/tls/etcd; curl -sf --cacert server-ca.crt --cert client.crt --key client.key -d '{}' https://127.0.0.1:2382/v3/cluster/member/list`,
    );
    expect(members.match(/server-\d/g)?.sort()).toEqual(['server-1', 'server-3']);
  });

  next('the certificates of a lost agent allow what docs/trust.md says', async () => {
    await machines.powerOff(['agent-1']);
    expect(await fleet('remove', '--gone', 'agent-1', '--yes')).toContain('labels and annotations');
    await machines.powerOn();
    const { address } = machines.lab.nodes.node('server-1');
    const server = `https://${address}:6443`;
    const asAgent = (script: string) =>
      run(
        'agent-1',
        `cd /var/lib/rancher/k3s/agent
         controller() { k3s kubectl --kubeconfig k3scontroller.kubeconfig --server ${server} "$@"; }
         supervisor() { curl -sf --cacert server-ca.crt --cert client-kubelet.crt --key client-kubelet.key ${server}/v1-k3s/"$@"; }
         ${script}`,
      );
    const isAllowed = async (request: string) =>
      (await asAgent(`controller auth can-i -A ${request}; true`)) === 'yes';
    expect([await isAllowed('list pods'), await isAllowed('get secrets')]).toEqual([true, false]);
    const marks = JSON.stringify({ metadata: { labels: { by: 'agent' }, annotations: { by: 'agent' } } });
    // kubectl would read the subresource first, which this user may not.
    await asAgent(
      `curl -sf --cacert server-ca.crt --cert client-k3s-controller.crt --key client-k3s-controller.key \\
         -X PATCH -H 'Content-Type: application/merge-patch+json' -d '${marks}' ${server}/api/v1/nodes/server-3/status`,
    );
    expect(await kubectl('get node server-3 -o jsonpath={.metadata.*.by}')).toBe('agent agent');

    await asAgent('controller get node agent-1 2>&1 | grep NotFound');
    expect(await asAgent('supervisor config')).toMatch(/"IPSECPSK":"\w+"/);
    expect(await asAgent('supervisor client-k3s-controller.crt | openssl x509 -noout -subject')).toContain(
      'system:k3s-controller',
    );

    const serving = await asAgent(
      `echo '{"apiVersion":"v1","kind":"Node","metadata":{"name":"agent-1"}}' |
         k3s kubectl --kubeconfig kubelet.kubeconfig --server ${server} create --validate=false -f - > /dev/null
       supervisor serving-kubelet.crt --retry 10 --retry-all-errors -H 'k3s-Node-Name: agent-1' -H 'k3s-Node-IP: ${address}' \\
         -H "k3s-Node-Password: $(cat /etc/rancher/node/password)" | openssl x509 -noout -issuer -ext subjectAltName`,
    );
    expect(serving).toMatch(new RegExp(`k3s-server-ca.*IP Address:${address}`, 's'));
  });

  next('reset leaves neither files nor processes of k3s', async () => {
    await fleet('reset', ...confirmed);
    const left = await machines.onEach(
      machines.hosts,
      'ls -d /var/lib/rancher/* /var/lib/kubelet /etc/rancher /usr/local/bin/k3s /sys/class/net/cni0 /sys/class/net/flannel* 2> /dev/null; pidof httpd coredns containerd; true',
    );
    expect(left.join('')).toBe('');
  });
});
