/** What the tests with SELinux enforcing share: a bundle with the policy, and what must hold after every operation. */
import { cp, mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { expect } from 'vitest';
import { k3sArtifacts } from '../fleet/k3s-artifacts.ts';
import { selinuxPackagesDirectory } from '../fleet/selinux-disk.ts';
import { type AuditMark, denialsSince, markAuditLog } from '../fleet/selinux-node.ts';
import type { VirtualNode } from '../fleet/virtual-node.ts';

/** Fills a directory for `airgap_dir` with releases of k3s, and with the RPMs of the policy and their key. */
export async function writeBundle(directory: string, versions: readonly string[]): Promise<void> {
  const artifacts = await k3sArtifacts(versions);
  const packages = selinuxPackagesDirectory() ?? '';
  await mkdir(directory);
  await cp(artifacts.installScript, path.join(directory, 'k3s-install.sh'));
  for (const version of versions)
    await cp(path.join(artifacts.directory, version), path.join(directory, version), { recursive: true });
  for (const name of await readdir(packages)) await cp(path.join(packages, name), path.join(directory, name));
}

/** Wider than the paths that fleet itself checks. The stores of containerd and the kubelet are left out, and a file that k3s itself labels otherwise. */
const relabelQuery = `data=/var/lib/rancher/k3s; {
restorecon -nvR $(ls -d /etc /usr/local /usr/libexec /home /root /var/lib/fleet /run/fleet $data/server $data/agent/images $data/storage)
restorecon -nv $(ls -d /var/lib $data $data/* $data/agent/* $data/data/*/bin/k3s /var/lib/kubelet /run/k3s)
} | sed '/not reset as customized/d; /dynamic-cert.json/d'`;

/** A denial without what differs between two of its kind. */
function kindOf(denial: string): string {
  return denial.match(/\{.*?\}|\b(?:comm|[st]context|tclass)=\S+/g)?.join(' ') ?? denial;
}

/** A denial that only some boots have: the guest's systemd-networkd starts before D-Bus listens, and waits for its socket. */
const bootRace = /\{ watch \}.* scontext=\S+:systemd_networkd_t:.* tcontext=\S+:system_dbusd_var_run_t:/;

/** Compares a node with its state before fleet came: the system's own boot has some denials. */
export class SelinuxWatch {
  private constructor(
    private readonly node: VirtualNode,
    private readonly usualLabels: ReadonlySet<string>,
    private readonly usualDenials: ReadonlySet<string>,
    private mark: AuditMark,
  ) {}

  static async begin(node: VirtualNode): Promise<SelinuxWatch> {
    expect(await node.run('sudo /usr/sbin/getenforce', 'debian')).toBe('Enforcing');
    const labels = (await node.run(relabelQuery)).split('\n');
    const denials = (await denialsSince(node, 0)).map(kindOf);
    return new SelinuxWatch(node, new Set(['', ...labels]), new Set(denials), await markAuditLog(node));
  }

  /** For the denials that a test has caused on purpose. */
  async forgetDenials(): Promise<void> {
    this.mark = await markAuditLog(this.node);
  }

  /** k3s and containerd run in their domain, unless k3s was removed; no label is wrong, and no denial is new. */
  async expectSound(state: 'running' | 'removed' = 'running'): Promise<void> {
    const domains = await this.node.run(
      `ps -eo comm=,label= | awk '$1 ~ /^(k3s.*|containerd)$/ { split($2, parts, ":"); print parts[3] }' | sort -u`,
    );
    expect.soft(domains).toBe(state === 'running' ? 'container_runtime_t' : '');
    const labels = (await this.node.run(relabelQuery)).split('\n');
    // The files that a removal keeps in the data directory have lost their rules with the policy.
    const isKept = (line: string): boolean => state === 'removed' && line.includes(' /var/lib/rancher/');
    expect.soft(labels.filter((line) => !this.usualLabels.has(line) && !isKept(line))).toEqual([]);
    const denials = (await denialsSince(this.node, this.mark)).filter((denial) => !bootRace.test(denial));
    await this.forgetDenials();
    expect.soft(denials.filter((denial) => !this.usualDenials.has(kindOf(denial)))).toEqual([]);
  }
}

/** Starts a pod on the virtual node with a local volume, and a Service for it. */
export async function startWriter(node: VirtualNode): Promise<void> {
  const images = (await node.run('k3s ctr images ls -q')).split('\n');
  await node.run(`k3s kubectl apply -f - <<'END'
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: writer}
spec:
  selector: {matchLabels: {app: writer}}
  template:
    metadata: {labels: {app: writer}}
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: {kubernetes.io/hostname: ${node.name}}
      containers:
      - name: writer
        image: ${images.find((image) => /busybox:[^@]+$/.test(image))}
        command: [httpd, -f, -h, /data]
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
---
apiVersion: v1
kind: Service
metadata: {name: writer}
spec: {selector: {app: writer}, ports: [{port: 80}]}
END`);
}

/**
 * The pod writes to its volume, and reads the file back through its Service's name. After a reboot the API calls a pod ready that does
 * not run yet, so the request is repeated.
 */
export async function expectPodWrites(node: VirtualNode): Promise<void> {
  const text = String(Date.now());
  const inPod = `echo ${text} > /data/file && timeout 20 wget -qO- http://writer.default.svc.cluster.local./file && cat /proc/self/attr/current`;
  const output = await node.run(
    `timeout 1200 sh -c 'until answer=$(k3s kubectl exec deployment/writer -- sh -c "${inPod}"); do sleep 10; done; echo "$answer"'`,
  );
  expect(output.split('\n')).toEqual([text, expect.stringContaining(':container_t:')]);
}
