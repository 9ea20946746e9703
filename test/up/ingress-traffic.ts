/** Pages behind k3s' own Traefik, and the requests and DNS lookups that users make while fleet works. */
import type { FakeFleet } from '../fleet/nodes.ts';
import { on } from './lab.ts';
import { type Attempt, busyboxImage, WebClient } from './web-service.ts';

const lookupFolder = '/srv/lookups';
const lookupLog = `${lookupFolder}/log`;

const onServer = (nodes: FakeFleet, script: string): Promise<string> =>
  on({ nodes }, 'server-1', `set -e\n${script}`);

/** Traefik sends requests to a pod that ends until it has heard of it. A drain takes only a last replica out of its Service first. */
const preStop = "lifecycle: {preStop: {exec: {command: [sleep, '5']}}}";

const hostOf = (page: string): string => `${page}.test`;

/** A Deployment with its Service and Ingress. Without a rule of affinity: it may run on every node. */
export async function deployPage(nodes: FakeFleet, page: string, replicas: number): Promise<void> {
  await onServer(
    nodes,
    `k3s kubectl apply -f - <<'END'
apiVersion: apps/v1
kind: Deployment
metadata: {name: ${page}}
spec:
  replicas: ${replicas}
  selector: {matchLabels: {app: ${page}}}
  template:
    metadata: {labels: {app: ${page}}}
    spec:
      containers:
      - name: page
        image: ${await busyboxImage(nodes)}
        command: [sh, -c, 'trap exit TERM; echo hello > /tmp/index.html; httpd -f -p 8080 -h /tmp & wait']
        readinessProbe: {httpGet: {path: /index.html, port: 8080}, periodSeconds: 1, timeoutSeconds: 3}
        ${replicas > 1 ? preStop : ''}
---
apiVersion: v1
kind: Service
metadata: {name: ${page}}
spec: {selector: {app: ${page}}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: ${page}}
spec:
  rules:
  - host: ${hostOf(page)}
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: ${page}, port: {number: 80}}}}]}
END
k3s kubectl rollout status deployment/${page} --timeout=300s`,
  );
}

/**
 * A pod on each node looks a name up twice a second. It belongs to a DaemonSet, so no drain ends it.
 * A lookup is sent twice within 5 s, as by musl; glibc waits twice as long (resolv.conf(5)).
 */
export async function deployResolvers(nodes: FakeFleet): Promise<void> {
  await onServer(
    nodes,
    `k3s kubectl apply -f - <<'END'
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: resolver}
spec:
  selector: {matchLabels: {app: resolver}}
  template:
    metadata: {labels: {app: resolver}}
    spec:
      volumes: [{name: log, hostPath: {path: ${lookupFolder}, type: DirectoryOrCreate}}]
      containers:
      - name: resolver
        image: ${await busyboxImage(nodes)}
        volumeMounts: [{name: log, mountPath: ${lookupFolder}}]
        command:
        - sh
        - -c
        - |
          trap exit TERM
          look() {
            at=$(date +%s)
            nslookup -type=a -timeout=5 -retry=2 kubernetes.default.svc.cluster.local. 2>&1 | grep -q '^Name:'
            echo "$at $?" >> ${lookupLog}
          }
          while sleep 0.5; do look & done
END
k3s kubectl rollout status daemonset/resolver --timeout=300s`,
  );
}

/** Returns when every Deployment and DaemonSet is rolled out, and k3s' jobs have installed Traefik. */
export async function untilAddonsRun(nodes: FakeFleet): Promise<void> {
  await onServer(
    nodes,
    `k3s kubectl -n kube-system wait --for=create deployment/traefik --timeout=600s
k3s kubectl -n kube-system wait --for=condition=Complete jobs --all --timeout=600s
k3s kubectl -n kube-system rollout status deployments,daemonsets --timeout=600s`,
  );
}

