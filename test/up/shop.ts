/** An application of `extra_manifests` on a real k3s: a page behind Traefik, which serves a file of its local volume. */
import { writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, vi } from 'vitest';
import { type Lab, on } from './lab.ts';

export const busybox = 'rancher/mirrored-library-busybox:1.37.0';
export const storage = '/var/lib/rancher/k3s/storage';
export const patiently = { timeout: 300_000, interval: 1000 };

/** @returns the path of its manifest */
export async function writeShop({ nodes }: Lab, node: string): Promise<string> {
  const path = join(nodes.directory, 'shop.yaml');
  await writeFile(
    path,
    `apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      nodeSelector: {kubernetes.io/hostname: ${node}}
      terminationGracePeriodSeconds: 1
      containers:
      - {name: db, image: '${busybox}', command: [httpd, -f, -p, '8080', -h, /data], volumeMounts: [{name: data, mountPath: /data}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: shop}
spec: {selector: {app: db}, ports: [{port: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: db, namespace: shop}
spec: {defaultBackend: {service: {name: db, port: {number: 8080}}}}
`,
  );
  return path;
}

export async function writeOrders(lab: Lab): Promise<void> {
  await on(lab, 'server-1', "k3s kubectl -n shop exec db-0 -- sh -c 'echo 17 orders > /data/orders'");
  await untilOrdersAreServed(lab);
}

export async function untilOrdersAreServed({ nodes }: Lab): Promise<void> {
  const orders = () =>
    new Promise((resolve, reject) => {
      const options = { agent: false, signal: AbortSignal.timeout(3000) };
      get(`http://${nodes.node('agent-1').address}/orders`, options, (page) => resolve(text(page))).on(
        'error',
        reject,
      );
    });
  await vi.waitFor(async () => expect(await orders()).toBe('17 orders\n'), patiently);
}

/** Runs a command, and returns all that it has printed. */
export async function screenOf({ cli }: Lab, command: string, code = 0): Promise<string> {
  const { stdout, stderr, code: ended } = await cli.run(command.split(' '));
  expect(ended, `fleet ${command}\n${stdout}${stderr}`).toBe(code);
  return stdout + stderr;
}
