import type { Cluster } from '../inventory/cluster.ts';
import type { NodeSettings } from '../inventory/settings.ts';
import type { Role } from '../rules/paths.ts';

/** One host as a k3s node, as the inventory describes it. */
export interface K3sNodeView {
  /** The inventory name. */
  readonly host: string;
  readonly role: Role;
  /** `k3sServerLocation` is the data directory that k3s uses, wherever the inventory sets it. */
  readonly settings: NodeSettings;
  /** The k3s config keys derived from fleet's variables, except keys that the user sets in arguments or config.yaml. */
  readonly own: Readonly<Record<string, unknown>>;
  readonly cluster: Cluster;
  /** Inventory names of the servers, in order. */
  readonly servers: readonly string[];
  /** The user's arguments for `k3s server` or `k3s agent`. */
  readonly extraArgs: readonly string[];
  /** The user's config file as text, and the mapping in it. */
  readonly configText: string | undefined;
  readonly config: Readonly<Record<string, unknown>>;
  /** The servers share an external database: there is no etcd and no first server. */
  readonly externalDatastore: boolean;
  /** Another node of the cluster, by its inventory name. */
  readonly peer: (name: string) => K3sNodeView;
}
