/** What a seed stands for. Moments are counted in recorded locks and commands, so that they mean the same on a busy machine. */
import { randomOf } from '../random-moments.ts';
import type { FaultKind } from './history.ts';

/** How an inventory differs from the cluster at the start of the scenario. */
export type Change = 'server flag' | 'agent flag' | 'manifest' | 'version';

export interface Fault {
  readonly kind: FaultKind;
  /** The only host that is cut off; otherwise all are. */
  readonly host: string | undefined;
  /** After this many locks and commands of the run. 0: when it has observed the hosts. */
  readonly afterSteps: number;
  readonly delayMs: number;
  /** Whether the next colleague starts only when the lease has expired. */
  readonly outlastsLease: boolean;
  /** The fault ends after this many locks and commands of the next colleague, at the latest when that one has finished. */
  readonly untilSteps: number;
}

/** One colleague's part. The last one has no fault. */
export interface Turn {
  readonly change: Change;
  readonly fault?: Fault;
}

export interface Scenario {
  readonly turns: readonly Turn[];
  /** Few scenarios have the workload gate, because it makes a rollout much longer. */
  readonly hasGate: boolean;
}

/** About how many locks and commands an undisturbed run records. The gate adds half as many. */
const stepsOf: Readonly<Record<Change, number>> = {
  'server flag': 26,
  'agent flag': 14,
  manifest: 12,
  version: 70,
};

export function scenarioOf(seed: number): Scenario {
  const random = randomOf(seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  const weighted = <Key extends string>(weights: Readonly<Record<Key, number>>): Key => {
    const lots = (Object.keys(weights) as Key[]).flatMap((key) => Array<Key>(weights[key]).fill(key));
    return lots[below(lots.length)] as Key;
  };
  // Later colleagues mostly have cheap changes. They still restart the servers on which they undo an earlier change.
  const changes = Array.from({ length: random() < 0.2 ? 3 : 2 }, (_, index) =>
    weighted<Change>(
      index === 0
        ? { 'server flag': 5, 'agent flag': 4, manifest: 3, version: 1 }
        : { 'server flag': 3, 'agent flag': 10, manifest: 16, version: 1 },
    ),
  );
  const hasGate = random() < 0.2;
  const stepIn = (change: Change): number => 1 + below(stepsOf[change] * (hasGate ? 1.5 : 1));
  const turns = changes.map((change, index): Turn => {
    const next = changes[index + 1];
    if (next === undefined) return { change };
    const kind = weighted<FaultKind>({ pause: 4, stall: 2, drop: 2, kill: 2 });
    const isPartial = (kind === 'stall' || kind === 'drop') && random() < 0.35;
    const fault: Fault = {
      kind,
      host: isPartial ? weighted({ 'server-1': 2, 'server-2': 1, 'server-3': 1, 'agent-1': 1 }) : undefined,
      afterSteps: random() < 0.08 ? 0 : stepIn(change),
      delayMs: random() < 0.5 ? 0 : below(200),
      outlastsLease: random() < (kind === 'kill' ? 0.2 : 0.85),
      untilSteps: { before: 0, during: stepIn(next), after: Infinity }[
        weighted({ before: 1, during: 5, after: 4 })
      ],
    };
    return { change, fault };
  });
  return { turns, hasGate };
}

/** `version, pause at 12 until 3; manifest` */
export function scenarioText({ turns, hasGate }: Scenario): string {
  return turns
    .map(({ change, fault }) => {
      if (fault === undefined) return change;
      const { kind, host, afterSteps, untilSteps } = fault;
      const until = kind === 'kill' ? '' : ` until ${untilSteps === Infinity ? 'the end' : untilSteps}`;
      return `${change}, ${kind}${host === undefined ? '' : ` ${host}`} at ${afterSteps}${until}`;
    })
    .concat(hasGate ? ['workload gate'] : [])
    .join('; ');
}
