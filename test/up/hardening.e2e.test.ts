import { readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { repositoryRoot } from '../fleet/docker.ts';
import { airgapFolder, k3sArtifacts, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { doneOnce, variant } from '../fleet/variants.ts';
import { endedAs } from './fleet-cli.ts';
import { clusterNodes, kubectl, type Lab, on, restartServers, startLab } from './lab.ts';

/** The server of the example in docs/hardening.md, and its encrypted backup. */

const page = await readFile(path.join(repositoryRoot, 'docs/hardening.md'), 'utf8');
const example: { readonly k3s_files: Readonly<Record<string, string>> } = parse(
  /```yaml\n(.*?)```/s.exec(page)?.[1] ?? '',
).k3s_cluster.children.server.vars;
const folder = '/etc/rancher/k3s/fleet-files';
const credential = 'Zq81-of-a-webhook';
const confirmed = ['--yes', '--confirm', 'k3s-ansible'];

describe('a hardened server', () => {
  let lab: Lab;
  let backup: string;
  let installed: string;
  const onServer = (script: string): Promise<string> => on(lab, 'server-1', script);
  const files = (): Promise<string> => onServer(`cd ${folder} && stat -c '%a %U %n' . * && sha256sum *`);
  const withKey = ['--identity', 'key.txt', ...confirmed];
  const isSettled = async (version: string): Promise<void> => {
    expect(await clusterNodes(lab.cli)).toMatchObject({ 'server-1': { ready: true, version } });
    await lab.cli.plan({ expect: 0 });
  };

  beforeAll(async () => {
    const vars = {
      ...example,
      // A k3s that is built from source may lack their images.
      extra_server_args: '--disable=coredns,traefik,servicelb,metrics-server,local-storage',
      cluster_context: 'k3s-ansible',
      k3s_files: { ...example.k3s_files, 'old.csv': credential },
    };
    lab = await startLab({ servers: 1, agents: realReleases() === undefined ? 0 : 1, user: 'root', vars });
    await lab.cli.up();
    installed = await files();
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('has the files, for root alone', async () => {
    expect(installed).toContain('700 root .\n600 root admission.yaml\n600 root audit.yaml\n');
    await isSettled(testedReleases.first);
  });

  test.runIf(realReleases())(
    'rejects a pod that may run as root, logs that, and encrypts Secrets',
    async () => {
      const { stderr } = await kubectl(lab.cli, 'run', 'unrestricted', '--image=none');
      expect(stderr).toContain('violates PodSecurity "restricted:latest"');
      await onServer('grep -q unrestricted /var/log/k3s-audit/audit.log');
      expect(await onServer('k3s secrets-encrypt status')).toContain('Encryption Status: Enabled');
    },
  );

  test('gets an edited file back, with a restart', async () => {
    await onServer(
      `sed -i s/Metadata/None/ ${folder}/audit.yaml && touch -d 2020-01-01 ${folder}/audit.yaml`,
    );
    expect((await lab.cli.run(['drift'], { expect: 2 })).stdout).toContain('audit.yaml');
    expect(endedAs((await lab.cli.up()).events, 'changed')).toContain('server-1: Start or restart k3s');
    expect(await files()).toBe(installed);
  });

  test('gets changed, added and removed files rolled back if k3s does not start', variant, async () => {
    const policy = 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: []\n';
    await lab.nodes.writeInventory({
      k3s_files: { ...example.k3s_files, 'audit.yaml': policy, 'new.csv': credential },
    });
    const { stdout, stderr } = await lab.cli.run(['up', '--yes', '--diff'], { expect: 1 });
    expect(stdout + stderr).toContain('ROLLED_BACK');
    expect([stdout, stderr, await lab.cli.journals()].join()).not.toContain(credential);
    expect(await files()).toBe(installed);
  });

  const backUp = doneOnce(async () => {
    await lab.nodes.writeInventory({});
    const identity = await generateIdentity();
    await writeFile(path.join(lab.cli.folder, 'key.txt'), identity);
    await onServer('k3s kubectl create namespace backed-up');
    const name =
      (await lab.cli.run(['snapshot', 'save'], { expect: 0 })).stdout.trim().split('\n').at(-1) ?? '';
    const get = ['snapshot', 'get', name, '--recipient', await identityToRecipient(identity)];
    const plain = await lab.cli.run([...get, '--no-encrypt'], { expect: 0 });
    expect(plain.stderr).toContain('The snapshot is not encrypted');
    backup = (await lab.cli.run([...get, '--to', 'backup'], { expect: 0 })).stdout.trim();
    expect(await readdir(path.join(lab.cli.folder, 'backup'))).toEqual([`${name}.age`, `${name}.token.age`]);
    expect((await readFile(path.join(lab.cli.folder, backup))).includes('backed-up')).toBe(false);
    await onServer(`rm /var/lib/rancher/k3s/server/db/snapshots/${name}`);
  });

  test('is backed up without plain text', backUp);

  test('is upgraded, and rolled back to the backup', variant, async () => {
    await backUp();
    const { first, minor } = testedReleases;
    const airgap = await airgapFolder(await k3sArtifacts([minor]), minor);
    await lab.nodes.writeInventory({
      k3s_version: minor,
      airgap_dir: airgap,
      k3s_files: { ...example.k3s_files, 'new.csv': '' },
    });
    await lab.cli.up();
    await isSettled(minor);
    expect(await files()).not.toContain('old.csv');
    await lab.nodes.writeInventory({});
    await lab.cli.run(['rollback', '--snapshot', backup, ...withKey], { expect: 0 });
    expect(await files()).toBe(installed);
    await restartServers(lab);
    await lab.cli.run(['status', '--wait'], { expect: 0 });
    await isSettled(first);
  });

  test('loses the files in a reset, and has them again after a restore with the token of the backup', async () => {
    await lab.cli.run(['reset', ...confirmed], { expect: 0 });
    await onServer(`test ! -e ${folder}`);
    await lab.nodes.writeInventory({ token: null });
    await lab.cli.run(['snapshot', 'restore', backup, ...withKey], { expect: 0 });
    expect(await files()).toBe(installed);
    await onServer('k3s kubectl get namespace backed-up');
    await restartServers(lab);
  });
});
