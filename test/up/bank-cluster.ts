/** A real k3s with PostgreSQL on its agent and a `hostPath` volume on its server, and two spare machines. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { vi } from 'vitest';
import { parse, parseAllDocuments, stringify } from 'yaml';
import type { FakeFleet } from '../fleet/nodes.ts';
import { on } from './lab.ts';
import { postgresArchive, postgresManifest } from './postgres.ts';
import { busybox, patiently } from './shop.ts';

export const bankMachines = { servers: ['server-1', 'nas'], agents: ['agent-1', 'pi'] };

/** Its first start notes a random ID, as a database that initializes an empty directory. */
const notes = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: notes, annotations: {volumeType: hostPath}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: notes}
spec:
  selector: {matchLabels: {app: notes}}
  template:
    metadata: {labels: {app: notes}}
    spec:
      nodeSelector: {node-role.kubernetes.io/control-plane: 'true'}
      terminationGracePeriodSeconds: 1
      containers:
      - name: main
        image: ${busybox}
        command: [sh, -c, '[ -e /data/id ] || cat /proc/sys/kernel/random/uuid > /data/id; sleep 1d']
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: notes}}]`;

/**
 * Writes the manifests of the namespace `shop`, and a key.
 * @param database its `volumeType`, and whether it has a liveness probe
 * @returns the variables for the inventory, and the flags for that key
 */
export async function prepareBank(
  { directory }: Pick<FakeFleet, 'directory'>,
  config = '',
  { volumeType = 'local', isProbed = true } = {},
) {
  const objects = parseAllDocuments(`${postgresManifest}---${notes}`).map((one) => one.toJS());
  for (const { metadata } of objects) metadata.namespace = 'shop';
  if (isProbed)
    objects[0].spec.template.spec.containers[0].livenessProbe = {
      exec: { command: ['sh', '-c', ':'] },
      periodSeconds: 3,
      timeoutSeconds: 2,
      failureThreshold: 4,
    };
  objects[0].spec.volumeClaimTemplates[0].metadata.annotations = { volumeType };
  // As the official image does, for a directory that the kubelet has created.
  const { volumeMounts } = objects[0].spec.template.spec.containers[0];
  objects[0].spec.template.spec.initContainers = [
    {
      name: 'chown',
      image: busybox,
      command: ['chown', '999', '/data'],
      volumeMounts: structuredClone(volumeMounts),
    },
  ];
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } };
  const [manifest, image, key] = ['shop.yaml', 'postgres.tar', 'key.txt'].map((name) =>
    join(directory, name),
  ) as [string, string, string];
  const identity = await generateIdentity();
  await writeFile(manifest, [namespace, ...objects].map((one) => stringify(one)).join('---\n'));
  await writeFile(image, await postgresArchive());
  await writeFile(key, identity);
  return {
    image,
    recipient: await identityToRecipient(identity),
    key,
    vars: {
      cluster_context: 'shop',
      server_config_yaml: `disable: [traefik, servicelb, metrics-server]\n${config}`,
      extra_manifests: [manifest],
    },
  };
}

/** An inventory with one server and one agent of the machines. */
export async function useMachines(
  nodes: FakeFleet,
  vars: object,
  server: string,
  agent?: string,
): Promise<void> {
  const inventory = parse(await readFile(await nodes.writeInventory({ ...vars }), 'utf8'));
  const { children } = inventory.k3s_cluster;
  children.server.hosts = { [server]: children.server.hosts[server] };
  children.agent.hosts = agent
    ? { [agent]: { ...children.agent.hosts[agent], node_labels: ['disk=ssd'] } }
    : {};
  await writeFile(nodes.inventoryPath, stringify(inventory));
}

/** In place of a registry. The file is in the directory of the nodes, which they cannot read. */
export function imageCopy(image: string): readonly string[] {
  return [
    'run',
    'agent',
    '--become',
    '-m',
    'copy',
    '-a',
    `src=${image} dest=/var/lib/rancher/k3s/agent/images/`,
  ];
}

/** As after a new installation of the system. */
export async function reinstall(nodes: FakeFleet, name: string): Promise<void> {
  await on(
    { nodes },
    name,
    `for script in /usr/local/bin/k3s*uninstall.sh; do $script; done > /dev/null 2>&1
rm -rf /usr/local/lib/fleet /etc/rancher /var/lib/rancher/*; ip route flush root 10.42.0.0/16
tr -d - < /proc/sys/kernel/random/uuid > /etc/machine-id; systemctl restart systemd-journald`,
  );
}

export function untilRolledOut(nodes: FakeFleet): Promise<string> {
  const script = 'k3s kubectl -n shop rollout status statefulset/db deployment/notes';
  return vi.waitFor(() => on({ nodes }, 'server-1', script), patiently);
}
