import { isIPv6 } from 'node:net';
import { isInnerInterface } from '../facts/firewall.ts';
import { interfacesNeedingIpv6, ipv6Switches, ipv6Unneeded } from '../host/facts/ipv6-switches.ts';
import { withoutIpv6 } from '../host/ipv6.ts';
import { needsIpv6 } from '../network/cluster-networks.ts';
import type { CheckQueries } from './check-query.ts';
import type { CheckedHost } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { autoFixed, error, type Problem, warning } from './finding.ts';

export const ipv6Queries = {
  ipv6: (_node, host) => (needsIpv6(host) ? ipv6Switches : ipv6Unneeded),
} satisfies CheckQueries;

export const ipv6Check = defineCheck({
  name: 'ipv6',
  seen: 'The cluster has IPv6 networks, and the host has IPv6 switched off: in the kernel (`ipv6.disable=1`), on all of its own interfaces, or for new ones (`net.ipv6.conf.default.disable_ipv6=1`, which `all` also sets).',
  why: 'k3s adds interfaces with addresses in these networks. If that fails, it exits a few seconds after startup ("flannel exited … permission denied").',
  fix: 'For new interfaces nothing: `fleet up` switches IPv6 on. Otherwise remove the setting from the kernel command line or from the files in /etc/sysctl.d, give the host an IPv6 address, and reboot.',
  onRunningNode: 'warning',
  queries: ipv6Queries,
  judge(observed) {
    const { host, ipv6 } = observed;
    if (ipv6 === undefined) return [];
    if (!ipv6.inKernel) return [error(host, withoutIpv6.because, withoutIpv6.fix)];
    if (lacksIpv6(observed))
      return [
        error(
          host,
          `IPv6 is off on its interfaces (${interfacesWithoutIpv6(observed).join(', ')}), and the cluster has IPv6 networks`,
          'Remove net.ipv6.conf.all.disable_ipv6=1 and the like from /etc/sysctl.conf and /etc/sysctl.d, give the host an IPv6 address, and reboot. Or remove the IPv6 networks from cluster_cidr and service_cidr.',
        ),
      ];
    const off = interfacesNeedingIpv6(ipv6);
    const ofProxy = ipv6.off.includes('all') ? [withoutIpv6Services(host)] : [];
    if (off.length === 0) return ofProxy;
    const evidence = `IPv6 is off for ${off.includes('default') ? 'new interfaces' : off.join(', ')}, and the cluster has IPv6 networks`;
    return [autoFixed(host, evidence, 'it switches IPv6 on for the interfaces of k3s'), ...ofProxy];
  },
});

/**
 * fleet leaves `all` alone, because writing it changes every interface.
 * Source: `platformCheckSupported` in cmd/kube-proxy/app of Kubernetes.
 */
function withoutIpv6Services(host: string): Problem {
  return warning(
    host,
    'net.ipv6.conf.all.disable_ipv6 is 1, so kube-proxy does not serve the IPv6 addresses of Services',
    'Set it to 0, also in /etc/sysctl.conf and /etc/sysctl.d, and restart k3s. This switches IPv6 on for every interface: switch it off by name where it must stay off.',
  );
}

/** Whether the host has no IPv6 address because IPv6 is off, in the kernel or on its interfaces. */
export function lacksIpv6(observed: CheckedHost<typeof ipv6Queries>): boolean {
  const { ipv6, facts } = observed;
  if (ipv6 === undefined) return false;
  const hasAddress = facts.addresses.some(
    ({ address, scope, interface: name }) => scope === 'global' && isIPv6(address) && !isInnerInterface(name),
  );
  return !hasAddress && (!ipv6.inKernel || interfacesWithoutIpv6(observed).length > 0);
}

/** The host's own interfaces on which IPv6 is off. */
function interfacesWithoutIpv6({ ipv6, facts }: CheckedHost<typeof ipv6Queries>): readonly string[] {
  const hostInterfaces = new Set(
    facts.addresses
      .map(({ interface: name }) => name)
      .filter((name) => name !== 'lo' && !isInnerInterface(name)),
  );
  return (ipv6?.off ?? []).filter((name) => hostInterfaces.has(name));
}
