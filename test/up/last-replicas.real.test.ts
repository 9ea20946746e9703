/**
 * FLEET_TEST_LAST_REPLICAS sets the number of Deployments. FLEET_TEST_OTHER_FLEET names the `fleet.js` of another build, which then runs
 * the same drains for a comparison.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { errorsOf, type FleetProcess, ofKind } from './fleet-cli.ts';
import { counted, failedOf } from './ingress-traffic.ts';
import { type Lab, on, startLab } from './lab.ts';
import { busyboxImage, WebClient } from './web-service.ts';

const count = Number(process.env.FLEET_TEST_LAST_REPLICAS ?? 12);
const command = process.env.FLEET_TEST_OTHER_FLEET;
const ports = Array.from({ length: count }, (_, index) => 30100 + index);
const slowly = { timeout: 300_000, interval: 1000 };

/** Its pod stops answering at SIGTERM. */
const manifestOf = (port: number, image: string): string => `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web-${port}}
spec:
  selector: {matchLabels: {app: web-${port}}}
  template:
    metadata: {labels: {app: web-${port}}}
    spec:
      containers:
      - name: web
        image: ${image}
        command: [sh, -c, 'trap exit TERM; echo hello > /tmp/index.html; httpd -f -p 8080 -h /tmp & wait']
        readinessProbe: {httpGet: {path: /index.html, port: 8080}, periodSeconds: 1, timeoutSeconds: 3}
---
apiVersion: v1
kind: Service
metadata: {name: web-${port}}
spec: {type: NodePort, selector: {app: web-${port}}, ports: [{port: 80, targetPort: 8080, nodePort: ${port}}]}
`;

describe.skipIf(realReleases() === undefined)(`${count} Deployments of one replica on a node`, () => {
  let lab: Lab;

  const onServer = (script: string) => on(lab, 'server-1', `set -e\n${script}`);
  const fleet = (...args: string[]) => lab.cli.start([...args, '--yes', '--output', 'json'], { command });
  const reboot = () => fleet('reboot', '--limit', 'agent-1');
  /** For each pod whether it is ready, and whether a ReplicaSet controls it. */
  const pods = async () =>
    (
      await onServer(
        `k3s kubectl get pods -o jsonpath='{range .items[*]}{.status.conditions[?(@.type=="Ready")].status} {.metadata.ownerReferences[0].controller}{"\\n"}{end}'`,
      )
    ).split('\n');
  const untilSettled = () => expect.poll(pods, slowly).toEqual(Array(count).fill('True true'));
  const untilReleased = (running: FleetProcess) =>
    running.until((event) => event.kind === 'task-waiting' && /serves until a new one/.test(event.reason));

  async function withoutFailedRequest(what: string, work: () => Promise<void>): Promise<void> {
    const clients = ports.map((port) => new WebClient(lab.nodes.node('server-1'), undefined, port, 200));
    const ended = work().then(untilSettled);
    await ended.catch(() => {});
    const attempts = (await Promise.all(clients.map((one) => one.stop()))).flatMap((one) => one.attempts);
    process.stderr.write(`${what}: ${counted(attempts)}\n`);
    await ended;
    expect([attempts.length > 5 * count, failedOf(attempts)]).toEqual([true, []]);
  }

  beforeAll(async () => {
    const vars = { server_config_yaml: 'disable: [traefik, servicelb, metrics-server, local-storage]' };
    lab = await startLab({ servers: 1, agents: 2, vars });
    await lab.cli.up({ command });
  });

  beforeEach(async () => {
    const image = await busyboxImage(lab.nodes);
    await onServer(`k3s kubectl cordon server-1 agent-2
k3s kubectl delete pods --field-selector spec.nodeName!=agent-1
k3s kubectl apply -f - <<'END'${ports.map((port) => manifestOf(port, image)).join('---')}END`);
    await untilSettled();
    await onServer(`k3s kubectl uncordon server-1 agent-2
for port in ${ports.join(' ')}; do
  curl -sf -m 3 --retry 60 --retry-all-errors --retry-delay 1 "http://${lab.nodes.node('server-1').address}:$port/index.html"
done`);
  }, 600_000);

  afterAll(async () => {
    await lab?.stop();
  });

  test('answer every request through a drain', () =>
    withoutFailedRequest('drain', async () => {
      const ended = await reboot().ended;
      const drain = ofKind(ended.events, 'task-finished').findLast(({ step }) => step === 'k3s_drain');
      process.stderr.write(`the drain took ${drain?.durationMs} ms\n`);
      expect([ended.code, errorsOf(ended)]).toEqual([0, []]);
    }));

  test.each([
    ['repair', 'ready'],
    ['repair', 'starting'],
    ['up', 'ready'],
  ])('and through %s after a killed drain, whose new pods are %s', (next, state) =>
    withoutFailedRequest(`${next}, ${state}`, async () => {
      const running = reboot();
      await untilReleased(running);
      running.kill('SIGKILL');
      await running.ended;
      const ready = async () => (await pods()).filter((pod) => pod.startsWith('True')).length;
      if (state === 'ready') await expect.poll(ready, slowly).toBe(2 * count);
      const ended = await fleet(next).ended;
      expect([ended.code, errorsOf(ended)]).toEqual([0, []]);
    }),
  );

  test.each([/serves until a new one/, /is next/])('and through Ctrl-C at %s', (moment) =>
    withoutFailedRequest(`Ctrl-C at ${moment}`, async () => {
      const running = reboot();
      await running.until((event) => event.kind === 'task-waiting' && moment.test(event.reason));
      running.kill('SIGINT');
      await running.ended;
      expect(await onServer('k3s kubectl get node agent-1 -o json')).not.toMatch(/drained-for|cordoned-by/);
    }),
  );
});
