import { orElse } from '../../core/or-else.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { withFloats } from '../../core/whole-float.ts';
import { jsonText } from '../../core/whole-number.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { anything, argumentsOf, text, whole } from './arguments.ts';

const args = argumentsOf([], {
  msg: anything('The message: text, or any other value.'),
  var: text('The variable or expression to show, without braces.'),
  verbosity: whole('With 1 the message needs -v; higher values show nothing.', { minimum: 0 }),
});

/** The engine prints `msg`, or else the only other key of the result. */
export const debugStep = defineStep({
  name: 'debug',
  module: { args: { keepFloats: true, expression: 'var' }, result: { isMessage: true } },
  summary: 'Shows a message or a value. Changes nothing.',
  args,
  freeForm: 'msg',
  examples: [
    `- debug: msg="{{ inventory_hostname }} has {{ ansible_memtotal_mb }} MB"`,
    `- debug: var=ansible_default_ipv4.address`,
  ],
  readsOnly: true,
  look: () => ({}),
  plan(_observed, args, host) {
    if (args.msg !== undefined && args.var !== undefined)
      return refuse('msg and var are both given', 'Keep one of them.');
    if ((args.verbosity ?? 0) > Number(host.vars.raw('ansible_verbosity') ?? 0))
      return unchanged('not shown, because of its verbosity', {
        skipped: true,
        skipped_reason: 'Verbosity threshold not met.',
      });
    if (args.var !== undefined) {
      const value = valueOfExpression(
        args.var,
        (text) => (withFloats(host.vars.template([text])) as readonly unknown[])[0],
      );
      return unchanged(`${args.var} = ${shown(value)}`, {
        // The engine would set the entries of this key as variables.
        ...(args.var === 'ansible_facts' ? {} : { [args.var]: value }),
        msg: `${args.var} = ${shown(value)}`,
      });
    }
    const message = args.msg ?? 'Hello world!';
    return unchanged(shown(message), { msg: message });
  },
});

function valueOfExpression(expression: string, template: (text: string) => unknown): unknown {
  const value = orElse(() => template(`{{ ${expression} }}`), undefined);
  return value === undefined ? 'VARIABLE IS NOT DEFINED!' : value;
}

function shown(value: unknown): string {
  if (typeof value === 'string') return value;
  if (value instanceof Secret) return String(value);
  return jsonText(value, 2) ?? String(value);
}
