import type { Plan } from '../../../src/engine/step.ts';

/** The scripts of a plan's `run` actions, joined. */
export function scriptsOf(plan: Plan<Record<string, unknown>>): string {
  if (plan.verdict !== 'change') return '';
  return plan.actions.map((action) => (action.kind === 'run' ? action.script.text : '')).join('\n');
}

/** The actions of a plan as `fleet plan` lists them. */
export function actionsOf(plan: Plan<Record<string, unknown>>): readonly string[] {
  if (plan.verdict !== 'change') return [];
  return plan.actions.map((action) =>
    'what' in action ? action.what : `${action.kind}${'path' in action ? ` ${action.path}` : ''}`,
  );
}
