import { orElse } from '../../core/or-else.ts';
import { type Dict, dictGet, isMapping } from './value.ts';

/** Names that the kernel, udev and VPNs give to network interfaces. */
const interfaceName =
  /^(?!env$|.*ipv[46])(?:(?:en|eth|wl|ww|br|bond|team|vlan|wg|ib|tailscale|zt|tun|tap)[\w.:-]*|[a-z][\w.:-]*\d)$/i;

/**
 * The message for an undefined fact that is named like a network interface, with the interfaces that the host has; `undefined` for other
 * names.
 * @param name `eth1` in `ansible_facts`, or the variable `ansible_eth1`
 * @param read reads other names of the same place
 */
export function missingInterface(name: string, read: (name: string) => unknown): string | undefined {
  const lookup = (other: string): unknown => {
    // A hint must not fail a template that gives the missing name a default.
    return orElse(() => read(other), undefined);
  };
  const prefix = name.startsWith('ansible_') ? 'ansible_' : '';
  const desired = name.slice(prefix.length);
  const isFacts = interfaceName.test(desired) && isMapping(lookup(`${prefix}lo`));
  const names = isFacts ? lookup(`${prefix}interfaces`) : undefined;
  if (!Array.isArray(names)) return undefined;
  const texts = names
    .map((one) => String(one).replace(/\W/g, '_'))
    .filter((one) => one !== 'lo' && !/^(?:veth|cali|lxc)/.test(one))
    .map((one) => {
      const address = ['ipv4', 'address'].reduce(valueAt, lookup(`${prefix}${one}`));
      return typeof address === 'string' ? `${one} (${address})` : one;
    });
  const host = lookup(`${prefix}hostname`);
  return `${typeof host === 'string' ? host : 'the host'} has no interface ${desired}; it has ${texts.join(', ') || 'only lo'}`;
}

/** The message for `ipv4` or `ipv6` of the facts of an interface that has no such address. */
export function missingAddress(key: string, facts: Dict): string | undefined {
  const device = /^ipv[46]$/.test(key) ? dictGet(facts, 'device') : undefined;
  return typeof device === 'string' ? `the interface ${device} has no IPv${key.slice(3)} address` : undefined;
}

/** The advice for the messages of this file; `undefined` for others. */
export function interfaceFix(message: string): string | undefined {
  return /has no (?:interface \S+; it has|IPv[46] address)/.test(message)
    ? 'Name a network interface that the host has, with an address. If the hosts differ, set it in host_vars, or use ansible_default_ipv4.interface.'
    : undefined;
}

function valueAt(holder: unknown, key: string): unknown {
  return isMapping(holder) ? dictGet(holder, key) : undefined;
}