/** Starts all pods of these Deployments (`NAMESPACE/NAME`) anew on one node. */
export async function placeOn(nodes: FakeFleet, node: string, deployments: readonly string[]): Promise<void> {
  const others = `-l 'kubernetes.io/hostname!=${node}'`;
  await onServer(
    nodes,
    `k3s kubectl cordon ${others}
for each in ${deployments.join(' ')}; do
  kubectl="k3s kubectl -n \${each%/*}"
  selector=$($kubectl get deployment \${each#*/} -o wide --no-headers | awk '{print $NF}')
  $kubectl delete pods -l "$selector" --field-selector spec.nodeName!=${node}
  $kubectl rollout status deployment/\${each#*/} --timeout=300s
  $kubectl wait --for=condition=Ready pods -l "$selector" --timeout=300s
done
k3s kubectl uncordon ${others}`,
  );
}

/** What was tried while a command ran. */
export interface Traffic {
  readonly requests: Readonly<Record<string, readonly Attempt[]>>;
  readonly lookups: readonly Attempt[];
}

/** Waits until the pages and DNS answer at every node, and then asks them all while `work` runs. */
export async function withTraffic<Result>(
  nodes: FakeFleet,
  pages: readonly string[],
  work: () => Promise<Result>,
): Promise<Traffic & { readonly result: Result; readonly seconds: number }> {
  await Promise.all(nodes.nodes.map(({ name, address }) => untilAnswering(nodes, name, address, pages)));
  const clients = pages.map((page) => ({
    page,
    perNode: nodes.nodes.map((node) => new WebClient(node, hostOf(page))),
  }));
  const stopClients = () =>
    Promise.all(
      clients.map(async ({ page, perNode }) => {
        const stopped = await Promise.all(perNode.map((client) => client.stop()));
        return [page, stopped.flatMap(({ attempts }) => attempts)] as const;
      }),
    );
  const began = Date.now();
  const result = await work().catch(async (error: unknown) => {
    await stopClients();
    throw error;
  });
  const ended = Date.now();
  const requests = Object.fromEntries(await stopClients());
  const lookups = await Promise.all(nodes.nodes.map(({ name }) => lookupsOn(nodes, name, began, ended)));
  return { result, seconds: (ended - began) / 1000, requests, lookups: lookups.flat() };
}

async function untilAnswering(
  nodes: FakeFleet,
  node: string,
  address: string,
  pages: readonly string[],
): Promise<void> {
  await onServer(
    nodes,
    `for host in ${pages.map(hostOf).join(' ')}; do
  curl -sf -m 3 --retry 120 --retry-all-errors --retry-delay 1 -H "Host: $host" http://${address}/index.html
done`,
  );
  // Twelve lookups outlast the 5 s after which an earlier one is written down as failed.
  await on(
    { nodes },
    node,
    `: > ${lookupLog}; timeout 120 sh -c 'until [ "$(tail -n 12 ${lookupLog} | grep -c " 0$")" = 12 ]; do sleep 0.5; done'`,
  );
}

async function lookupsOn(nodes: FakeFleet, node: string, began: number, ended: number): Promise<Attempt[]> {
  // A lookup is written down when it ends, up to 5 s after it began. A removed node makes no more of them.
  const lastS = Math.ceil(ended / 1000) + 5;
  const log = await on(
    { nodes },
    node,
    `until [ $(date +%s) -gt ${lastS} ]; do sleep 0.5; done; cat ${lookupLog}`,
  );
  return log
    .split('\n')
    .map((line) => line.split(' '))
    .map(([atS, code]) => ({ node, at: Number(atS) * 1000, failure: code === '0' ? undefined : 'no answer' }))
    .filter(({ at }) => at > began - 1000 && at <= ended);
}

export const failedOf = (attempts: readonly Attempt[]): Attempt[] =>
  attempts.filter(({ failure }) => failure !== undefined);

/** `2 of 500 failed (2 timeout, 12:00:01.200 to 12:00:01.300)`, with times in UTC as in the journal. */
export function counted(attempts: readonly Attempt[]): string {
  const failed = failedOf(attempts).sort((a, b) => a.at - b.at);
  const counts = `${failed.length} of ${attempts.length} failed`;
  if (failed.length === 0) return counts;
  const causes = [...new Set(failed.map(({ failure }) => failure))].map(
    (why) => `${failed.filter(({ failure }) => failure === why).length} ${why}`,
  );
  const times = [failed[0], failed.at(-1)].map((each) => new Date(each?.at ?? 0).toISOString().slice(11, 23));
  return `${counts} (${causes.join(', ')}, ${times.join(' to ')})`;
}
