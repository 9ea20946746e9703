import { existsSync } from 'node:fs';
import { readFile, rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import ssh2 from 'ssh2';
import { readNamedFile } from '../core/readable.ts';
import { Secret } from '../core/secret.ts';
import { saveFile } from '../engine/actions/save.ts';
import { kubeconfigFiles } from '../k3s/kubeconfig/facts/local-kubeconfig.ts';
import { withoutCluster } from '../k3s/kubeconfig/rules/kubeconfig.ts';
import { reachedThrough } from '../k3s/kubeconfig/rules/kubeconfig-clusters.ts';

/** The files in the folder of a cluster. */
export const clusterFiles = {
  inventory: 'inventory.yml',
  key: 'id_ed25519',
  publicKey: 'id_ed25519.pub',
  knownHosts: 'known_hosts',
} as const;

/** ssh2 drops a leading zero byte of the public key, so that one of 256 keys cannot be read: then it makes another. */
export function newKeyPair(): { readonly private: string; readonly public: string } {
  for (;;) {
    const pair = ssh2.utils.generateKeyPairSync('ed25519', { comment: 'fleet try' });
    if (isKey(pair.private)) return pair;
  }
}

const isKey = (text: string): boolean => !(ssh2.utils.parseKey(text) instanceof Error);

/** The public half of the key in a folder, which is made if there is none that can be used. */
export async function keyIn(folder: string): Promise<string> {
  const [path, publicPath] = [join(folder, clusterFiles.key), join(folder, clusterFiles.publicKey)];
  const known = existsSync(path) && existsSync(publicPath) ? (await readNamedFile(publicPath)).trim() : '';
  if (isKey(known)) return known;
  const pair = newKeyPair();
  await saveFile({ kind: 'save', path, content: new Secret(pair.private), mode: '0600' });
  await saveFile({ kind: 'save', path: publicPath, content: `${pair.public}\n`, mode: '0644' });
  return pair.public;
}

/** Deletes the files of `fleet try` in a folder, and the folder if it is then empty. */
export async function forgetFolder(folder: string): Promise<void> {
  for (const name of Object.values(clusterFiles)) await rm(join(folder, name), { force: true });
  await rmdir(folder).catch(() => {});
}

/** Removes the contexts of kubectl that lead to these ports of this machine under the name of the cluster. */
export async function forgetContext(cluster: string, ports: readonly number[]): Promise<void> {
  const own = ports.map((port) => `https://127.0.0.1:${port}`);
  for (const path of kubeconfigFiles(undefined)) {
    const text = await readFile(path, 'utf8').catch(() => '');
    const reached = reachedThrough(text, cluster);
    if (reached.length === 0 || !reached.every(({ server }) => own.includes(server ?? ''))) continue;
    const without = (now: Secret | undefined): Secret =>
      new Secret(withoutCluster(now?.reveal() ?? '', cluster) ?? now?.reveal() ?? '');
    await saveFile({ kind: 'save', path, content: without, mode: '0600', backup: true });
  }
}
