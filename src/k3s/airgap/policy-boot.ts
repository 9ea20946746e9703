import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { ask } from '../../engine/fact.ts';
import { change, refuse, unchanged } from '../../engine/step.ts';
import { selinuxPolicy, withLoaded } from '../host/facts/selinux-policy.ts';
import { rebootTimeout } from '../host/reboot-timeout.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { policyReboot, rebootForPolicy, transactionalProblem } from './selinux.ts';

const args = argumentsOf([], {
  allow_reboot: flag('Whether the host may be rebooted. Default false.'),
  reboot_timeout: rebootTimeout,
});

/** A separate step, so that nodes with k3s reboot one after the other. */
export const k3sPolicyBootStep = k3sStep({
  name: 'k3s_policy_boot',
  // It seldom acts, so only a decided change counts as a reboot, by its action.
  nodeEffect: 'restart',
  k3s: { rollout: { explainsWave: true } },
  summary: "If k3s_airgap_selinux has installed k3s' SELinux policy for the next boot, the host is rebooted.",
  does: rebootForPolicy,
  args,
  examples: ['- k3s_policy_boot: allow_reboot=true\n'],
  look: () => ({ policy: ask(selinuxPolicy) }),
  plan({ policy }, args) {
    if (policy.isInNextBoot !== true) return unchanged('no policy waits for a reboot');
    if (policy.mode === 'disabled') return unchanged('SELinux is off');
    if (args.allow_reboot !== true)
      return refuse(transactionalProblem, 'Set allow_reboot: true, or reboot the host.');
    const { isInNextBoot: _, ...rest } = policy;
    return change("k3s' SELinux policy is installed for the next boot", [policyReboot(args.reboot_timeout)], {
      after: { policy: withLoaded(rest) },
      touches: 'everything',
    });
  },
});
