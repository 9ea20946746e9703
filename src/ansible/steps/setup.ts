import { globMatcher } from '../../core/glob.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, unchanged } from '../../engine/step.ts';
import { ansibleFactsOf } from '../facts/ansible-facts.ts';
import { hostFacts } from '../facts/host.ts';
import { localFacts } from '../facts/local-facts.ts';
import { setupFacts } from '../facts/setup-facts.ts';
import { anything, argumentsOf, ignored, list, text } from './arguments.ts';
import { localFactInvalid } from './error-codes.ts';

const args = argumentsOf([], {
  filter: list('Only facts whose names match one of these shell patterns.'),
  gather_subset: ignored(anything('Ignored: all facts are gathered in one query.')),
  gather_timeout: ignored(anything('Ignored: use the timeout of the task.')),
  fact_path: text('The directory whose files `*.fact` become ansible_local. Default /etc/ansible/facts.d.'),
});

export const setupStep = defineStep({
  name: 'setup',
  setsFacts: true,
  aliases: ['gather_facts'],
  summary: 'Reads facts about the host into variables: ansible_distribution, ansible_default_ipv4 and more.',
  args,
  examples: [`- setup:\n    filter: ansible_default_ipv4`],
  readsOnly: true,
  look: ({ fact_path = '/etc/ansible/facts.d' }) => ({
    facts: ask(hostFacts),
    more: ask(setupFacts),
    local: ask(localFacts(fact_path)),
  }),
  plan(observed, args) {
    const { values: ansible_local, errors } = observed.local;
    const { ansible_facts, variables } = ansibleFactsOf(observed.facts);
    const more = Object.entries(observed.more).map(([name, value]) => [`ansible_${name}`, value]);
    const desired = args.filter?.length === 0 ? undefined : args.filter?.map(globMatcher);
    const kept = Object.entries({ ...variables, ...Object.fromEntries(more), ansible_local }).filter(
      ([name]) =>
        desired === undefined ||
        desired.some((matches) => matches(name) || matches(name.slice('ansible_'.length))),
    );
    const plan = unchanged(
      `${observed.facts.os.prettyName || observed.facts.os.id} on ${observed.facts.architecture}`,
      {
        ansible_facts: Object.fromEntries([
          ...kept,
          ...(desired === undefined
            ? [['ansible_facts', { ...ansible_facts, ...observed.more, local: ansible_local, ansible_local }]]
            : []),
        ]),
      },
    );
    if (errors.length === 0) return plan;
    return { ...plan, warning: localFactInvalid({ reasons: errors }) };
  },
});
