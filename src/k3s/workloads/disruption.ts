import type { Role } from '../rules/paths.ts';
import type { Edit } from './edits.ts';
import type { ChangedNode } from './facts/rollout-record.ts';

/** What a wave does to the pods of a node that is healthy before it. A wave that joins, starts or repairs a node has none. */
export interface Disruption {
  /** Inventory name. */
  readonly host: string;
  /** The name of its Node. */
  readonly node: string;
  /** `maybe` if that depends on the result of an earlier task. */
  readonly drains: 'yes' | 'maybe' | 'no';
  /** It may reboot, or get new system packages. */
  readonly reboots: boolean;
  /** It registers as a new Node. */
  readonly changesRole: boolean;
  /** The k3s versions, if they differ. */
  readonly upgrade?: { readonly from: string; readonly to: string } | undefined;
  /** It is downgraded to a version that other nodes run. */
  readonly rejoinsOlderNodes?: boolean;
  readonly edits?: readonly Edit[];
  /** Present if its play checks the node after the restart. */
  readonly check?:
    | (Pick<NonNullable<ChangedNode['check']>, 'invocation' | 'irreversibleAt'> & {
        readonly role: Role;
        /** k3s restarts only for another patch version: no other file that it reads has changed. */
        readonly isPatch?: boolean;
      })
    | undefined;
}

/** A node on which k3s does not run, or is not Ready. */
export interface DownNode extends Pick<Disruption, 'host' | 'node'> {
  readonly isReachable: boolean;
  /** The host itself reports that k3s does not run. */
  readonly isStopped: boolean;
}
