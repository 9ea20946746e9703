import { Secret } from '../../core/secrets/secret.ts';
import type { ShellScript } from '../../core/shell.ts';
import type { Fleet, Variables } from '../../engine/fleet.ts';
import type { AnyStep, HostView, Plan } from '../../engine/step.ts';
import type { Answer } from '../../ssh/connection.ts';
import { readArguments } from '../steps/read-arguments.ts';
import { type StepFile, stepKit } from './step-kit.ts';

/** Tests a step without a host. */
export interface StepHarness {
  /** The step's queries for these arguments, with their scripts and parsers. */
  questions(written: unknown, host?: PretendedHost): Readonly<Record<string, AskedQuestion>>;
  /** The step's plan for these query results. Arguments are validated as in a playbook. */
  plan(
    written: unknown,
    observed: Readonly<Record<string, unknown>>,
    host?: PretendedHost,
  ): Plan<Record<string, unknown>>;
  /**
   * Plans again with the query results that the first change predicts in `after`.
   * @throws Error if the second plan is not `unchanged`, which means that the step is not idempotent
   */
  settles(written: unknown, observed: Readonly<Record<string, unknown>>, host?: PretendedHost): void;
}

export interface PretendedHost {
  readonly name?: string;
  readonly groups?: readonly string[];
  readonly vars?: Readonly<Record<string, unknown>>;
}

export interface AskedQuestion {
  readonly key: string;
  /** The shell script; empty for a query on the control node. */
  readonly script: string;
  /** Parses script output as fleet does for the step. */
  parse(answer: Partial<Answer>): unknown;
}

/** All steps of a step file, by name. */
export function stepsUnderTest(file: StepFile): Readonly<Record<string, StepHarness>> {
  return Object.fromEntries(file(stepKit).map((step) => [step.name, harnessOf(step)]));
}

export function harnessOf(step: AnyStep): StepHarness {
  const harness: StepHarness = {
    questions(written, host) {
      const asked = step.look(readArguments(step, written), viewOf(host)) as Readonly<
        Record<
          string,
          { readonly fact: { key: string; sh?: ShellScript; parse?: (answer: Answer) => unknown } }
        >
      >;
      return Object.fromEntries(
        Object.entries(asked).map(([name, { fact }]) => [
          name,
          {
            key: fact.key,
            script: fact.sh?.text ?? '',
            parse: (answer) => fact.parse?.({ code: 0, stdout: '', stderr: '', ...answer }),
          },
        ]),
      );
    },
    plan: (written, observed, host) => step.plan(observed, readArguments(step, written), viewOf(host)),
    settles(written, observed, host) {
      const first = harness.plan(written, observed, host);
      if (first.verdict === 'refuse') throw new Error(`${step.name} refuses: ${first.because}`);
      if (first.verdict === 'unchanged') return;
      if (first.after === undefined)
        throw new Error(`the change of ${step.name} has no \`after\`: add the expected query results`);
      const second = harness.plan(written, { ...observed, ...first.after }, host);
      if (second.verdict !== 'unchanged')
        throw new Error(`${step.name} would change the host again after its own change: ${second.because}`);
    },
  };
  return harness;
}

/** Variables with fixed values, without templates. */
function variablesOf(values: Readonly<Record<string, unknown>>): Variables {
  return {
    names: () => Object.keys(values).sort(),
    has: (name) => Object.hasOwn(values, name),
    raw: (name) => values[name],
    where: () => undefined,
    get: (name) => values[name],
    levels: (name) => (Object.hasOwn(values, name) ? [values[name]] : []),
    with: (more) => variablesOf({ ...values, ...more }),
    template: (value) => value,
    test: (expression) => (typeof expression === 'boolean' ? expression : Boolean(values[expression])),
  };
}

function viewOf({ name = 'host', groups = [], vars = {} }: PretendedHost = {}): HostView {
  const variables = variablesOf({ inventory_hostname: name, ...vars });
  const fleet: Fleet = {
    sources: [],
    hosts: new Map([[name, { name, groups, vars: variables }]]),
    groups: new Map(),
    vars: variables,
    warnings: [],
    select: () => [],
    hostvars: () => ({}),
  };
  return { name, groups, vars: variables, fleet, searchPath: [], decrypt: (text) => new Secret(text) };
}
