import { sh } from '../../core/shell.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { selinuxState } from '../facts/selinux.ts';
import { anything, argumentsOf, choice, ignored, text } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { fileTargetQueries, planFileWrite } from './file-write.ts';
import { run } from './run-action.ts';

const args = argumentsOf([], {
  state: choice(
    ['report', 'permissive', 'enforcing', 'disabled'],
    'The desired mode. `report` (the default) changes nothing. `disabled` needs a reboot.',
  ),
  policy: text('The policy, for instance targeted.'),
  configfile: ignored(
    anything('Ignored: the file is always /etc/selinux/config.', { aliases: ['conf', 'file'] }),
  ),
  update_kernel_param: ignored(anything('Ignored: the kernel command line is not changed.')),
});

const CONFIG = '/etc/selinux/config';

export const selinuxStep = defineStep({
  name: 'selinux',
  summary: 'Sets SELinux to enforcing, permissive or disabled, persistently.',
  args,
  freeForm: 'state',
  examples: [`- selinux: state=enforcing policy=targeted`],
  look: () => ({ selinux: ask(selinuxState), ...fileTargetQueries(CONFIG) }),
  plan(observed, args) {
    const { selinux } = observed;
    const { inUse, onDisk, policy } = selinux;
    const desired = args.state ?? 'report';
    const mode = { mode: inUse, config_mode: onDisk ?? 'none', policy };
    if (desired === 'report') return unchanged(`SELinux is ${inUse}`, mode);
    const before = observed.content.text;
    if (before === undefined) {
      const none = 'SELinux is not installed';
      return desired === 'disabled' && inUse === 'disabled'
        ? unchanged(none, mode)
        : refuse(none, 'Install the SELinux policy first, or skip this step for this host.');
    }
    const parts = new ChangeParts<typeof observed>();
    const text = withConfig(before, desired, args.policy);
    if (text !== before) {
      const writePlan = planFileWrite(observed, { path: CONFIG, content: text, follow: true });
      parts.join(writePlan, `${CONFIG} sets ${onDisk ?? 'no mode'}`);
    }
    if (inUse !== 'disabled' && desired !== 'disabled' && inUse !== desired) {
      const script = sh`setenforce ${desired === 'enforcing' ? 1 : 0}`;
      parts.add(`SELinux is ${inUse}`, run(`set SELinux to ${desired}`, script));
      parts.after = { ...parts.after, selinux: { ...selinux, inUse: desired, onDisk: desired } };
    }
    const needsReboot = (inUse === 'disabled') !== (desired === 'disabled');
    const result = { ...mode, reboot_required: needsReboot };
    return parts.plan(
      unchanged(
        needsReboot ? `SELinux becomes ${desired} at the next reboot` : `SELinux is ${desired}`,
        result,
      ),
      { after: parts.after, touches: ['selinux:*', 'host:*'], result: () => result },
    );
  },
});

function withConfig(text: string, mode: string, policy: string | undefined): string {
  const withMode = /^SELINUX=/m.test(text)
    ? text.replace(/^SELINUX=.*$/m, `SELINUX=${mode}`)
    : `${text.replace(/\n*$/, '\n')}SELINUX=${mode}\n`;
  return policy === undefined ? withMode : withMode.replace(/^SELINUXTYPE=.*$/m, `SELINUXTYPE=${policy}`);
}
