import { type RebootReasons, rebootReasons, rebootReasonTexts } from '../../ansible/facts/reboot-needed.ts';
import { argumentsOf } from '../../ansible/steps/arguments.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, unchanged } from '../../engine/step.ts';

const args = argumentsOf([], {});

interface Observed {
  readonly reasons: RebootReasons;
}

export const rebootNeededStep = defineStep<typeof args, Observed>({
  name: 'reboot_needed',
  summary:
    'Checks whether the host needs a reboot: for a new kernel, because its package manager asks for it, or because fleet has upgraded packages. `register` gets `needed` and `because`. Changes nothing.',
  args,
  examples: [
    '- reboot_needed:\n  register: pending\n- reboot:\n    msg: "{{ pending.because }}"\n  when: pending.needed\n',
  ],
  readsOnly: true,
  look: () => ({ reasons: ask(rebootReasons) }),
  plan({ reasons }) {
    const because = reasons.map((reason) => rebootReasonTexts[reason]).join('; ');
    return unchanged(reasons.length === 0 ? 'no reboot is pending' : because, {
      needed: reasons.length > 0,
      because,
    });
  },
});
