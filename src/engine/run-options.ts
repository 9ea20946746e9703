import type { KeyedDigests } from '../core/keyed-digest.ts';
import type { Redactor, Secret } from '../core/secret.ts';
import type { SummarizeChange } from './change-summary.ts';
import type { StampedEvent } from './event.ts';
import type { Fleet } from './fleet.ts';
import type { OpenConnection } from './hosts/sessions.ts';
import type { Play } from './play.ts';
import type { WaveSource } from './rolling/waves.ts';
import type { RunRecorder } from './run-recorder.ts';
import type { CheckArgs } from './step.ts';

export interface RunOptions {
  /** The fleet command, for the journal: `up`. */
  readonly command: string;
  /** The cluster, for the identifier of the run: unique among the clusters that share a journal directory. */
  readonly cluster?: string;
  /** See `invocation` of the event `run-started`. */
  readonly invocation?: string;
  readonly fleet: Fleet;
  readonly plays: readonly Play[];
  /** Opens connections and chooses the user that tasks run as. */
  readonly open: OpenConnection;
  readonly checkArgs: CheckArgs;
  readonly emit: (event: StampedEvent) => void;
  readonly redactor: Redactor;
  /** Fires once for Ctrl-C: running tasks are completed, and no new one is started. */
  readonly signal: AbortSignal;
  readonly forks?: number;
  readonly extraVars?: Readonly<Record<string, unknown>>;
  /**
   * Hosts that the tasks of other hosts query, such as the servers of a cluster. All reachable ones are locked before the first change,
   * so that two runs with a common leader exclude each other.
   */
  readonly leaders?: readonly string[];
  readonly recorder?: RunRecorder;
  /** Marks each planned change with a digest, so that plans can be compared. */
  readonly digests?: KeyedDigests;
  /** Describes changes for plans and logs. Without it, they show the names of the tasks. */
  readonly summarize?: SummarizeChange;
  /** Decrypts vault text that a step finds on the control node. */
  readonly decrypt?: (ciphertext: string) => Secret;
  /** Decides which hosts are next in plays with `strategy: rolling`. */
  readonly waves?: WaveSource;
  /** Hosts without which the run continues if they cannot be reached: a warning instead of a failure. */
  readonly mayBeDown?: readonly string[];
  /** `--step`: called before each task, once for all hosts. */
  readonly confirmTask?: (name: string) => Promise<boolean>;
  /** Asks whether a paused rollout continues. Absent in a non-interactive run. */
  readonly confirmPause?: (query: string) => Promise<boolean>;
  /** Reads the answer to the prompt of a `pause` task. Absent in a non-interactive run. */
  readonly promptInput?: (text: string, isPrivate: boolean) => Promise<string>;
  /** Runs each task alone, on facts queried for that task. Slow: the reference that every optimization must agree with. */
  readonly oneByOne?: true;
}
