import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { anything, argumentsOf, flag, text } from './arguments.ts';

const args = argumentsOf(['that'], {
  that: anything('A Jinja expression, or a list of them. All must be true.'),
  fail_msg: text('The error message if an expression is false.', { aliases: ['msg'] }),
  success_msg: text('The message if all expressions are true.'),
  quiet: flag('No effect: the output is always short.'),
});

export const assertStep = defineStep({
  name: 'assert',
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
    for (const expression of expressions) {
      const condition = typeof expression === 'boolean' ? expression : String(expression);
      if (!host.vars.test(condition)) {
        const untrue = `assertion failed: ${String(expression)}`;
        const refusal = refuse(args.fail_msg ?? untrue, `Check the variables in ${String(expression)}.`);
        const msg = args.fail_msg ?? 'Assertion failed';
        return { ...refusal, details: { assertion: expression, evaluated_to: false, msg } };
      }
    }
    return unchanged(args.success_msg ?? 'all expressions are true', {
      msg: args.success_msg ?? 'All assertions passed',
    });
  },
});
