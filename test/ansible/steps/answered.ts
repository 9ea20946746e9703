import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import type { AnyPlan, AnyStep, HostView } from '../../../src/engine/step.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import type { Answer } from '../../../src/ssh/connection.ts';
import { inShell } from '../../kubernetes/api-with.ts';
import { hostView } from './here.ts';

/** Plans steps from the output of the programs that their queries run. */

export const step = (name: string): AnyStep => stepNamed(name) as AnyStep;

export const answer = (stdout: string, code = 0, stderr = ''): Answer => ({ stdout, code, stderr });

/** @param known the results of queries by name; all other queries get `given` */
export function planFor(
  name: string,
  written: unknown,
  given: Answer,
  known: Readonly<Record<string, unknown>> = {},
  view: HostView = hostView(),
): AnyPlan {
  const args = readArguments(step(name), written);
  const observed = Object.entries(step(name).look(args, view)).map(([key, query]) => [
    key,
    known[key] ?? (query.of === 'host' && inShell(query.fact).parse(given)),
  ]);
  return step(name).plan(Object.fromEntries(observed), args, view);
}

/** The actions of a change, or else the verdict with its reason. */
export function outcomeOf(plan: AnyPlan): string {
  if (plan.verdict !== 'change') return `${plan.verdict}: ${plan.because}`;
  return plan.actions.map((action) => (action.kind === 'run' ? action.what : action.kind)).join('; ');
}

export function scriptsOf(plan: AnyPlan): string {
  const actions = plan.verdict === 'change' ? plan.actions : [];
  return actions.map((action) => (action.kind === 'run' ? action.script.text : '')).join('\n');
}
