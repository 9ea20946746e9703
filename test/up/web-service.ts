/** A Service with two replicas on a real k3s, and a client outside the cluster. */
import { get } from 'node:http';
import type { FakeFleet, FakeNode } from '../fleet/nodes.ts';
import { on } from './lab.ts';

const nodePort = 30080;

/** A pod that finds this file on its node exits at its start. */
export const crashMarker = '/srv/web/crash';

/** Returns when both replicas answer through every node. They have no PodDisruptionBudget, and run on the agents. */
export async function deployWebService(
  nodes: FakeFleet,
  startS: number,
  onAgents: 'required' | 'preferred' = 'required',
  joined: readonly FakeNode[] = nodes.nodes,
): Promise<void> {
  const agents = '{matchExpressions: [{key: node-role.kubernetes.io/control-plane, operator: DoesNotExist}]}';
  const affinity =
    onAgents === 'required' ? `{nodeSelectorTerms: [${agents}]}` : `[{weight: 100, preference: ${agents}}]`;
  const image = await on({ nodes }, 'server-1', `k3s ctr images ls -q | grep -m 1 'busybox:[^@]*$'`);
  await on(
    { nodes },
    'server-1',
    `set -e; k3s kubectl apply -f - <<'END'
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      affinity:
        nodeAffinity:
          ${onAgents}DuringSchedulingIgnoredDuringExecution: ${affinity}
      volumes: [{name: host, hostPath: {path: /srv/web, type: DirectoryOrCreate}}]
      containers:
      - name: web
        image: ${image}
        volumeMounts: [{name: host, mountPath: /srv/web}]
        command: [sh, -c, '[ ! -e ${crashMarker} ] || exit 1; trap exit TERM; sleep ${startS}; echo hello > /tmp/index.html; httpd -f -p 8080 -h /tmp & wait']
        readinessProbe: {httpGet: {path: /index.html, port: 8080}, periodSeconds: 1, timeoutSeconds: 3}
        # A node may still send requests to a pod that ends, until it has heard of it.
        lifecycle: {preStop: {exec: {command: [sleep, '5']}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, targetPort: 8080, nodePort: ${nodePort}}]}
END
k3s kubectl rollout status deployment/web --timeout=300s
for address in ${joined.map(({ address }) => address).join(' ')}; do
  curl -sf -m 3 --retry 60 --retry-all-errors --retry-delay 1 "http://$address:${nodePort}/index.html"
done`,
  );
}

/** Sends ten requests a second, each on a new connection and without a retry. */
export class WebClient {
  readonly #answers: Promise<boolean>[] = [];
  readonly #timer = setInterval(() => this.#answers.push(this.#request()), 100).unref();

  /** @param via the node whose port is used. It may be changed, as a load balancer would before that node reboots */
  constructor(public via: FakeNode) {}

  async stop(): Promise<{ readonly sent: number; readonly failed: number }> {
    clearInterval(this.#timer);
    const answers = await Promise.all(this.#answers);
    return { sent: answers.length, failed: answers.filter((isOk) => !isOk).length };
  }

  #request(): Promise<boolean> {
    return new Promise((resolve) => {
      const options = { agent: false, signal: AbortSignal.timeout(3000) };
      get(`http://${this.via.address}:${nodePort}/index.html`, options, (response) =>
        resolve(response.resume().statusCode === 200),
      ).on('error', () => resolve(false));
    });
  }
}
