import { lines, sh } from '../../core/shell.ts';
import { ask } from '../../engine/fact.ts';
import { change, defineStep, refuse, unchanged } from '../../engine/step.ts';
import { hostName } from '../facts/host-name.ts';
import { anything, argumentsOf, text } from './arguments.ts';
import { run } from './run-action.ts';

const args = argumentsOf(['name'], {
  name: text('The host name.'),
  use: anything('Ignored: fleet uses hostnamectl if the host has it, else /etc/hostname.'),
});

/** Ansible's `hostname`. */
export const hostnameStep = defineStep({
  name: 'hostname',
  setsFacts: true,
  summary: 'The host has the given name, now and after a reboot.',
  args,
  freeForm: 'name',
  examples: [`- hostname: name="{{ inventory_hostname }}"`],
  look: () => ({ name: ask(hostName) }),
  plan(seen, args) {
    const wanted = args.name;
    if (!/^[A-Za-z0-9]([A-Za-z0-9.-]{0,62}[A-Za-z0-9])?$/.test(wanted)) {
      return refuse(`${wanted} is not a valid host name`, 'Use at most 64 letters, digits, dots and dashes.');
    }
    const { inUse, onDisk, hasHostnamectl } = seen.name;
    const [short, ...domain] = wanted.split('.');
    // A name without a domain does not tell the FQDN, which may come from /etc/hosts or DNS.
    const qualified =
      domain.length > 0 || inUse !== wanted ? { ansible_fqdn: wanted, ansible_domain: domain.join('.') } : {};
    const result = {
      name: wanted,
      ansible_facts: { ansible_hostname: short, ansible_nodename: wanted, ...qualified },
    };
    if (inUse === wanted && onDisk === wanted) return unchanged(`the name is ${wanted}`, result);
    const script = hasHostnamectl
      ? sh`hostnamectl set-hostname ${wanted}`
      : lines(
          sh`set -e`,
          sh`printf '%s\\n' ${wanted} >/etc/hostname.fleet~`,
          sh`chmod 644 /etc/hostname.fleet~`,
          // In a container /etc/hostname is a mount, which can be written but not replaced.
          sh`mv -f /etc/hostname.fleet~ /etc/hostname 2>/dev/null || { cat /etc/hostname.fleet~ >/etc/hostname; rm -f /etc/hostname.fleet~; }`,
          sh`hostname ${wanted} 2>/dev/null || printf %s ${wanted} >/proc/sys/kernel/hostname`,
        );
    return change(
      inUse === wanted ? `/etc/hostname says ${onDisk || 'nothing'}` : `the name is ${inUse}`,
      [{ ...run(`set the host name to ${wanted}`, script), danger: 'none' }],
      {
        diff: [{ subject: 'host name', before: inUse === wanted ? onDisk : inUse, after: wanted }],
        after: { name: { ...seen.name, inUse: wanted, onDisk: wanted } },
        touches: ['host:*', 'file:/etc/hostname', 'content:/etc/hostname'],
        result: () => result,
      },
    );
  },
});
