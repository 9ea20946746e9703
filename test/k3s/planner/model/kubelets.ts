import { testPodName } from '../../../../src/k3s/workloads/facts/test-pod.ts';
import { app, type Cells, crashing, eventsOf, node, pressure, starting } from '../../workloads/objects.ts';
import type { Machine, Role, World } from './world.ts';

/** What a change does to the nodes that run with it. */
export interface Harm {
  readonly kind: 'pressure' | 'max-pods' | 'sandbox' | 'crash';
  readonly roles: readonly Role[];
  readonly afterS: number;
  readonly isIn: (machine: Machine) => boolean;
}

/** How a node was before any change. */
export type Oddity = 'full' | 'pressure' | 'cordoned' | 'broken pod' | 'slow pod';

/** The Nodes and pods of a world. Every node runs one pod of each of two workloads. */
export class Kubelets {
  readonly testPods = new Set<string>();
  /** The nodes that have ever run with the harm. */
  readonly reached = new Set<string>();
  readonly #starts = new Map<string, { readonly runs: string; readonly atMs: number }>();

  constructor(
    private readonly world: World,
    private readonly harm: Harm | undefined,
    private readonly oddities: ReadonlyMap<string, Oddity | undefined>,
  ) {
    this.noteStarts(Number.NEGATIVE_INFINITY);
  }

  /** Called after everything that may have started k3s. */
  noteStarts(atMs = performance.now()): void {
    for (const machine of this.world.machines.values()) {
      const runs = `${machine.ran} ${machine.runsConfig}`;
      if (this.#starts.get(machine.name)?.runs !== runs) this.#starts.set(machine.name, { runs, atMs });
      if (this.#hasHarm(machine)) this.reached.add(machine.name);
    }
  }

  /** The harm that a node shows by now. */
  shownOn(name: string): Harm['kind'] | undefined {
    return this.#hasHarm(this.world.machine(name)) && this.#runsForS(name) >= (this.harm?.afterS ?? 0)
      ? this.harm?.kind
      : undefined;
  }

  objects(names: readonly string[] = [...this.world.machines.keys()]): Cells[] {
    const web = names.map((name) => (this.shownOn(name) === 'crash' ? crashing(name) : name));
    const db = names.map((name) => {
      if (this.oddities.get(name) === 'broken pod') return crashing(name);
      return this.oddities.get(name) === 'slow pod' && this.#runsForS(name) < 30 ? starting(name) : name;
    });
    const tests = names.filter((name) => this.testPods.has(name)).map((name) => this.#testPod(name));
    return [...names.map((name) => this.#node(name)), ...app(web), ...app(db, { name: 'db' }), ...tests];
  }

  eventsOf(name: string): readonly object[] {
    return eventsOf(
      testPodName(name),
      this.shownOn(name) === 'sandbox' ? [['FailedCreatePodSandBox', 'no network']] : [],
    );
  }

  #node(name: string): Cells {
    const [harm, oddity] = [this.shownOn(name), this.oddities.get(name)];
    return node(name, {
      conditions: [
        ...(harm === 'pressure' ? [pressure('Memory')] : []),
        ...(oddity === 'pressure' ? [pressure('Disk')] : []),
      ],
      allocatable: { pods: harm === 'max-pods' ? '1' : oddity === 'full' ? '2' : '110' },
      unschedulable: oddity === 'cordoned',
    });
  }

  #testPod(name: string): Cells {
    const failureReason = { full: 'OutOfpods', pressure: 'Evicted' }[String(this.oddities.get(name))];
    const phase = failureReason ? 'Failed' : this.shownOn(name) === 'sandbox' ? 'Pending' : 'Running';
    return {
      kind: 'Pod',
      name: testPodName(name),
      node: name,
      phase,
      failureReason,
      failureMessage: 'The node is full',
    };
  }

  #hasHarm(machine: Machine): boolean {
    return this.harm?.isIn(machine) === true && this.harm.roles.some((role) => role === machine.installed);
  }

  #runsForS(name: string): number {
    return (performance.now() - (this.#starts.get(name)?.atMs ?? 0)) / 1000;
  }
}
