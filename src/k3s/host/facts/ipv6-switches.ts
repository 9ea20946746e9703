import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';

/** Where the kernel has IPv6 switched off. */
export interface Ipv6Switches {
  /** False with `ipv6.disable=1`: no interface can have IPv6 then. */
  readonly inKernel: boolean;
  /** Interfaces without IPv6. `default` stands for those that are added later. */
  readonly off: readonly string[];
}

/** Source: /proc/sys/net/ipv6. */
export const ipv6Switches: Fact<Ipv6Switches> = {
  key: 'ipv6:switches',
  sh: sh`if [ -d /proc/sys/net/ipv6 ]; then echo kernel; cd /proc/sys/net/ipv6/conf && grep -lx 1 */disable_ipv6; fi; true`,
  parse: ({ stdout }) => {
    const [kernel = '', ...off] = stdout.trim().split('\n');
    return { inKernel: kernel !== '', off: off.map((path) => path.replace(/\/disable_ipv6$/, '')) };
  },
};

/** For clusters without IPv6 networks, where it does not matter. */
export const ipv6Unneeded: Fact<undefined> = { key: 'ipv6:unneeded', sh: sh`true`, parse: () => undefined };

/** The interfaces that k3s makes or needs for IPv6 networks, and `default` for those of its pods. */
const k3sInterfaces: ReadonlySet<string> = new Set([
  'default',
  'lo',
  'cni0',
  'flannel-v6.1',
  'flannel-wg-v6',
]);

/** Where IPv6 must be switched on before k3s can start with IPv6 networks. */
export function interfacesNeedingIpv6({ off }: Ipv6Switches): readonly string[] {
  return off.filter((name) => k3sInterfaces.has(name));
}
