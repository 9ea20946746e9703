import { orElse } from '../../core/or-else.ts';
import { type Dict, dictGet, isMapping } from './value.ts';

/** Names that the kernel, udev and VPNs give to network interfaces. */
const interfaceName =
  /^(?!env$|.*ipv[46])(?:(?:en|eth|wl|ww|br|bond|team|vlan|wg|ib|tailscale|zt|tun|tap)[\w.:-]*|[a-z][\w.:-]*\d)$/i;

/**
 * The hint for an undefined fact that is named like a network interface, listing the host's interfaces; `undefined` for other
 * names.
 * @param name `eth1` in `ansible_facts`, or the variable `ansible_eth1`
 * @param read reads sibling keys or variables
 */
export function missingInterface(name: string, read: (name: string) => unknown): string | undefined {
  const lookup = (other: string): unknown => {
    // A hint must not fail a template that gives the missing name a default.
    return orElse(() => read(other), undefined);
  };
  const prefix = name.startsWith('ansible_') ? 'ansible_' : '';
  const interfaceId = name.slice(prefix.length);
  const isFacts = interfaceName.test(interfaceId) && isMapping(lookup(`${prefix}lo`));
  const names = isFacts ? lookup(`${prefix}interfaces`) : undefined;
  if (!Array.isArray(names)) return undefined;
  const descriptions = names
    .map((one) => String(one).replace(/\W/g, '_'))
    .filter((one) => one !== 'lo' && !/^(?:veth|cali|lxc)/.test(one))
    .map((one) => {
      const address = ['ipv4', 'address'].reduce(valueAt, lookup(`${prefix}${one}`));
      return typeof address === 'string' ? `${one} (${address})` : one;
    });
  const host = lookup(`${prefix}hostname`);
  return `${typeof host === 'string' ? host : 'the host'} has no interface ${interfaceId}; it has ${descriptions.join(', ') || 'only lo'}`;
}

/** The hint for an interface whose facts lack `ipv4` or `ipv6`. */
export function missingAddress(key: string, facts: Dict): string | undefined {
  const device = /^ipv[46]$/.test(key) ? dictGet(facts, 'device') : undefined;
  return typeof device === 'string' ? `the interface ${device} has no IPv${key.slice(3)} address` : undefined;
}

function valueAt(holder: unknown, key: string): unknown {
  return isMapping(holder) ? dictGet(holder, key) : undefined;
}
