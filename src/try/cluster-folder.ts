import { existsSync } from 'node:fs';
import { readFile, rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import ssh2 from 'ssh2';
import { readNamedFile } from '../core/readable.ts';
import { Secret } from '../core/secrets/secret.ts';
import { saveFile } from '../engine/actions/save.ts';
import { kubeconfigFiles } from '../k3s/kubeconfig/facts/local-kubeconfig.ts';
import { withoutCluster } from '../k3s/kubeconfig/rules/kubeconfig.ts';
import { clustersUsingEntry } from '../k3s/kubeconfig/rules/kubeconfig-clusters.ts';

export const clusterFiles = {
  inventory: 'inventory.yml',
  key: 'id_ed25519',
  publicKey: 'id_ed25519.pub',
  knownHosts: 'known_hosts',
} as const;

/** ssh2 drops a leading zero byte of the public key, so one key in 256 cannot be read. Such a key is generated again. */
export function newKeyPair(): { readonly private: string; readonly public: string } {
  for (;;) {
    const pair = ssh2.utils.generateKeyPairSync('ed25519', { comment: 'fleet try' });
    if (isKey(pair.private)) return pair;
  }
}

const isKey = (text: string): boolean => !(ssh2.utils.parseKey(text) instanceof Error);

/** The public key in a cluster's directory. Generates a key pair if there is no usable one. */
export async function ensureKeyPair(folder: string): Promise<string> {
  const [path, publicPath] = [join(folder, clusterFiles.key), join(folder, clusterFiles.publicKey)];
  const known = existsSync(path) && existsSync(publicPath) ? (await readNamedFile(publicPath)).trim() : '';
  if (isKey(known)) return known;
  const pair = newKeyPair();
  await saveFile({ kind: 'save', path, content: new Secret(pair.private), mode: '0600', isPrivate: true });
  await saveFile({ kind: 'save', path: publicPath, content: `${pair.public}\n`, mode: '0644' });
  return pair.public;
}

/** Deletes the files of `fleet try` in a directory, and the directory if it is then empty. */
export async function removeClusterFiles(folder: string): Promise<void> {
  for (const name of Object.values(clusterFiles)) await rm(join(folder, name), { force: true });
  await rmdir(folder).catch(() => {});
}

/** Removes the cluster's kubeconfig context, if it points to one of these local ports. */
export async function removeKubeconfigContext(cluster: string, ports: readonly number[]): Promise<void> {
  const serverUrls = ports.map((port) => `https://127.0.0.1:${port}`);
  for (const path of kubeconfigFiles(undefined)) {
    const text = await readFile(path, 'utf8').catch(() => '');
    const reached = clustersUsingEntry(text, cluster);
    if (reached.length === 0 || !reached.every(({ server }) => serverUrls.includes(server ?? ''))) continue;
    const without = (now: Secret | undefined): Secret =>
      new Secret(withoutCluster(now?.reveal() ?? '', cluster) ?? now?.reveal() ?? '');
    await saveFile({ kind: 'save', path, content: without, mode: '0600', backup: true });
  }
}
