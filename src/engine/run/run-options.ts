import type { Redactor } from '../../core/secrets/secret.ts';
import type { StampedEvent } from '../event.ts';
import type { OpenConnection } from '../hosts/sessions.ts';
import type { Lender } from '../locks/locks.ts';
import type { Play } from '../play.ts';
import type { TaskOptions } from '../tasks/run-context.ts';
import type { WaveSource } from '../waves.ts';
import type { RunRecorder } from './run-recorder.ts';

export interface RunOptions extends TaskOptions {
  /** The fleet command, for the journal: `up`. */
  readonly command: string;
  /** The cluster, for the identifier of the run: unique among the clusters that share a journal directory. */
  readonly cluster?: string;
  /** See `invocation` of the event `run-started`. */
  readonly invocation?: string;
  readonly plays: readonly Play[];
  /** Opens connections and chooses the user that tasks run as. */
  readonly open: OpenConnection;
  readonly emit: (event: StampedEvent) => void;
  readonly redactor: Redactor;
  readonly forks?: number;
  readonly extraVars?: Readonly<Record<string, unknown>>;
  /**
   * Hosts that the tasks of other hosts query, such as the servers of a cluster. All reachable ones are locked before the first change,
   * so that two runs with a common leader exclude each other.
   */
  readonly leaders?: readonly string[];
  /** Further hosts that are locked before the first change, if they are reachable. */
  readonly lockedAtOnce?: readonly string[];
  readonly lender?: Lender;
  readonly recorder?: RunRecorder;
  /** Called before each change to a host, once the locks and the recorder allow it. */
  readonly onChange?: () => void;
  /** Decides which hosts are next in plays with `strategy: rolling`. */
  readonly waves?: WaveSource;
  /** Hosts without which the run continues if they cannot be reached: a warning instead of a failure. */
  readonly mayBeDown?: readonly string[];
}
