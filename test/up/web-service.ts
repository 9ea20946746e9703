/** A Service with two replicas on a real k3s, and a client outside the cluster. */
import { get } from 'node:http';
import type { FakeFleet, FakeNode } from '../fleet/nodes.ts';
import { on } from './lab.ts';

const nodePort = 30080;

/** A pod that finds this file on its node exits at its start. */
export const crashMarker = '/srv/web/crash';

/** The image of k3s' own archive that has a shell, httpd and nslookup. */
export const busyboxImage = (nodes: FakeFleet): Promise<string> =>
  on({ nodes }, 'server-1', `k3s ctr images ls -q | grep -m 1 'busybox:[^@]*$'`);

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
  const image = await busyboxImage(nodes);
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

/** One request or lookup. */
export interface Attempt {
  /** The node that it went to, or came from. */
  readonly node: string;
  /** When it began, in milliseconds since 1970. */
  readonly at: number;
  readonly failure: string | undefined;
}

/** Sends requests, each on a new connection and without a retry. */
export class WebClient {
  readonly #attempts: Promise<Attempt>[] = [];
  readonly #timer: NodeJS.Timeout;

  /**
   * @param via the node whose port is used. It may be changed, as a load balancer would before that node reboots
   * @param ingressHost asks the Ingress on port 80 for this host, instead of the Service's node port
   */
  constructor(
    public via: FakeNode,
    readonly ingressHost?: string,
    private readonly port = nodePort,
    everyMs = 100,
  ) {
    this.#timer = setInterval(() => this.#attempts.push(this.#request()), everyMs).unref();
  }

  async stop(): Promise<{ readonly sent: number; readonly failed: number; readonly attempts: Attempt[] }> {
    clearInterval(this.#timer);
    const attempts = await Promise.all(this.#attempts);
    const failed = attempts.filter(({ failure }) => failure !== undefined).length;
    return { sent: attempts.length, failed, attempts };
  }

  #request(): Promise<Attempt> {
    const began = { node: this.via.name, at: Date.now() };
    const host = this.ingressHost;
    const target = host === undefined ? { port: this.port } : { port: 80, headers: { host } };
    return new Promise((resolve) => {
      const options = { ...target, agent: false, signal: AbortSignal.timeout(3000) };
      get(`http://${this.via.address}/index.html`, options, (response) => {
        const { statusCode } = response.resume();
        resolve({ ...began, failure: statusCode === 200 ? undefined : `status ${statusCode}` });
      }).on('error', ({ code, message }: NodeJS.ErrnoException) =>
        resolve({ ...began, failure: code === 'ABORT_ERR' ? 'timeout' : (code ?? message) }),
      );
    });
  }
}
