import { type Static, type TSchema, Type } from '@sinclair/typebox';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { change, type Plan, refuse, type Step } from '../../engine/step.ts';
import {
  type AttributeTarget,
  type ExtendedAttributes,
  extendedAttributes,
  targetScript,
} from '../facts/extended-attributes.ts';
import type { Given } from './arguments.ts';
import { run } from './run-action.ts';

function contextPart(part: string) {
  return Type.Unsafe<string>({
    type: 'string',
    pattern: '^(?!_default$)',
    description: `The ${part} of the SELinux context. No effect where SELinux is disabled. For \`_default\` use \`command: restorecon …\`.`,
  });
}

/** The step must be wrapped in `withExtendedAttributes`. */
export const extendedArguments = {
  attributes: Type.Unsafe<string>({
    type: 'string',
    pattern: '^[-+=]?[A-Za-z]*$',
    description: 'Flags for chattr: `+i` adds one, `-i` removes it, and `i` is the only one.',
    aliases: ['attr'],
  }),
  seuser: contextPart('user'),
  serole: contextPart('role'),
  setype: contextPart('type'),
  selevel: contextPart('level'),
};

type ExtendedArgs = Given<typeof extendedArguments>;

export interface StepTarget extends AttributeTarget {
  /** A file that the step does not change keeps what it has. */
  readonly onlyWhenWritten?: boolean;
}

/** The arguments in the order of a context, with their options of chcon. */
const CONTEXT_PARTS = [
  ['seuser', '-u'],
  ['serole', '-r'],
  ['setype', '-t'],
  ['selevel', '-l'],
] as const;

export function hasExtendedArguments(args: ExtendedArgs): boolean {
  return Boolean(args.attributes) || CONTEXT_PARTS.some(([name]) => args[name]);
}

/**
 * Makes a step set chattr flags and the SELinux context after its own actions.
 * @param targetOf `undefined` if the step leaves no file
 */
export function withExtendedAttributes<Args extends TSchema, Observed>(
  step: Step<Args, Observed>,
  targetOf: (args: Static<Args>) => StepTarget | undefined,
): Step<Args, Observed> {
  const activeTarget = (args: Static<Args>) =>
    hasExtendedArguments(args as ExtendedArgs) ? targetOf(args) : undefined;
  return {
    ...step,
    look(args, host) {
      const target = activeTarget(args);
      const queries = step.look(args, host);
      return target === undefined ? queries : { ...queries, extended: ask(extendedAttributes(target)) };
    },
    plan(observed, args, host) {
      const plan = step.plan(observed, args, host);
      const target = activeTarget(args);
      if (target === undefined || (target.onlyWhenWritten === true && plan.verdict === 'unchanged'))
        return plan;
      const { extended } = observed as { readonly extended: ExtendedAttributes };
      return planExtended(plan, extended, args as ExtendedArgs, target);
    },
  };
}

function planExtended<Observed>(
  plan: Plan<Observed>,
  { flags, contexts }: ExtendedAttributes,
  args: ExtendedArgs,
  target: AttributeTarget,
): Plan<Observed> {
  if (plan.verdict === 'refuse') return plan;
  const { path, recurse } = target;
  const attributes = args.attributes?.replace(/^(?=\w)/, '=');
  if (attributes && recurse)
    return refuse('attributes does not work with recurse', 'Use `command: chattr -R …` for a whole tree.');
  // A file that is written again has lost both.
  const isNew = plan.verdict === 'change';
  const options = CONTEXT_PARTS.flatMap(([name, option]) => (args[name] ? [option, args[name]] : []));
  const setsContext =
    options.length > 0 &&
    contexts !== undefined &&
    (isNew || !contexts.every((one) => hasContext(one, args)));
  const parts: readonly (readonly [what: string, script: ShellScript, value: string])[] = [
    // An immutable file takes no new context.
    ...(setsContext
      ? [
          [
            'the SELinux context',
            sh`chcon -h ${recurse ? ['-R'] : []} ${options} -- "$p"`,
            'context',
          ] as const,
        ]
      : []),
    ...(attributes && (isNew || !hasFlags(flags, attributes))
      ? [[`the attributes ${attributes}`, sh`chattr ${attributes} "$p"`, attributes] as const]
      : []),
  ];
  if (parts.length === 0) return plan;
  const what = parts.map(([one]) => one).join(' and ');
  const script = lines(sh`set -e`, targetScript(target), ...parts.map(([, one]) => one));
  const action = run(
    `set ${what} of ${path}`,
    script,
    dangerSubject('extended-attributes', path, ...parts.map(([, , value]) => value)),
  );
  if (plan.verdict === 'unchanged')
    return change(`${path} lacks ${what}`, [action], {
      after: {},
      warning: plan.warning,
      result: () => plan.result ?? {},
    });
  return {
    ...plan,
    actions: [...plan.actions, action],
    result: (answers, times) => plan.result?.(answers.slice(0, plan.actions.length), times) ?? {},
  };
}

/** The level may have colons itself: `s0:c1,c2`. */
function hasContext(context: string, args: ExtendedArgs): boolean {
  const [user, role, type, ...level] = context.split(':');
  const now = [user, role, type, level.join(':')];
  return CONTEXT_PARTS.every(([name], index) => !args[name] || args[name] === now[index]);
}

/** Flags that the filesystem sets by itself; see chattr(1). */
const AUTOMATIC_FLAGS = 'eEINV';

function hasFlags(now: string | undefined, [operator, ...desired]: string): boolean {
  if (now === undefined) return false;
  if (operator === '-') return desired.every((flag) => !now.includes(flag));
  const others = [...now].filter((flag) => !desired.includes(flag) && !AUTOMATIC_FLAGS.includes(flag));
  return desired.every((flag) => now.includes(flag)) && (operator === '+' || others.length === 0);
}
