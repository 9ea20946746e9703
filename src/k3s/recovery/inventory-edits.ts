import { urlHost } from '../../core/host-address.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Host } from '../../engine/fleet.ts';
import { addressOf } from '../inventory/server-addresses.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';

/** What the user must change in the inventory after a recovery. The recovery works as if that were done. */
export interface NeededEdits {
  readonly removeHosts: readonly string[];
  readonly setVariables: Readonly<Record<string, string>>;
}

/** Whether a text has this address or name, and not only a longer one. */
export function mentions(text: string, address: string): boolean {
  const [literal, part] = [address.replaceAll(/\W/g, '\\$&'), address.includes(':') ? '[\\w:]' : '[\\w.-]'];
  return new RegExp(`(?<!${part})${literal}(?!${part})`, 'i').test(text);
}

/** @param lost the names and addresses at which no server answers any more */
export function neededEdits(
  loaded: LoadedCluster,
  gone: readonly string[],
  lost: readonly string[],
  successor: Host,
): NeededEdits {
  const removeHosts = loaded.cluster().nodes.flatMap(({ name }) => (gone.includes(name) ? name : []));
  const after = loaded.edited({ removedHosts: removeHosts }).fleet.hosts.get(successor.name) ?? successor;
  const replacements = {
    api_endpoint: (): string => addressOf(successor),
    kubeconfig_server: (url: string): string =>
      url.replace(/(?<=\/\/)(?:\[.*\]|[^:/]+)/, urlHost(addressOf(successor))),
  };
  const variables = Object.entries(replacements).flatMap(([name, replace]) => {
    // A template may follow the first server, or fail without a removed host.
    const [before, value] = [successor, after].map(({ vars }) => ifReadable(() => vars.get(name)));
    const isLost = typeof value !== 'string' || lost.some((address) => mentions(value, address));
    return typeof before === 'string' && isLost ? [[name, replace(before)] as const] : [];
  });
  return { removeHosts, setVariables: Object.fromEntries(variables) };
}

/** @param more variables for all nodes, only for this run */
export function withEdits(
  loaded: LoadedCluster,
  { removeHosts, setVariables }: NeededEdits,
  more: Readonly<Record<string, unknown>>,
): LoadedCluster {
  const hostVars = new Map(loaded.cluster().nodes.map(({ name }) => [name, { ...setVariables, ...more }]));
  return loaded.edited({ removedHosts: removeHosts, hostVars });
}

/** One indented line for each edit. */
export function editsText({ removeHosts, setVariables }: NeededEdits): string {
  return [
    ...removeHosts.map((host) => `  remove the host ${host}`),
    ...Object.entries(setVariables).map(([name, value]) => `  set ${name}: ${value}`),
  ].join('\n');
}
