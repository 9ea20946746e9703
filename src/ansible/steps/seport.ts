import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { withSbin } from '../facts/sbin.ts';
import { selinuxState } from '../facts/selinux.ts';
import { type PortLabel, selinuxPorts } from '../facts/selinux-ports.ts';
import { argumentsOf, choice, flag, list, text } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { run } from './run-action.ts';

const args = argumentsOf(['ports', 'proto', 'setype'], {
  ports: list('Ports or ranges: 2222, 8000-8010.'),
  proto: choice(['tcp', 'udp'], 'The protocol.'),
  setype: text('The SELinux type: ssh_port_t.'),
  state: choice(['present', 'absent'], 'Default present. Only local labels can be removed.'),
  local: flag('Considers only local labels, not those of the policy.'),
  reload: flag('Loads the policy afterwards. Default true.'),
  ignore_selinux_state: flag('Changes the policy even if SELinux is disabled.'),
});

export const seportStep = defineStep({
  name: 'seport',
  summary: 'Gives network ports an SELinux type, with semanage.',
  args,
  examples: [`- seport: ports=2222 proto=tcp setype=ssh_port_t`],
  look: () => ({ selinux: ask(selinuxState), labels: ask(selinuxPorts) }),
  plan(observed, args) {
    const { labels } = observed;
    const { proto: protocol, setype: type, state = 'present' } = args;
    const invalid = args.ports.find((written) => rangeOf(written) === undefined);
    if (invalid !== undefined)
      return refuse(
        `${invalid} is not a port or a range of ports`,
        'Write 2222 or 8000-8010, from 1 to 65535.',
      );
    if (observed.selinux.inUse === 'disabled' && args.ignore_selinux_state !== true)
      return refuse('SELinux is disabled', 'Skip the task on this host, or add ignore_selinux_state: true.');
    if ('error' in labels)
      return labels.isMissing
        ? refuse('semanage is not installed', 'Install it first: package: name=policycoreutils-python-utils.')
        : refuse(`semanage cannot list the ports: ${labels.error}`, 'Use become: true.');
    const parts = new ChangeParts<typeof observed>();
    let { all, local } = labels;
    for (const ports of new Set(args.ports.flatMap((written) => rangeOf(written) ?? []))) {
      const isAt = (label: PortLabel): boolean => label.protocol === protocol && label.ports === ports;
      const hasType = (label: PortLabel): boolean => isAt(label) && label.type === type;
      const isLabelled = (args.local === true ? local : all).some(hasType);
      if (isLabelled === (state === 'present')) continue;
      if (isLabelled && !local.some(hasType))
        return refuse(
          `the policy itself gives ${ports}/${protocol} the type ${type}`,
          'Add local: true to remove only local labels.',
        );
      const verb = isLabelled ? ['-d'] : [all.some(isAt) ? '-m' : '-a', '-t', type];
      const words = ['port', ...verb, '-p', protocol, ...(args.reload === false ? ['-N'] : []), ports];
      const what = `${isLabelled ? 'remove' : 'set'} the type ${type} of the port ${ports}/${protocol}`;
      parts.add(`${ports}/${protocol} ${isLabelled ? 'has' : 'lacks'} the type ${type}`, {
        ...run(
          what,
          sh`${withSbin}; semanage ${words}`,
          dangerSubject(isLabelled ? 'port-label-removal' : 'port-label', type, ports, protocol),
        ),
        danger: isLabelled ? 'removes' : 'none',
      });
      const added = isLabelled ? [] : [{ type, protocol, ports }];
      all = [...all.filter((label) => !hasType(label)), ...added];
      local = [...local.filter((label) => !isAt(label)), ...added];
    }
    const result = { ports: args.ports, proto: protocol, setype: type, state };
    return parts.plan(
      unchanged(`the ports ${state === 'present' ? 'have' : 'lack'} the type ${type}`, result),
      {
        after: { labels: { all, local } },
        result: () => result,
      },
    );
  },
});

/** The ports as semanage lists them; `undefined` if they are not valid. */
function rangeOf(written: string): string | undefined {
  const [, first, last = first] = /^\s*(\d+)(?:-(\d+))?\s*$/.exec(written) ?? [];
  const [low, high] = [Number(first), Number(last)];
  if (!(low >= 1 && low <= high && high <= 65535)) return undefined;
  return low === high ? String(low) : `${low}-${high}`;
}
