/** Somebody who runs `fleet up --yes` with a separate inventory, home directory and network link. */
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { vi } from 'vitest';
import { parseDocument } from 'yaml';
import { type Ended, FleetCli, type FleetProcess } from '../fleet-cli.ts';
import type { UpgradeLab } from '../upgrade-lab.ts';
import type { TestRecord } from './history.ts';
import type { Recorder, RunIdentity } from './recorder.ts';
import { Relay } from './relay.ts';
import type { Fault } from './scenario.ts';
import { manifestOf, type Settings, stateOf, variablesOf } from './settings.ts';

/** A shorter lease costs more processor time, for its heartbeats. */
export const leaseSeconds = 12;

interface Run extends RunIdentity {
  readonly process: FleetProcess;
}

export class Colleague {
  /** `refused`: the last run got LOCKED, and another will follow. */
  status: 'new' | 'running' | 'refused' | 'done' | 'failed' = 'new';
  refusals = 0;
  isDisturbed = false;
  readonly #runs: Run[] = [];
  readonly #relays: readonly Relay[];

  private constructor(
    readonly name: string,
    readonly settings: Settings,
    private readonly lab: UpgradeLab,
    private readonly recorder: Recorder,
    private readonly cli: FleetCli,
  ) {
    this.#relays = lab.nodes.nodes.map(
      (node) => new Relay(node, (port) => recorder.attribute(node.name, port, this.#run)),
    );
  }

  static async make(
    name: string,
    settings: Settings,
    lab: UpgradeLab,
    recorder: Recorder,
  ): Promise<Colleague> {
    const cli = await FleetCli.make(lab.nodes.directory, 'inventory.yml');
    const colleague = new Colleague(name, settings, lab, recorder, cli);
    await colleague.#writeInventory();
    return colleague;
  }

  get isFinished(): boolean {
    return this.status === 'done' || this.status === 'failed';
  }

  /** How many locks and commands the nodes have recorded of this colleague. */
  get steps(): number {
    return this.recorder.entries.filter(
      (entry) =>
        (entry.kind === 'locked' || entry.kind === 'command') &&
        this.#runs.some(({ name }) => name === entry.run),
    ).length;
  }

  /** Runs fleet once, and records its start and its end. */
  async up(): Promise<void> {
    const name = `${this.name}${this.#runs.length + 1}`;
    const process = this.cli.start(['up', '--yes', '--output', 'json'], {
      env: { FLEET_LOCK_LEASE: String(leaseSeconds) },
    });
    this.#runs.push({ name, pid: process.pid, process });
    this.status = 'running';
    await this.recorder.add({
      kind: 'run-started',
      run: name,
      desired: stateOf(this.settings, this.lab.nodes.nodes),
    });
    const ended = await process.ended;
    const end =
      ended.code === 0
        ? ({ kind: 'done', run: name, cordoned: await this.#cordoned() } as const)
        : failureOf(name, ended);
    const isRefused = end.kind === 'failed' && end.codes.includes('LOCKED');
    if (isRefused) this.refusals += 1;
    this.status = isRefused ? 'refused' : end.kind;
    await this.recorder.add(end);
  }

  /** Resolves when the current run has gathered its first facts, or has ended without them. */
  async untilObserved(): Promise<void> {
    await this.#run.process.until(({ kind }) => kind === 'look-finished').catch(() => {});
  }

  async disturb({ kind, host }: Fault): Promise<void> {
    this.isDisturbed = true;
    if (kind === 'pause' || kind === 'kill') this.#run.process.kill(kind === 'pause' ? 'SIGSTOP' : 'SIGKILL');
    else
      for (const relay of this.#relays) if (host === undefined || host === relay.node.name) relay.set(kind);
    await this.recorder.add({ kind: 'fault', run: this.#run.name, fault: kind, host });
  }

  async recover(): Promise<void> {
    this.isDisturbed = false;
    const recorded = this.recorder.add({ kind: 'recovered', run: this.#run.name });
    this.#run.process.kill('SIGCONT');
    for (const relay of this.#relays) relay.set('open');
    await recorded;
  }

  async stop(): Promise<void> {
    for (const { process } of this.#runs) process.kill('SIGKILL');
    for (const relay of this.#relays) relay.close();
    await this.cli.remove();
  }

  get #run(): Run {
    const run = this.#runs.at(-1);
    if (run === undefined) throw new Error(`${this.name} has started no run`);
    return run;
  }

  async #writeInventory(): Promise<void> {
    const inventory = parseDocument(await readFile(this.lab.nodes.inventoryPath, 'utf8'));
    const variables = { ...variablesOf(this.settings), extra_manifests: ['takeover.yaml'] };
    for (const [name, value] of Object.entries(variables))
      inventory.setIn(['k3s_cluster', 'vars', name], value);
    for (const relay of this.#relays) await relay.enterInto(inventory);
    await writeFile(path.join(this.cli.folder, this.cli.inventory), String(inventory));
    await writeFile(path.join(this.cli.folder, 'takeover.yaml'), manifestOf(this.settings));
  }

  /** Asks the servers in turn, because another run may be restarting one. */
  async #cordoned(): Promise<readonly string[]> {
    const { nodes } = this.lab;
    const query = `k3s kubectl get nodes -o 'jsonpath={range .items[*]}{.metadata.name}{" "}{.spec.unschedulable}{"\\n"}{end}'`;
    const ask = async (): Promise<readonly string[]> => {
      for (const server of nodes.servers) {
        const { code, stdout } = await nodes.exec(server, query);
        if (code === 0) return stdout.match(/^\S+(?= true$)/gm) ?? [];
      }
      throw new Error('no server lists the nodes');
    };
    return vi.waitFor(ask, { timeout: 120_000, interval: 1000 });
  }
}

function failureOf(run: string, { code, events, stderr }: Ended): Extract<TestRecord, { kind: 'failed' }> {
  if (code === null) return { kind: 'failed', run, codes: ['killed'], message: '' };
  const errors = events.flatMap((event) =>
    event.kind === 'host-failed' || event.kind === 'run-failed' ? [event.error] : [],
  );
  const message = [...new Set(errors.map((error) => error.message))].join('; ') || stderr;
  // Short enough for an atomic write to the pipe.
  return {
    kind: 'failed',
    run,
    codes: [...new Set(errors.map((error) => error.code))],
    message: message.slice(0, 1000),
  };
}
