import { lines, sh } from '../../core/shell.ts';
import { ask } from '../../engine/fact.ts';
import { change, defineStep, refuse, unchanged } from '../../engine/step.ts';
import { hostFacts } from '../facts/host.ts';
import { hostName } from '../facts/host-name.ts';
import { setupFacts } from '../facts/setup-facts.ts';
import { anything, argumentsOf, ignored, text } from './arguments.ts';
import { run } from './run-action.ts';

const args = argumentsOf(['name'], {
  name: text('The host name.'),
  use: ignored(anything('Ignored: fleet uses hostnamectl if the host has it, else /etc/hostname.')),
});

export const hostnameStep = defineStep({
  name: 'hostname',
  setsFacts: true,
  summary: 'Sets the host name, persistently.',
  args,
  freeForm: 'name',
  examples: [`- hostname: name="{{ inventory_hostname }}"`],
  look: () => ({ name: ask(hostName) }),
  plan(observed, args) {
    const desired = args.name;
    if (!/^[A-Za-z0-9]([A-Za-z0-9.-]{0,62}[A-Za-z0-9])?$/.test(desired)) {
      return refuse(
        `${desired} is not a valid host name`,
        'Use at most 64 letters, digits, dots and dashes.',
      );
    }
    const { inUse, onDisk, hasHostnamectl } = observed.name;
    const [short, ...domain] = desired.split('.');
    // A short name does not determine the FQDN, which may come from /etc/hosts or DNS.
    const qualified =
      domain.length > 0 || inUse !== desired
        ? { ansible_fqdn: desired, ansible_domain: domain.join('.') }
        : {};
    const result = {
      name: desired,
      ansible_facts: { ansible_hostname: short, ansible_nodename: desired, ...qualified },
    };
    if (inUse === desired && onDisk === desired) return unchanged(`the host name is ${desired}`, result);
    const script = hasHostnamectl
      ? sh`hostnamectl set-hostname ${desired}`
      : lines(
          sh`set -e`,
          sh`printf '%s\\n' ${desired} >/etc/hostname.fleet~`,
          sh`chmod 644 /etc/hostname.fleet~`,
          // In a container /etc/hostname is a mount, which can be written but not replaced.
          sh`mv -f /etc/hostname.fleet~ /etc/hostname 2>/dev/null || { cat /etc/hostname.fleet~ >/etc/hostname; rm -f /etc/hostname.fleet~; }`,
          sh`hostname ${desired} 2>/dev/null || printf %s ${desired} >/proc/sys/kernel/hostname`,
        );
    return change(
      inUse === desired ? `/etc/hostname contains ${onDisk || 'no name'}` : `the host name is ${inUse}`,
      [{ ...run(`set the host name to ${desired}`, script), danger: 'none' }],
      {
        diff: [{ subject: 'host name', before: inUse === desired ? onDisk : inUse, after: desired }],
        after: { name: { ...observed.name, inUse: desired, onDisk: desired } },
        touches: [hostFacts.key, setupFacts.key, 'file:/etc/hostname', 'content:/etc/hostname'],
        result: () => result,
      },
    );
  },
});
