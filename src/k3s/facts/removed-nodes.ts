import { raw, type ShellScript, sh } from '../../core/shell.ts';
import { fleetFolder } from '../rules/paths.ts';

/**
 * The Nodes that fleet has deleted, kept outside the datastore so that a restore cannot undo it. The server that deletes one appends
 * an entry to a file, from which the cluster records of all servers take it. An entry is `1 REMOVED CREATED NAME`: the format, two Unix
 * times, and the name of the Node.
 */

const path = `${fleetFolder}/k3s-removed-nodes`;

/** Every run reads the record of each server, which has about 45 bytes for an entry. */
const maxEntries = 1000;

export interface RemovedNode {
  readonly removedAtS: number;
  /** A Node of this name that was created later belongs to a host that has joined again. */
  readonly createdAtS: number;
}

/** Never fails: a full disk must not prevent a removal. @param createdAtS of the Node. Default: now */
export function noteRemoval(name: string, createdAtS?: number): ShellScript {
  return sh`now=$(date +%s); (umask 077; printf '1 %s %s %s\\n' "$now" ${createdAtS ?? raw('"$now"')} ${name} >> ${path}) || true`;
}

/** Prints the entries of a server's file as lines of the word `removed`. */
export const printRemovals: ShellScript = sh`[ ! -s ${path} ] || tail -n ${maxEntries} ${path} | awk '{ print "removed " $0 }'`;

/** By name. */
export function removedNodesIn(entries: readonly string[]): ReadonlyMap<string, RemovedNode> {
  const nodes = new Map<string, RemovedNode>();
  for (const entry of entries) {
    const [, removed, created, name] = /^1 (\d+) (\d+) (\S+)$/.exec(entry) ?? [];
    if (name === undefined) continue;
    const { removedAtS = 0, createdAtS = 0 } = nodes.get(name) ?? {};
    nodes.set(name, {
      removedAtS: Math.max(removedAtS, Number(removed)),
      createdAtS: Math.max(createdAtS, Number(created)),
    });
  }
  return nodes;
}

/** One entry for each name, oldest first; `undefined` without any. */
export function mergeRemovals(entries: readonly string[]): string[] | undefined {
  const merged = [...removedNodesIn(entries)].map(
    ([name, { removedAtS, createdAtS }]) => `1 ${removedAtS} ${createdAtS} ${name}`,
  );
  return merged.length === 0 ? undefined : merged.sort().slice(-maxEntries);
}
