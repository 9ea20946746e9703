import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { clusterNodes, doorBefore, kubectl, type Lab, on, startLab } from './lab.ts';

/** `fleet status` says whether people can use what they wanted the cluster for. */

let lab: Lab;

/** Runs kubectl with an object in a file. */
const give = async (words: readonly string[], object: object): Promise<void> => {
  const file = path.join(lab.nodes.directory, 'object.json');
  await writeFile(file, JSON.stringify(object));
  const { code, stderr } = await kubectl(lab.cli, ...words, '-f', file);
  expect(code, stderr).toBe(0);
};

const web = (nodeSelector: object): object => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web', namespace: 'default' },
  spec: {
    replicas: 2,
    selector: { matchLabels: { app: 'web' } },
    template: {
      metadata: { labels: { app: 'web' } },
      spec: {
        nodeSelector,
        terminationGracePeriodSeconds: 0,
        // An image that k3s brings along.
        containers: [
          { name: 'web', image: 'rancher/mirrored-library-busybox:1.37.0', command: ['sleep', '1d'] },
        ],
      },
    },
  },
});

const service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'web', namespace: 'default' },
  spec: { type: 'LoadBalancer', selector: { app: 'web' }, ports: [{ name: 'https', port: 443 }] },
};

beforeAll(async () => {
  // The test gives addresses to load balancers itself.
  const disabled = ['traefik', 'servicelb', 'metrics-server', 'local-storage'];
  const vars = { extra_server_args: disabled.map((one) => `--disable ${one}`).join(' ') };
  lab = await startLab({ servers: 1, agents: 1, vars });
  await lab.cli.up();
});

afterAll(async () => {
  await lab?.stop();
});

test('a fresh cluster is well, and has little to tell', async () => {
  const { stdout } = await lab.cli.run(['status', '--wait'], { expect: 0 });
  expect(stdout).toMatch(/\n\nAPI +https:\/\/\S+:6443 on server-1\n/);
  expect(stdout).not.toMatch(/^Pods/m);
});

test('it names what does not run and what has no address; nodes alone decide about its exit code', async () => {
  await give(['apply'], web({ disk: 'ssd' }));
  await give(['apply'], service);
  const { stdout } = await lab.cli.run(['status'], { expect: 0 });
  expect(stdout).toMatch(/^Pods +default\/web: 0 of 2 run, it cannot be scheduled: /m);
  expect(stdout).toMatch(/^(Addresses)? +default\/web: no address yet$/m);
  const late = await lab.cli.run(['status', '--wait', '--timeout', '1s', '--output', 'json'], { expect: 1 });
  expect(JSON.parse(late.stdout)).toMatchObject({
    apiAnswers: true,
    missing: [
      expect.stringContaining('default/web: 0 of 2 run'),
      'the load balancer default/web has no address',
    ],
  });
  expect(late.stderr).toMatch(/error\[NOT_WELL\] .* after 1s/);
});

test('--wait says what is missing, and ends when it is there', async () => {
  const waiting = lab.cli.start(['status', '--wait', '--timeout', '5m']);
  await waiting.untilSaid(/waiting for up to .*default\/web/);
  await give(['apply'], web({}));
  const { stdout } = await kubectl(lab.cli, 'get', 'service', 'web', '-o', 'json');
  const status = { loadBalancer: { ingress: [{ ip: lab.nodes.node('agent-1').address }] } };
  await give(['replace', '--raw', '/api/v1/namespaces/default/services/web/status'], {
    ...(JSON.parse(stdout) as object),
    status,
  });
  const ended = await waiting.ended;
  expect(ended.code, ended.stderr).toBe(0);
  expect(ended.stdout).toContain(`default/web: https://${lab.nodes.node('agent-1').address}\n`);
});

test('a scheduled snapshot that failed is an error, until one succeeds', async () => {
  const directory = '/var/lib/rancher/k3s/server/db/snapshots';
  const save = 'systemctl start fleet-k3s-snapshot.service';
  await on(
    lab,
    'server-1',
    `mkdir -p ${directory} && mount -t tmpfs -o size=4k none ${directory} && ! ${save}; journalctl --sync`,
  );
  const failure = /error\[SNAPSHOT_SCHEDULE_FAILED\].*failed at \d{4}-.*No space left on device/s;
  expect((await lab.cli.run(['status'], { expect: 1 })).stderr).toMatch(failure);
  expect((await lab.cli.run(['snapshot', 'schedule'], { expect: 1 })).stderr).toMatch(failure);
  // As after a reboot.
  await on(lab, 'server-1', 'systemctl reset-failed');
  const { stdout } = await lab.cli.run(['status', '--output', 'json'], { expect: 1 });
  expect(JSON.parse(stdout).errors).toMatchObject([{ code: 'SNAPSHOT_SCHEDULE_FAILED', host: 'server-1' }]);
  await on(lab, 'server-1', `umount ${directory} && ${save} && journalctl --sync`);
  await lab.cli.run(['snapshot', 'schedule'], { expect: 0 });
});

test('a node whose k3s is starting has no drift yet', async () => {
  const door = await doorBefore(lab, 'agent-1', 'k3s-agent');
  await on(lab, 'agent-1', 'systemctl stop k3s-agent && systemctl start --no-block k3s-agent');
  const { stdout } = await lab.cli.run(['status'], { expect: 1 });
  await door.open();
  expect(stdout).toMatch(/^agent-1 .*not ready .*activating .*\?$/m);
});

test('nodes without a network plugin are not ready', async () => {
  await using bare = await startLab({ servers: 1, vars: { server_config_yaml: 'flannel-backend: none\n' } });
  await bare.cli.up();
  expect(await clusterNodes(bare.cli)).toMatchObject({ 'server-1': { ready: false } });
  const { stdout } = await bare.cli.run(['status', '--output', 'json'], { expect: 1 });
  expect(JSON.parse(stdout).nodes).toMatchObject([
    { ready: false, reason: expect.stringContaining('no network plugin') },
  ]);
});
