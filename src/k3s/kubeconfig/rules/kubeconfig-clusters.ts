import { type Fields, wholeKubeconfig } from './whole-kubeconfig.ts';

/** A cluster as a kubeconfig describes it. */
export interface ReachedCluster {
  readonly context: string;
  readonly server: string | undefined;
  /** Its CA in base64. */
  readonly authority: string | undefined;
}

/**
 * The clusters whose contexts use an entry of this name, as the context itself or as its cluster or user. Changing the entry affects
 * all these contexts. Empty for an invalid kubeconfig.
 */
export function clustersUsingEntry(kubeconfig: string, name: string): readonly ReachedCluster[] {
  // Reading a file with thousands of clusters takes seconds, and most names are not in it.
  if (/^[\w.-]+$/.test(name) && !kubeconfig.includes(name)) return [];
  const { contexts, clusters } = wholeKubeconfig(kubeconfig);
  const textIn = (fields: Fields, key: string): string | undefined =>
    typeof fields[key] === 'string' ? fields[key] : undefined;
  return [...contexts].flatMap(([context, { cluster, user }]) => {
    const target = clusters.get(String(cluster));
    if (target === undefined || ![context, String(cluster), String(user)].includes(name)) return [];
    return {
      context,
      server: textIn(target, 'server'),
      authority: textIn(target, 'certificate-authority-data'),
    };
  });
}
