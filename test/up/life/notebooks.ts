/** A real k3s whose applications keep each write as a file in their volume. Its inventory and manifests are in git. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { vi } from 'vitest';
import { useMachines } from '../bank-cluster.ts';
import { type Lab, on, startLab } from '../lab.ts';
import { busybox, patiently, screenOf } from '../shop.ts';

/** `cache` is in `backup_exclude`. */
export const notebooks = {
  db: { volumeType: 'local', isOnServer: false },
  queue: { volumeType: 'hostPath', isOnServer: false },
  notes: { volumeType: 'hostPath', isOnServer: true },
  cache: { volumeType: 'local', isOnServer: false },
};
export type Notebook = keyof typeof notebooks;
export const names = Object.keys(notebooks) as Notebook[];

const claimOf = (name: string, volumeType = 'local') => `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ${name}, namespace: shop, annotations: {volumeType: ${volumeType}}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}`;

function manifestOf(name: Notebook): string {
  const { volumeType, isOnServer } = notebooks[name];
  const role = `{key: node-role.kubernetes.io/control-plane, operator: ${isOnServer ? 'Exists' : 'DoesNotExist'}}`;
  return `${claimOf(name, volumeType)}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ${name}, namespace: shop}
spec:
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec:
      affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [${role}]}]}}}
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: ${busybox}, command: [sleep, 1d], volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: ${name}}}]`;
}

/** The claim `reports` has no pod, as that of a CronJob between two runs. */
const shop = [
  'apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}',
  ...names.map(manifestOf),
  claimOf('reports'),
].join('\n---\n');

export class Notebooks {
  server = 'server-1';

  private constructor(
    readonly lab: Lab,
    readonly key: string,
    readonly recipient: string,
  ) {}

  static async start(servers = ['server-1']): Promise<Notebooks> {
    const lab = await startLab({ servers, agents: 1 });
    const identity = await generateIdentity();
    const cluster = new Notebooks(
      lab,
      join(lab.nodes.directory, 'key.txt'),
      await identityToRecipient(identity),
    );
    writeFileSync(cluster.key, identity);
    writeFileSync(join(lab.nodes.directory, 'shop.yaml'), shop);
    await cluster.useServer('server-1');
    cluster.git('init', '-q');
    cluster.git('add', lab.nodes.inventoryPath, 'shop.yaml');
    cluster.commitSetting('first');
    await cluster.fleet('up --yes');
    await cluster.untilRunning();
    return cluster;
  }

  useServer(server: string): Promise<void> {
    const { nodes } = this.lab;
    this.server = server;
    const vars = {
      cluster_context: 'shop',
      server_config_yaml: 'disable: [traefik, servicelb, metrics-server]',
      extra_manifests: ['shop.yaml', 'setting.yaml'].map((name) => join(nodes.directory, name)),
      backup_exclude: ['shop/cache'],
      workload_timeout: 180,
    };
    return useMachines(nodes, vars, server, 'agent-1');
  }

  git(...args: string[]): string {
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.org'];
    return execFileSync('git', ['-C', this.lab.nodes.directory, ...author, ...args], {
      encoding: 'utf8',
    }).trim();
  }

  commitSetting(value: string): void {
    const setting = `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: setting, namespace: default}\ndata: {value: ${value}}\n`;
    writeFileSync(join(this.lab.nodes.directory, 'setting.yaml'), setting);
    this.git('add', 'setting.yaml');
    this.git('commit', '-qam', value);
  }

  async fleet(command: string, code = 0): Promise<string> {
    const screen = await screenOf(this.lab, command, code);
    if (process.env.FLEET_TEST_SCREENS) process.stderr.write(`$ fleet ${command}\n${screen}\n`);
    return screen;
  }

  save(): Promise<string> {
    return this.fleet(`backup save --to backups --recipient ${this.recipient}`);
  }

  get restoring(): string {
    return `backup restore backups --identity ${this.key} --yes --confirm shop`;
  }

  kubectl(args: string): Promise<string> {
    return on(this.lab, this.server, `k3s kubectl -n shop ${args}`);
  }

  async untilRunning(): Promise<void> {
    await vi.waitFor(() => this.kubectl('rollout status deployment --timeout 60s'), patiently);
  }

  /** After a restart of k3s, `exec` needs the tunnel of the agent again. */
  inVolume(name: Notebook, script: string): Promise<string> {
    const exec = () => this.kubectl(`exec deployment/${name} -- sh -ec 'cd /data; ${script}'`);
    return vi.waitFor(exec, { timeout: 120_000, interval: 1000 });
  }

  async filesOf(name: Notebook): Promise<string[]> {
    return (await this.inVolume(name, 'ls')).split('\n').filter(Boolean);
  }

  /** Deletes the claim with its data, and creates it anew. */
  async remake(name: Notebook): Promise<void> {
    const volume = await this.kubectl(`get pvc ${name} -o jsonpath={.spec.volumeName}`);
    await this.kubectl(`delete deployment/${name} pvc/${name}`);
    await vi.waitUntil(
      async () => (await this.kubectl(`get pv ${volume} --ignore-not-found`)) === '',
      patiently,
    );
    await this.kubectl(`apply -f - << 'END'\n${manifestOf(name)}\nEND`);
    await this.untilRunning();
  }
}
