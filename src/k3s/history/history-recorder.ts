import { hostname } from 'node:os';
import { FleetError, type Problem } from '../../core/errors.ts';
import { userName } from '../../core/local-system.ts';
import type { Redactor, Secret } from '../../core/secrets/secret.ts';
import { type Approval, notPlanned } from '../../engine/approval/approval.ts';
import { originOf } from '../../engine/event.ts';
import type { AnyFact } from '../../engine/fact.ts';
import type { RunRecorder } from '../../engine/run/run-recorder.ts';
import type { RunResult } from '../../engine/run/run-result.ts';
import type { Notice } from '../../engine/step.ts';
import type { RolloutRun } from '../../engine/waves.ts';
import type { Checkout } from '../checkout/checkout.ts';
import { installedBinary } from '../facts/binary.ts';
import { type Divergence, divergenceOf, goingBack, newerByTimeText } from './applied-commit.ts';
import {
  applyingOlderCommit,
  checkoutBehind,
  checkoutUnknown,
  checkoutUnverified,
  historyNotSaved,
} from './error-codes.ts';
import { type HistoryCopies, mergeCopies, tidied } from './history.ts';
import { historyCopy, type StoredEntry, writeHistory } from './history-file.ts';
import type { RecordKeeper } from './record-keeper.ts';
import { copyProblems } from './warnings.ts';

export interface RecorderOptions {
  /** The hosts that keep a copy. */
  readonly hosts: readonly string[];
  readonly command: string;
  readonly keeper: RecordKeeper;
  readonly checkout: Checkout | undefined;
  readonly redactor: Redactor;
  readonly note: (message: string) => void;
  /** Absent for a command that does not apply the inventory, such as `start`. */
  readonly applies?: {
    readonly olderCommit: 'allow' | 'refuse' | 'if-detached';
    /** Absent for a channel. */
    readonly k3sVersion: string | undefined;
    /** No option leaves out hosts or tasks. */
    readonly isComplete: boolean;
  };
}

/** Adds a run to the history of its cluster, and refuses one that would undo a newer commit. It calls the keeper of the cluster record. */
export class HistoryRecorder implements RunRecorder {
  readonly hosts: readonly string[];
  /** As last read, without this run. */
  entries: readonly StoredEntry[] = [];
  /** Why the run must not change anything, according to those entries. */
  refusal: Problem | undefined;
  /** Of the plan that is applied. Absent with `--yes`. */
  approval: Approval | undefined;
  #isApplyExpected = false;
  #isAdmitted = false;
  /** The refusal as a warning. It is held back until it is known that no error repeats it. */
  #heldWarning: Notice | undefined;
  #divergence: Divergence | undefined;
  /** With `--refuse-older-commit`: why git cannot show that the checkout is not older. */
  #gitFailure: Problem | undefined;
  #comparedAt: string | undefined;
  #begun: { readonly entry: StoredEntry; readonly hosts: readonly string[] } | undefined;

  constructor(private readonly options: RecorderOptions) {
    this.hosts = options.hosts;
  }

  get serverToken(): Secret | undefined {
    return this.options.keeper.token;
  }

  factsOf(host: string): readonly AnyFact<unknown>[] {
    return [historyCopy, this.options.keeper.factOf(host) ?? []].flat();
  }

  /** The plan is made in order to apply it, so the refusal ends the run if anything would change. */
  expectApply(): void {
    this.#isApplyExpected = true;
  }

  async observed(run: RolloutRun): Promise<void> {
    const { applies, keeper } = this.options;
    if (applies !== undefined)
      await this.#check(run, await byHost(this.hosts, (host) => run.ask(host, historyCopy)));
    await keeper.read(run, 'ask');
    keeper.admit(run);
  }

