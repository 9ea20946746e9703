import type { AnyStep, Plan } from '../../../src/engine/step.ts';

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

/** The files that a plan writes, in Latin-1, and as `undefined` those that it removes. @throws if the plan refuses */
export function writtenBy(plan: Plan<Record<string, unknown>>): Readonly<Record<string, string | undefined>> {
  if (plan.verdict === 'refuse') throw new Error(plan.because);
  const entries = (plan.verdict === 'change' ? plan.actions : []).flatMap((action) => {
    if (action.kind === 'remove') return [[action.path, undefined]];
    if (action.kind !== 'write') return [];
    const { path, content } = action;
    return [
      [path, content instanceof Uint8Array ? Buffer.from(content).toString('latin1') : String(content)],
    ];
  });
  return Object.fromEntries(entries);
}

/** The clauses with which a short plan describes a change, or without a plan a task that is not decided yet. */
export function clausesOf(
  step: AnyStep,
  args: object,
  plan?: Plan<Record<string, unknown>>,
): readonly string[] {
  if (plan !== undefined && plan.verdict !== 'change') return [];
  const usual = typeof step.does === 'function' ? step.does(args) : step.does;
  return plan?.does ?? [typeof usual === 'object' ? usual.does : (usual ?? [])].flat();
}
