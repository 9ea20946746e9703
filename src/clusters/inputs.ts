import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expandHome } from '../core/local-system.ts';
import { ifReadable } from '../core/or-else.ts';
import { withSecretsRevealed } from '../core/secrets/secret.ts';
import { jsonText } from '../core/whole-number.ts';
import type { Host } from '../engine/fleet.ts';
import type { Cluster } from '../k3s/inventory/cluster.ts';
import { allVariables } from '../k3s/inventory/variables.ts';

/** Variables that are merged across precedence levels. */
const mergedVariables = ['node_labels', 'node_taints'];
/** Variables that name paths on the control node. */
export const controlPaths: readonly string[] = [
  'extra_manifests',
  'k3s_install_script',
  'airgap_dir',
  'ca_dir',
];

/**
 * A hash of all inputs of an operation on a cluster: the values of fleet's variables on each node, the local files that they
 * name, and the command line. Templates are filled in, because they may read the environment.
 * @param folder the directory of the inventory
 * @param checkout a path that is left out wherever a value has it
 */
export function inputsOf(cluster: Cluster, folder: string, commandLine: unknown, checkout = ''): string {
  const names = allVariables().map(({ name }) => name);
  const nodes = cluster.nodes.map((host) => [
    host.name,
    cluster.servers.includes(host),
    ...names.filter((name) => host.vars.has(name)).map((name) => [name, settingOf(host, name, folder)]),
  ]);
  return createHash('sha256')
    .update(jsonText([commandLine, nodes]).replaceAll(checkout, ''))
    .digest('hex');
}

function settingOf(host: Host, name: string, folder: string): unknown {
  const plain = withSecretsRevealed(writtenSetting(host, name));
  if (!controlPaths.includes(name)) return plain;
  return [plain, [plain].flat().map((path) => fingerprintOf(String(path), folder))];
}

/** The value of a variable. A template that needs host facts is returned unrendered. */
export function writtenSetting({ vars }: Host, name: string): unknown {
  return (
    ifReadable(() => (mergedVariables.includes(name) ? vars.levels(name) : vars.get(name))) ?? vars.raw(name)
  );
}

/** Larger files, such as images, are identified by size and mtime. */
const READ_UP_TO_BYTES = 4 * 1024 * 1024;

/** A fingerprint of a local file or directory. `undefined` if it cannot be read. */
function fingerprintOf(path: string, folder: string): string | undefined {
  const named = expandHome(path);
  for (const candidate of [resolve(folder, named), resolve(named)]) {
    try {
      const isFolder = statSync(candidate).isDirectory();
      if (!isFolder) return fileFingerprint(candidate);
      const names = readdirSync(candidate).sort();
      return JSON.stringify(names.map((name) => [name, fileFingerprint(join(candidate, name))]));
    } catch {
      // The operation reports missing files.
    }
  }
  return undefined;
}

/** Hashes the content, because `git checkout` changes the mtime of every file. */
function fileFingerprint(path: string): string | undefined {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined || found.isDirectory()) return undefined;
  if (!found.isFile() || found.size > READ_UP_TO_BYTES) return `${found.size} ${found.mtimeMs}`;
  return createHash('sha256').update(readFileSync(path)).digest('hex');
}
