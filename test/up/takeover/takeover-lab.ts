/** Three servers and an agent that record their history, on which one scenario after the other is played. */
import { setTimeout as after } from 'node:timers/promises';
import { on } from '../lab.ts';
import { startUpgradeLab, type UpgradeLab } from '../upgrade-lab.ts';
import { Colleague, leaseSeconds } from './colleague.ts';
import { type History, historyText } from './history.ts';
import { Recorder, startRecording } from './recorder.ts';
import type { Fault, Scenario, Turn } from './scenario.ts';
import { changed, firstSettings, releases, type Settings, stateOf } from './settings.ts';

/** Nodes count a lease in whole seconds. */
const expiryMs = (leaseSeconds + 1) * 1000;
/** With more refusals, a lock does not expire. */
const mostRefusals = 8;

export class TakeoverLab {
  /** Those of the last successful run. */
  #settings: Settings = firstSettings;
  #initial: Settings = firstSettings;
  readonly #colleagues: Colleague[] = [];

  private constructor(
    private readonly lab: UpgradeLab,
    private readonly recorder: Recorder,
  ) {}

  /** With k3s installed. */
  static async start(): Promise<TakeoverLab> {
    const recorder = new Recorder();
    const lab = await startUpgradeLab({ servers: 3, agents: 1, mounts: recorder.mounts }, releases);
    const started = new TakeoverLab(lab, recorder);
    try {
      await Promise.all(lab.nodes.nodes.map((node) => on(lab, node, startRecording)));
      if (!(await started.play({ turns: [], hasGate: false })))
        throw new Error(`the installation failed:\n${historyText(started.history)}`);
      return started;
    } catch (error) {
      await started.stop();
      throw error;
    }
  }

  /** Of the current or last scenario. */
  get history(): History {
    const { nodes, servers } = this.lab.nodes;
    return {
      servers: servers.map(({ name }) => name),
      initial: stateOf(this.#initial, nodes),
      entries: [...this.recorder.entries],
    };
  }

  /** Plays the turns, and then an undisturbed run with the last inventory that was applied. @returns whether that run succeeded */
  async play({ turns, hasGate }: Scenario): Promise<boolean> {
    await this.#stopColleagues();
    await this.lab.write({ workload_gate: hasGate });
    this.recorder.clear();
    this.#initial = this.#settings;
    for (const [index, { change }] of turns.entries())
      await this.#addColleague('abc'.charAt(index), changed(this.#initial, change, index));
    await this.#playFrom(turns, 0);
    const last = await this.#addColleague('last', this.#settings);
    await this.#apply(last);
    return last.status === 'done';
  }

  async stop(): Promise<void> {
    await this.#stopColleagues();
    await this.lab.stop();
    this.recorder.close();
  }

  async #playFrom(turns: readonly Turn[], index: number): Promise<void> {
    const [colleague, next] = this.#colleagues.slice(index);
    if (colleague === undefined) return;
    const fault = turns[index]?.fault;
    const handOver = async (): Promise<void> => {
      if (fault === undefined || next === undefined) return;
      await this.#disturb(colleague, fault);
      await Promise.all([this.#playFrom(turns, index + 1), this.#recover(colleague, fault, next)]);
    };
    await Promise.all([this.#apply(colleague), handOver()]);
  }

  async #disturb(colleague: Colleague, fault: Fault): Promise<void> {
    await colleague.untilObserved();
    await this.recorder.until(() => colleague.steps >= fault.afterSteps || colleague.isFinished);
    await after(fault.delayMs);
    await colleague.disturb(fault);
    if (fault.outlastsLease && fault.afterSteps > 0) await after(expiryMs);
  }

  /** A run that reaches some servers keeps their locks, so the next colleague may be refused for as long as the fault lasts. */
  async #recover(colleague: Colleague, fault: Fault, next: Colleague): Promise<void> {
    await this.recorder.until(() => next.steps >= fault.untilSteps || next.isFinished || next.refusals >= 2);
    await colleague.recover();
  }

  /** After LOCKED, waits for the runs that are working and for the lease of the others, and tries again. */
  async #apply(colleague: Colleague): Promise<void> {
    await colleague.up();
    while (colleague.status === 'refused') {
      if (colleague.refusals > mostRefusals)
        throw new Error(`${colleague.name} got LOCKED ${colleague.refusals} times`);
      await after(expiryMs);
      await this.recorder.until(
        () =>
          !colleague.isDisturbed &&
          this.#colleagues.every(({ status, isDisturbed }) => status !== 'running' || isDisturbed),
      );
      await colleague.up();
    }
    if (colleague.status === 'done') this.#settings = colleague.settings;
  }

  async #addColleague(name: string, settings: Settings): Promise<Colleague> {
    const colleague = await Colleague.make(name, settings, this.lab, this.recorder);
    this.#colleagues.push(colleague);
    return colleague;
  }

  async #stopColleagues(): Promise<void> {
    await Promise.all(this.#colleagues.splice(0).map((colleague) => colleague.stop()));
  }
}