  async begin(run: RolloutRun, runId: string): Promise<void> {
    const { command, checkout, applies, redactor, keeper } = this.options;
    this.#begun = undefined;
    // Agents that keep the history are not locked yet.
    requireLocks(await byHost(this.hosts, (host) => run.perform(host, [])));
    const [{ copies, k3sVersion }] = await Promise.all([
      readAgain(run, this.hosts),
      keeper.read(run, 'askAgain'),
    ]);
    keeper.admit(run);
    await this.#check(run, copies);
    if (this.refusal !== undefined) throw new FleetError(this.refusal);
    if (this.#goesBack !== undefined) this.#announce(run, this.#goesBack);
    this.#isAdmitted = true;
    await keeper.write(run);
    if ([...copies.values()].some((copy) => copy?.state === 'newer')) return;
    const git = await checkout?.revision().catch((error: unknown) => warnOfGit(run, error));
    const entry: StoredEntry = {
      serial: (this.entries.at(-1)?.serial ?? 0) + 1,
      run: runId,
      startedAt: new Date().toISOString(),
      user: `${userName()}@${hostname()}`,
      command,
      k3sVersion: applies?.k3sVersion ?? k3sVersion,
      outcome: 'pending',
      // From the start, because a run that fails or is killed has applied a part.
      setsCommit: applies !== undefined && git !== undefined && this.#divergence?.isBehind !== true,
      git: git && { ...git, repository: git.repository && redactor.mask(git.repository, 'own') },
    };
    const hosts = this.hosts.filter((host) => {
      const state = copies.get(host)?.state;
      return state !== undefined && (state !== 'no-k3s' || applies !== undefined);
    });
    const actions = writeHistory(tidied([...this.entries, entry]));
    const errors = await byHost(hosts, (host) => run.perform(host, actions));
    requireLocks(errors);
    warnOfUnsaved(run, errors);
    this.#begun = { entry, hosts };
  }

  async finished(run: RolloutRun, status: RunResult['status']): Promise<void> {
    const warning = this.#heldWarning;
    if (warning !== undefined && (!run.isPlan || status === 'unchanged')) run.warn(warning, warning.message);
    const mayWrite = (!run.isPlan || this.#isApplyExpected) && this.refusal === undefined;
    // With `changed` and without `begin`, only the control node has changed, as by a new kubeconfig.
    const hasSucceeded = status === 'unchanged' || status === 'changed';
    if (mayWrite && hasSucceeded && !this.#isAdmitted) await this.#updateRecords(run);
  }

  /** A run that changes no node still gives a cluster its records. If another run has the locks, that one does it. */
  async #updateRecords(run: RolloutRun): Promise<void> {
    const { keeper } = this.options;
    const isApplied = this.#isApplied(run);
    if (!keeper.needsWrite(isApplied)) return;
    try {
      await run.lock();
      await keeper.read(run, 'askAgain');
      await keeper.write(run, isApplied);
    } catch (thrown) {
      if (!(thrown instanceof FleetError)) throw thrown;
    }
  }

  #isApplied(run: RolloutRun): boolean {
    return (
      this.options.applies?.isComplete === true &&
      run.plays.every((play) => play.hosts.every(({ name }) => run.failureOf(name) === undefined))
    );
  }

  async successor(run: RolloutRun): Promise<string | undefined> {
    const own = this.#begun?.entry;
    if (own === undefined) return undefined;
    const entries = mergeCopies(await byHost(this.hosts, (host) => run.askAgain(host, historyCopy)));
    const next = entries.find((entry) => entry.serial > own.serial);
    return next && `${next.user}, run ${next.run}`;
  }

  async end(run: RolloutRun, status: RunResult['status']): Promise<FleetError | undefined> {
    if (!this.#isAdmitted) return undefined;
    const { keeper } = this.options;
    const { entry, hosts = [] } = this.#begun ?? {};
    const [{ copies, k3sVersion }] = await Promise.all([readAgain(run, hosts), keeper.read(run, 'askAgain')]);
    const hasStopped = status === 'failed' || status === 'interrupted';
    const problem = keeper.dataProblem(run);
    if (problem !== undefined && hasStopped) run.warn(problem);
    const failure = problem === undefined || hasStopped ? undefined : new FleetError(problem);
    const outcome = hasStopped ? status : failure === undefined ? 'succeeded' : 'failed';
    const isApplied = outcome === 'succeeded' && this.#isApplied(run);
    await keeper.write(run, isApplied);
    if (entry === undefined) return failure;
    const ended: StoredEntry = {
      ...entry,
      endedAt: new Date().toISOString(),
      outcome,
      k3sVersion: (outcome === 'succeeded' ? k3sVersion : undefined) ?? entry.k3sVersion,
      // The newer commit stays protected while any node may still have it.
      setsCommit: entry.setsCommit || (this.#goesBack !== undefined && isApplied),
    };
    // A command with `changed_when: false` takes the locks too.
    const entries = status === 'unchanged' ? this.entries : tidied([...this.entries, ended]);
    const errors = await byHost(
      hosts.filter((host) => copies.get(host) !== undefined),
      (host) => run.perform(host, writeHistory(copies.get(host)?.state === 'no-k3s' ? [] : entries)),
    );
    warnOfUnsaved(run, errors);
    return failure;
  }

  get #goesBack(): Divergence | undefined {
    return this.#divergence?.isBehind === true && this.#divergence.filesDiffer ? this.#divergence : undefined;
  }

  async #check(run: RolloutRun, copies: HistoryCopies): Promise<void> {
    this.entries = mergeCopies(copies);
    const problems = copyProblems(copies);
    const olderCommit = this.options.applies?.olderCommit;
    const mayRefuse = olderCommit !== undefined && olderCommit !== 'allow';
    const holdsRefusal = !run.isPlan || this.#isApplyExpected;
    this.refusal = mayRefuse ? problems.find(({ code }) => code === 'HISTORY_FORMAT') : undefined;
    this.#heldWarning = holdsRefusal ? this.refusal : undefined;
    for (const problem of problems) if (problem !== this.#heldWarning) run.warn(problem);
    if (olderCommit === undefined) return;
    await this.#compare(run);
    if (this.#gitFailure !== undefined) {
      this.refusal = this.#gitFailure;
      if (holdsRefusal) this.#heldWarning = this.refusal;
      else run.warn(this.refusal);
    }
    const back = this.#goesBack;
    if (back === undefined) return;
    const problem = checkoutBehind({ ...back, refusesOlder: olderCommit === 'refuse' });
    if (olderCommit === 'refuse' || (olderCommit === 'if-detached' && !back.isDetached))
      this.refusal = problem;
    const warning = {
      ...problem,
      fix: olderCommit === 'allow' ? undefined : problem.fix,
      dangers: run.isPlan ? [goingBack(back)] : undefined,
    };
    if (holdsRefusal && this.refusal === problem) this.#heldWarning = warning;
    else run.warn(warning, warning.message);
  }

  /** Asks git again only if the history has changed. */
  async #compare(run: RolloutRun): Promise<void> {
    const { checkout, note, applies } = this.options;
    const state = JSON.stringify(this.entries);
    if (checkout === undefined || state === this.#comparedAt) return;
    this.#comparedAt = state;
    const isStrict = applies?.olderCommit === 'refuse';
    const onFailure = (error: unknown): undefined => {
      if (!isStrict || !(error instanceof FleetError)) return warnOfGit(run, error);
      this.#gitFailure = checkoutUnverified({ cause: error.toFault() });
    };
    // A commit that cannot be recorded would let the next run go back.
    if (isStrict) await checkout.revision().catch(onFailure);
    const found = await divergenceOf(checkout, this.entries).catch(onFailure);
    if (found?.isBehind === false && found.filesDiffer) note(newerByTimeText(found));
    this.#divergence = found;
  }

  /** @throws FleetError DANGER_NOT_PLANNED if the newer commit was applied after the plan */
  #announce(run: RolloutRun, back: Divergence): void {
    // The events of the plan had their secrets masked.
    const dangers = this.options.redactor.maskDeep([goingBack(back)], originOf);
    if ((this.approval?.unnamed(dangers).length ?? 0) > 0) throw notPlanned(dangers);
    const warning = { ...applyingOlderCommit(back.own), dangers };
    run.warn(warning);
  }
}

async function byHost<Value>(
  hosts: readonly string[],
  work: (host: string) => Promise<Value>,
): Promise<ReadonlyMap<string, Value>> {
  return new Map(await Promise.all(hosts.map(async (host) => [host, await work(host)] as const)));
}

/** In one round trip per host. The version comes from the first host with k3s. */
async function readAgain(
  run: RolloutRun,
  hosts: readonly string[],
): Promise<{ readonly copies: HistoryCopies; readonly k3sVersion: string | undefined }> {
  const [copies, binaries] = await Promise.all([
    byHost(hosts, (host) => run.askAgain(host, historyCopy)),
    Promise.all(hosts.map((host) => run.ask(host, installedBinary))),
  ]);
  return { copies, k3sVersion: binaries.find((binary) => binary?.version !== undefined)?.version?.text };
}

type HostErrors = ReadonlyMap<string, FleetError | undefined>;

function requireLocks(errors: HostErrors): void {
  for (const error of errors.values()) if (error?.code === 'LOCKED') throw error;
}

/** Only a warning: this run may be the one that frees the disk. A run that has lost its lock reports that itself. */
function warnOfUnsaved(run: RolloutRun, errors: HostErrors): void {
  for (const [host, error] of errors)
    if (error !== undefined && error.code !== 'INTERRUPTED')
      run.warn(historyNotSaved({ host, reason: error.message }));
}

function warnOfGit(run: RolloutRun, error: unknown): undefined {
  if (!(error instanceof FleetError)) throw error;
  run.warn(checkoutUnknown({ cause: error.toFault() }));
}
