import type { FleetError, Place, Problem } from '../core/errors.ts';
import { Redactor } from '../core/secrets/secret.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';

/** One cluster of an `--all` command. There may be thousands, so it keeps no reference to the loaded inventory. */
export interface Member {
  /** Unique within the command. */
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Its inventory as the user would name it with `-i`. */
  readonly inventory: string;
  /** Its name for `--cluster` within that inventory; absent if it is the only one there. */
  readonly cluster?: string;
  /** The name of its context in the kubeconfig if the inventory sets none: the default is the same for all clusters. */
  readonly context?: string;
  /** Its `cluster_context` and its groups, by which `--cluster` finds it too. */
  readonly otherNames: readonly string[];
  readonly where: Place;
  /** A hash of its settings, their files and the command line. Absent if the command keeps no record. */
  readonly inputs?: string;
  /** With `--since`: a changed file that it may use. */
  readonly changedFile?: string;
  /** Errors that prevent any operation. */
  readonly errors: readonly FleetError[];
  /** Conflicts with other clusters, if compared: a shared machine is an error, a shared address or name a warning. */
  readonly conflicts?: { readonly errors: readonly FleetError[]; readonly warnings: readonly Problem[] };
  /** The inventory could not be read, so its clusters and their labels are unknown. */
  readonly isUnread?: true;
}

/** The options that load one member alone. It gets its own redactor, so that thousands of clusters do not pile up secrets in one. */
export function inventoryOfMember(
  options: InventoryOptions,
  { inventory, cluster, context }: Pick<Member, 'inventory' | 'cluster' | 'context'>,
  redactor = new Redactor(),
): InventoryOptions {
  const named = context === undefined ? [] : [JSON.stringify({ cluster_context: context })];
  return {
    ...options,
    sources: [inventory],
    cluster,
    extraVars: [...named, ...(options.extraVars ?? [])],
    redactor,
  };
}
