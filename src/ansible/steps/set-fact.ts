import { Type } from '@sinclair/typebox';
import { truthOf } from '../../core/truth.ts';
import { keepingFloats } from '../../core/whole-float.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { UnsafeText } from '../../engine/written-value.ts';
import { isRenderedEmpty, isTemplate } from '../jinja/template-text.ts';
import { flag, optional } from './arguments.ts';

const args = Type.Object(
  { cacheable: optional(flag('Also adds the variables to ansible_facts. They are not kept after the run.')) },
  { additionalProperties: true, description: 'Names and values of the variables to set on this host.' },
);

/** Key for the names of the facts in which None becomes ''. It is not a valid variable name, so it cannot collide. */
const RENDERED = 'rendered facts';

/** Adds the names of the arguments whose templates render None as ''. */
export function withRenderedNames(written: unknown): unknown {
  if (typeof written !== 'object' || written === null) return written;
  const names = Object.entries(written).flatMap(([name, value]) => (isRenderedEmpty(value) ? name : []));
  return names.length === 0 ? written : keepingFloats(written, { ...written, [RENDERED]: names });
}

/** As in Ansible 2.18, true, false, yes and no become booleans. A string that looks like a list or dict stays a string. */
function asFact(value: unknown): unknown {
  if (typeof value !== 'string') return value;
  if (/^(?:true|false|yes|no)$/i.test(value)) return truthOf(value);
  return /^[[{]/.test(value) ? new UnsafeText(value) : value;
}

/** The engine merges the result's `ansible_facts` into the host's variables. */
export const setFactStep = defineStep({
  name: 'set_fact',
  module: { args: { keepFloats: true }, result: { factsAre: 'variables', names: Object.keys } },
  setsFacts: true,
  summary: 'Sets variables of the host for the rest of the run.',
  args,
  examples: [`- set_fact:\n    k3s_node_ip: "{{ ansible_default_ipv4.address }}"`],
  readsOnly: true,
  look: () => ({}),
  plan(_observed, args, host) {
    const { cacheable, [RENDERED]: rendered = [], ...given } = args as Record<string, unknown>;
    const facts = keepingFloats(
      args,
      Object.fromEntries(
        Object.entries(given).map(([name, value]) => [
          isTemplate(name) ? String(host.vars.template(name)) : name,
          value === null && (rendered as readonly unknown[]).includes(name) ? '' : asFact(value),
        ]),
      ),
    );
    const invalid = Object.keys(facts).find((name) => !/^[A-Za-z_]\w*$/.test(name));
    if (invalid !== undefined)
      return refuse(
        `${invalid} is not a valid variable name`,
        'Use letters, digits and underscores. It must not begin with a digit.',
      );
    if (Object.keys(facts).length === 0)
      return refuse('no variable is given', 'Write `set_fact: name=value`.');
    return unchanged(`sets ${Object.keys(facts).join(', ')}`, {
      ansible_facts: facts,
      ...(cacheable === true ? { _ansible_facts_cacheable: true } : {}),
    });
  },
});
