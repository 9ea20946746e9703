/** A cluster with local volumes: the directories are on containers, and the objects in Kubernetes' own control plane. */
import path from 'node:path';
import { afterAll, afterEach, beforeAll, expect, onTestFinished } from 'vitest';
import { ControlPlane, provideKubernetes } from '../../fleet/control-plane.ts';
import { defaultK3sVersion } from '../../fleet/k3s-artifacts.ts';
import { provideProgram } from '../../fleet/machine.ts';
import { type Lab, on, startLab } from '../../up/lab.ts';
import { slowly } from '../workloads/kubernetes/apps.ts';
import { Kubelets } from '../workloads/kubernetes/kubelets.ts';

export const storage = '/var/lib/rancher/k3s/storage';
export const agents = ['agent-1', 'agent-2'];
export const claims = '/api/v1/namespaces/default/persistentvolumeclaims';
export const pods = '/api/v1/namespaces/default/pods';
export const containers = [{ name: 'main', image: 'app' }];

/** Registers the hooks of a `describe`. Each test begins without volumes. */
export function useVolumeCluster(
  vars: Record<string, unknown>,
  started: (parts: { lab: Lab; api: ControlPlane; kubelets: Kubelets }) => void,
) {
  let lab: Lab;
  let api: ControlPlane;
  let kubelets: Kubelets;

  beforeAll(async () => {
    await provideProgram('busybox', 'busybox', 'a node may have no other tar');
    const mounts = {
      '/opt/k3s-stand-in/kubectl': path.join(await provideKubernetes(), 'kubectl'),
      '/opt/busybox': '/bin/busybox',
    };
    lab = await startLab({
      servers: 1,
      agents: 2,
      mounts,
      vars,
    });
    [api] = await Promise.all([ControlPlane.start(lab.nodes.network.gateway), lab.cli.up()]);
    await on(lab, 'server-1', `echo '${api.kubeconfig('audited')}' > /etc/rancher/k3s/k3s.yaml`);
    kubelets = new Kubelets(api);
    const role = 'node-role.kubernetes.io/control-plane';
    await kubelets.register(
      'server-1',
      defaultK3sVersion,
      { [role]: 'true' },
      { taints: [{ key: role, effect: 'NoSchedule' }] },
    );
    for (const agent of agents) await kubelets.register(agent, defaultK3sVersion);
    await kubelets.start();
    started({ lab, api, kubelets });
  });

  afterEach(async () => {
    kubelets.arm(false);
    for (const url of [
      '/apis/apps/v1/namespaces/default/statefulsets',
      '/apis/policy/v1/namespaces/default/poddisruptionbudgets',
      `${pods}?labelSelector=app%3Ddb`,
      claims,
    ])
      await api.send('DELETE', url, { propagationPolicy: 'Background' });
    for (const { metadata } of (await api.send('GET', '/api/v1/persistentvolumes')).items) {
      await api.send('PATCH', `/api/v1/persistentvolumes/${metadata.name}`, {
        metadata: { finalizers: null },
      });
      await api.send('DELETE', `/api/v1/persistentvolumes/${metadata.name}`, {});
    }
    await expect
      .poll(async () => (await api.send('GET', `${pods}?labelSelector=app%3Ddb`)).items, slowly)
      .toEqual([]);
    for (const agent of agents) await on(lab, agent, `umount ${storage} 2> /dev/null; rm -rf ${storage}`);
  });

  afterAll(async () => {
    kubelets?.stop();
    await api?.stop();
    await lab?.stop();
  });

  const directoryOf = (claim: string): string => `${storage}/pvc-${claim}_default_${claim}`;
  const volumeOf = (claim: string) => api.send('GET', `/api/v1/persistentvolumes/pvc-${claim}`);
  const nodeOf = async (claim: string): Promise<string> =>
    (await volumeOf(claim)).spec.nodeAffinity.required.nodeSelectorTerms[0].matchExpressions[0].values[0];
  const entriesOn = (node: string) => on(lab, node, `ls -A ${storage} 2> /dev/null; true`);
  const operation = async () =>
    JSON.parse(await on(lab, 'server-1', 'cat /etc/rancher/k3s/fleet-cluster.json')).operation;

  /** As the local-path provisioner makes it. */
  async function provision(claim: string, fill = 'echo rows > table', policy = 'Delete'): Promise<void> {
    await on(lab, 'agent-1', `mkdir -p ${directoryOf(claim)} && cd ${directoryOf(claim)} || exit\n${fill}`);
    const spec = { accessModes: ['ReadWriteOnce'], storageClassName: 'local-path' };
    const { metadata } = await api.send('POST', claims, {
      metadata: { name: claim, annotations: { 'volume.kubernetes.io/selected-node': 'agent-1' } },
      spec: { ...spec, resources: { requests: { storage: '2Gi' } }, volumeName: `pvc-${claim}` },
    });
    const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['agent-1'] }];
    await api.send('POST', '/api/v1/persistentvolumes', {
      metadata: {
        name: `pvc-${claim}`,
        labels: { member: 'one' },
        finalizers: ['kubernetes.io/pv-protection'],
        annotations: {
          'pv.kubernetes.io/provisioned-by': 'rancher.io/local-path',
          'local.path.provisioner/selected-node': 'agent-1',
        },
      },
      spec: {
        ...spec,
        capacity: { storage: '2Gi' },
        persistentVolumeReclaimPolicy: policy,
        local: { path: directoryOf(claim) },
        claimRef: { kind: 'PersistentVolumeClaim', namespace: 'default', name: claim, uid: metadata.uid },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      },
    });
    // Otherwise Kubernetes looks at the claim again only after 15 s.
    await api.send('PATCH', `${claims}/${claim}`, { metadata: { labels: { app: 'db' } } });
  }

  async function deploy(used: readonly string[], annotations = {}, more = {}): Promise<void> {
    const labels = { app: 'db' };
    const volumes = used.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
    await api.send('POST', '/apis/apps/v1/namespaces/default/statefulsets', {
      metadata: { name: 'db' },
      spec: {
        serviceName: 'db',
        selector: { matchLabels: labels },
        template: { metadata: { labels, annotations }, spec: { containers, volumes, ...more } },
      },
    });
    await expectReadyOn('agent-1');
  }

  async function expectReadyOn(node: string): Promise<void> {
    const readyOn = async () => {
      const { metadata, spec, status } = await api.send('GET', `${pods}/db-0`).catch(() => ({}));
      return status?.containerStatuses?.[0]?.ready && !metadata.deletionTimestamp && spec.nodeName;
    };
    await expect.poll(readyOn, slowly).toBe(node);
  }

  /** Puts a program before that of the node. */
  async function shim(node: string, name: string, script: string): Promise<void> {
    await on(
      lab,
      node,
      `cat > /usr/local/bin/${name} <<'END'\n#!/bin/sh\n${script}\nEND\nchmod +x /usr/local/bin/${name}`,
    );
    onTestFinished(async () => void (await on(lab, node, `rm -f /usr/local/bin/${name}`)));
  }

  return { directoryOf, volumeOf, nodeOf, entriesOn, operation, provision, deploy, expectReadyOn, shim };
}
