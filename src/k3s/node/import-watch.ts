import { setTimeout as sleep } from 'node:timers/promises';
import { awakeMs } from '../../core/awake-clock.ts';
import { formatDeadline } from '../../core/duration-text.ts';
import { kept, oncePer } from '../../core/once-per.ts';
import { ifReadable } from '../../core/or-else.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { count } from '../../core/wording.ts';
import type { Delay, DelayWatch } from '../../engine/action.ts';
import type { Fact, FactReader } from '../../engine/fact.ts';
import { type ActiveImport, delaysPods, type ImageImport, imageImport } from '../facts/image-import.ts';
import type { Cluster } from '../inventory/cluster.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';

/** Imports of airgap archives, as the `delay` of the waits that they hold up. */

/** For a wait for k3s or its Node. The kubelet starts only after some or all archives, and a node may need the servers to start. */
export function importsBeforeStart(node: K3sNodeView): DelayWatch {
  return new ImportWatch(node, () => [node.host, ...node.servers], false);
}

/** For a wait for a pod on this node. */
export function importsOnNode(node: K3sNodeView): DelayWatch {
  return new ImportWatch(node, () => [node.host], true);
}

/** For a wait for pods that may run on any node. */
export function importsInCluster(node: K3sNodeView): DelayWatch {
  return new ImportWatch(node, () => node.cluster.nodes.map(({ name }) => name), true);
}

/** The query for each of these hosts that has `airgap_dir`. */
export function importFacts(
  node: K3sNodeView,
  hosts: readonly string[],
): ReadonlyMap<string, Fact<ImageImport>> {
  return new Map(
    hosts.flatMap((host) => {
      // The settings of an unreachable host may refer to its facts.
      const peer = ifReadable(() => node.peer(host));
      if (peer?.settings.airgapDir === undefined) return [];
      return [[host, imageImport(peer.role, peer.settings.k3sServerLocation)]];
    }),
  );
}

function importText(host: string, found: ActiveImport): string {
  if (found.kind === 'settling') return `k3s on ${host} has just imported ${found.archive}`;
  const percent = Math.floor((100 * found.readBytes) / Math.max(1, found.sizeBytes));
  return `k3s on ${host} is importing ${found.archive} (${percent}%)`;
}

const minQueryIntervalMs = 2000;
/** A large cluster gets 50 queries per second. */
const queryIntervalPerHostMs = 20;
/** A host that is down, or busy with an action, must not hold up the wait. Its result is used when it arrives. */
const answerWithinMs = 2000;
/** k3s reads nothing while containerd syncs a large layer to a slow disk. */
const stalledAfterMs = 120_000;
/** A k3s in a crash loop begins its import again without end. */
const maxRestarts = 3;

/** The latest query of a host. */
interface Sample {
  found?: ImageImport | undefined;
  atMs: number;
  isPending: boolean;
}

/** By host. Shared, because all agents that start at once watch the same servers. */
const samplesOf = oncePer((_cluster: Cluster) => new Map<string, Sample>());

/** What one watch has observed of the imports of a host. */
interface History {
  readonly archives: Map<string, { readonly readBytes: number; readonly restarts: number }>;
  openArchive?: string | undefined;
  progressAtMs: number;
}

class ImportWatch implements DelayWatch {
  current: Delay | undefined;
  #facts: Map<string, Fact<ImageImport>> | undefined;
  readonly #histories = new Map<string, History>();

  /** @param hosts called only if the wait runs: most waits are only planned */
  constructor(
    private readonly node: K3sNodeView,
    private readonly hosts: () => readonly string[],
    private readonly awaitsPods: boolean,
  ) {}

  async update(ask: FactReader['askAgain']): Promise<void> {
    this.#facts ??= new Map(importFacts(this.node, this.hosts()));
    const facts = this.#facts;
    const intervalMs = Math.max(minQueryIntervalMs, facts.size * queryIntervalPerHostMs);
    const queries = [...facts].flatMap(([host, fact]) => {
      const sample = this.#sampleOf(host);
      if (sample.isPending || awakeMs() - sample.atMs < intervalMs) return [];
      sample.isPending = true;
      return ask(host, fact).then((found) => {
        Object.assign(sample, { found, atMs: awakeMs(), isPending: false });
        if (found?.kind === 'no archives') facts.delete(host);
      });
    });
    if (queries.length > 0)
      await Promise.race([Promise.all(queries), sleep(answerWithinMs, undefined, { ref: false })]);
    this.current = combined([...facts.keys()].flatMap((host) => this.#delayOn(host) ?? []));
  }

  #sampleOf(host: string): Sample {
    return kept(samplesOf(this.node.cluster), host, () => ({
      atMs: Number.NEGATIVE_INFINITY,
      isPending: false,
    }));
  }

  #delayOn(host: string): Delay | undefined {
    const { found, atMs } = this.#sampleOf(host);
    const history = kept(this.#histories, host, () => ({ archives: new Map(), progressAtMs: 0 }));
    record(history, found);
    if (!delaysPods(found)) return undefined;
    const reason = importText(host, found);
    if (found.kind === 'settling' && (!this.awaitsPods || awakeMs() >= atMs + found.remainingS * 1000))
      return undefined;
    if ((history.archives.get(found.archive)?.restarts ?? 0) > maxRestarts)
      return { reason: `${reason}, but keeps starting over: see the k3s log on ${host}`, isStalled: true };
    const limitMs = scaled(stalledAfterMs);
    if (found.kind === 'settling' || awakeMs() - history.progressAtMs < limitMs)
      return { reason, isStalled: false };
    return {
      reason: `${reason}, but has made no progress for over ${formatDeadline(limitMs)}: check the disk and the k3s log on ${host}`,
      isStalled: true,
    };
  }
}

function record(history: History, found: ImageImport | undefined): void {
  if (found === undefined) return;
  const { openArchive } = history;
  history.openArchive = found.kind === 'running' ? found.archive : undefined;
  if (found.kind !== 'running') return;
  const { archive, readBytes } = found;
  const before = history.archives.get(archive);
  const isSameImport = openArchive === archive && readBytes >= (before?.readBytes ?? 0);
  if (!isSameImport || readBytes !== before?.readBytes) history.progressAtMs = awakeMs();
  const restarts = before === undefined ? 0 : before.restarts + Number(!isSameImport);
  history.archives.set(archive, { readBytes, restarts });
}

/** The deadline is paused as long as any import makes progress. */
function combined(delays: readonly Delay[]): Delay | undefined {
  const [first, ...others] = delays.filter(({ isStalled }) => !isStalled);
  if (first === undefined) return delays[0];
  const more = others.length === 0 ? '' : `, like ${count(others.length, 'other node')}`;
  return { reason: `${first.reason}${more}; the timeout is paused`, isStalled: false };
}
