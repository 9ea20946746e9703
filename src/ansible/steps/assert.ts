import { textOf } from '../../engine/event-parts.ts';
import { defineStep, type HostView, refuse, unchanged } from '../../engine/step.ts';
import { UnsafeText } from '../../engine/written-value.ts';
import { isTemplate } from '../jinja/template-text.ts';
import { anything, argumentsOf, flag } from './arguments.ts';

const args = argumentsOf(['that'], {
  that: anything('A Jinja expression, or a list of them. All must be true.'),
  fail_msg: anything('The error message if an expression is false, or a list of lines.', {
    aliases: ['msg'],
  }),
  success_msg: anything('The message if all expressions are true, or a list of lines.'),
  quiet: flag('No effect: the output is always short.'),
});

export const assertStep = defineStep({
  name: 'assert',
  module: { args: { expression: 'that' }, checkMode: { decidesWhatFollows: true, passesIf: 'that' } },
  summary: 'Fails the host if an expression is not true.',
  args,
  examples: [
    `- assert:
    that:
      - k3s_version is defined
      - ansible_memtotal_mb | int > 512
    fail_msg: a node needs k3s_version and 512 MB`,
  ],
  readsOnly: true,
  look: () => ({}),
  plan(_observed, args, host) {
    const expressions = Array.isArray(args.that) ? args.that : [args.that];
    // As in Ansible, an empty condition is true.
    for (const expression of expressions.filter((one) => one !== null && one !== '')) {
      const condition = typeof expression === 'boolean' ? expression : String(expression);
      if (!holds(condition, host)) {
        const untrue = `assertion failed: ${String(expression)}`;
        const refusal = refuse(
          linesOf(args.fail_msg ?? untrue),
          `Check the variables in ${String(expression)}.`,
        );
        const msg = args.fail_msg ?? 'Assertion failed';
        return { ...refusal, details: { assertion: expression, evaluated_to: false, msg } };
      }
    }
    return unchanged(linesOf(args.success_msg ?? 'all expressions are true'), {
      msg: args.success_msg ?? 'All assertions passed',
    });
  },
});

/** The arguments are rendered already, so braces that are left in them are data, such as a host's output. */
function holds(condition: string | boolean, { vars }: HostView): boolean {
  return typeof condition === 'string' && isTemplate(condition)
    ? vars.with({ fleet_assertion: new UnsafeText(condition) }).test('{{ fleet_assertion }}')
    : vars.test(condition);
}

function linesOf(message: unknown): string {
  return [message].flat().map(textOf).join('\n');
}
