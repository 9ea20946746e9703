import { orElse } from '../../core/or-else.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import type { ControlFact } from '../../engine/fact.ts';
import type { HostView } from '../../engine/step.ts';
import { clusterName } from '../inventory/cluster.ts';
import { k3sNode } from '../node-view/node.ts';
import { existingContexts, identityOf } from './context-choice.ts';
import { kubeconfigFiles, type LocalKubeconfig, localKubeconfig, localOf } from './facts/local-kubeconfig.ts';
import { adminExpiry, isSameCluster } from './rules/admin-credentials.ts';
import { clustersUsingEntry } from './rules/kubeconfig-clusters.ts';

/** A context that fleet wrote on the control node. */
export interface AdminContext {
  readonly name: string;
  readonly path: string;
  readonly text: Secret;
  readonly expires: Date;
}

/** `undefined` if it cannot be read, which must not prevent a restart or a status. */
export function readableKubeconfig(host: HostView): ControlFact<LocalKubeconfig | undefined> {
  const { settings } = k3sNode(host);
  const { key, read } = localKubeconfig(kubeconfigFiles(settings.kubeconfig), settings.clusterContext);
  return { key: `${key} if readable`, read: () => read().catch(() => undefined) };
}

/** The contexts that have one of the cluster's names, its CA, and an admin certificate. */
export function adminContexts(
  host: HostView,
  local: LocalKubeconfig,
  ofServer: Secret,
): readonly AdminContext[] {
  return existingContexts(local, identityOf(k3sNode(host), host, [])).flatMap(({ name, path }) => {
    const { text } = localOf(name, local);
    if (text === undefined || !isSameCluster(text, name, ofServer)) return [];
    const expires = adminExpiry(text, name);
    return expires === undefined ? [] : { name, path, text, expires };
  });
}

/** The URLs of the contexts that have one of the cluster's names. */
export async function contextServers(host: HostView): Promise<readonly string[]> {
  const local = await readableKubeconfig(host).read();
  const serversOf = (all: LocalKubeconfig): readonly string[] =>
    existingContexts(all, identityOf(k3sNode(host), host, []))
      .flatMap(({ name }) => clustersUsingEntry(localOf(name, all).text?.reveal() ?? '', name))
      .flatMap(({ server }) => server ?? []);
  return local === undefined ? [] : orElse(() => serversOf(local), []);
}

/**
 * The name of the cluster in prompts and closing lines: that of its context, if `clusterName` is the context of another cluster on the
 * control node.
 */
export async function shownClusterName(host: HostView): Promise<string> {
  const node = k3sNode(host);
  const name = clusterName(host.fleet, node.cluster);
  const local = node.servers.length === 0 ? undefined : await readableKubeconfig(host).read();
  const contexts =
    orElse(() => local && existingContexts(local, identityOf(node, host, [])), undefined) ?? [];
  const foreign = contexts.find((one) => one.name === name && !one.isAtOwnAddress);
  const own = foreign && contexts.find((one) => one.isAtOwnAddress && one.authority !== foreign.authority);
  return own?.name ?? name;
}
