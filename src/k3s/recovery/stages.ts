import type { DeclaredProblem } from '../../core/declare-error.ts';
import type { FleetError } from '../../core/errors.ts';
import type { KnownDanger } from '../../engine/danger.ts';
import type { Backup, Copy } from '../backups/folder.ts';
import type { DataPlan, GoneMachine } from '../restore/rules/recovery-decision.ts';
import type { RemainingWork } from '../rollback/decide.ts';
import type { HostedVolume } from '../volumes/disks.ts';
import type { ProvisionedVolume } from '../volumes/facts/pinned-volumes.ts';
import type { MovedVolume } from '../volumes/rules/move.ts';
import type { Spare } from '../volumes/spares.ts';

/** The way back to a working cluster, as `decide` returns it. */

/** The data with which the datastore goes on. */
export type Reset =
  /** The snapshot that the user has named, or that of a backup. `losses`: what no later stage brings back. */
  | { readonly data: 'snapshot'; readonly backup?: Backup; readonly losses?: readonly KnownDanger[] }
  /** `restored`: an interrupted restore has started k3s with it. `earlier`: what that restore has moved aside. */
  | { readonly data: 'restored' | 'earlier' }
  /** The database of a server. */
  | { readonly data: 'member'; readonly plan: DataPlan }
  /** That of another version of k3s. */
  | { readonly data: 'version'; readonly work: RemainingWork };

export interface TiedVolume extends MovedVolume {
  /** Empty for a claim without a PersistentVolume. */
  readonly node: string;
  /** The kubelet creates the directory of such a volume if it is missing. */
  readonly isHostPath: boolean;
  /** Absent before the datastore is back. */
  readonly provisioned?: ProvisionedVolume | undefined;
}

interface OfVolume {
  readonly volume: TiedVolume;
  /** The reachable host of its node. */
  readonly own: string | undefined;
  /** What its directory there has. */
  readonly has: 'nothing' | 'no file' | 'data';
}

/** A volume gets a copy, or an empty directory. */
export interface Fill extends OfVolume {
  readonly kind: 'fill';
  readonly because: 'named' | 'lost' | 'excluded';
  /** With `excluded`, one that is not used. */
  readonly copy: Copy | undefined;
  /** Absent until a node is chosen. */
  readonly host: string | undefined;
}

/** A volume gets a directory that has survived. */
export interface Bind extends OfVolume {
  readonly kind: 'bind';
  readonly spare: Spare;
  /** The older data that it does not get. */
  readonly copy: Copy | undefined;
}

export interface Join {
  readonly kind: 'join';
  readonly host: string;
  /** Otherwise it is a node, and gets the settings that are in no snapshot. */
  readonly isEmpty: boolean;
  /** The Node that has its name, and is deleted. */
  readonly oldNode?: string | undefined;
  /** A server of an external database, without which no API answers. */
  readonly isFirst?: true;
}

export type Stage =
  | ({ readonly kind: 'reset' } & Reset)
  /** PersistentVolumes that an interrupted run was creating again. */
  | { readonly kind: 'finish binding' }
  | { readonly kind: 'delete node'; readonly node: string }
  | Join
  | Fill
  | Bind;

export interface Way {
  /** In their order. */
  readonly stages: readonly Stage[];
  /** What the stages cure, or why there are none although the cluster does not work. It names the command that helps. */
  readonly diagnosis?: DeclaredProblem | undefined;
  readonly gone: readonly GoneMachine[];
  /** The answer may be another one within this time. */
  readonly awaits?: { readonly what: string; readonly forMs: number } | undefined;
  /** The volumes that no stage brings back, and why. */
  readonly left?: { readonly claims: readonly string[]; readonly errors: readonly FleetError[] };
  /** Those of them whose directory the kubelet would create anew, which would hide the loss. */
  readonly unfilled?: readonly HostedVolume[];
  readonly warnings?: readonly DeclaredProblem[];
}

export function stagesOf<Kind extends Stage['kind']>(
  { stages }: Pick<Way, 'stages'>,
  ...kinds: readonly Kind[]
): readonly Extract<Stage, { readonly kind: Kind }>[] {
  return stages.filter((stage): stage is Extract<Stage, { readonly kind: Kind }> =>
    kinds.includes(stage.kind as Kind),
  );
}
