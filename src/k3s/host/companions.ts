import type { Host } from '../../engine/fleet.ts';
import type { HostView } from '../../engine/step.ts';
import { k3sNode } from '../node/node.ts';

/** The cluster's nodes in the current play, including this host. Hosts that `--limit` excludes are not queried. */
export function companions(host: HostView): readonly Host[] {
  const { cluster } = k3sNode(host);
  const inPlay = host.vars.get('ansible_play_hosts_all');
  if (!Array.isArray(inPlay)) return cluster.nodes;
  const names = new Set<unknown>(inPlay);
  return cluster.nodes.filter(({ name }) => names.has(name));
}
