import { count } from '../../core/wording.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, unchanged } from '../../engine/step.ts';
import { allServices } from '../facts/all-services.ts';
import { argumentsOf } from './arguments.ts';

export const serviceFactsStep = defineStep({
  name: 'service_facts',
  setsFacts: true,
  summary: 'Reads the services of systemd, OpenRC and SysV init into ansible_facts.services.',
  args: argumentsOf([], {}),
  examples: [
    `- service_facts:
- service: name=firewalld state=stopped
  when: "'firewalld.service' in ansible_facts.services"`,
  ],
  readsOnly: true,
  look: () => ({ services: ask(allServices) }),
  plan({ services }) {
    const found = Object.keys(services).length;
    if (found > 0) return unchanged(`found ${count(found, 'service')}`, { ansible_facts: { services } });
    const msg = 'no services were found';
    return unchanged(msg, { skipped: true, msg });
  },
});
