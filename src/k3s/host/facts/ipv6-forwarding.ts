import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { innerInterfaces } from '../../facts/firewall.ts';

/** The IPv6 settings of one interface. @see https://docs.kernel.org/networking/ip-sysctl.html */
export interface Ipv6Interface {
  readonly name: string;
  /** 0: router advertisements are ignored. 1: they are accepted unless the interface forwards. 2: they are always accepted. */
  readonly acceptRa: number;
  readonly forwards: boolean;
}

export interface Ipv6Forwarding {
  /** `undefined` if the kernel has no IPv6. */
  readonly isOn: boolean | undefined;
  /** Excludes container interfaces, which are short-lived and whose router advertisements must not reach the host. */
  readonly interfaces: readonly Ipv6Interface[];
  /** Only IPv6 has a default route. k3s then defaults to IPv6 cluster and service CIDRs. */
  readonly isIpv6Only: boolean;
}

/** Source: /proc/sys/net/ipv6/conf, /proc/net/route and /proc/net/ipv6_route. */
export const ipv6Forwarding: Fact<Ipv6Forwarding> = {
  key: 'ipv6:forwarding',
  sh: sh`cd /proc/sys/net/ipv6/conf 2> /dev/null || exit 0
for name in *; do
  # dash reads byte by byte, and after the first one these files have ended.
  accepts= forwards=; read -r accepts < "$name/accept_ra"; read -r forwards < "$name/forwarding"
  [ -z "$accepts" ] || [ -z "$forwards" ] || echo "interface $name $accepts $forwards"
done 2> /dev/null | grep -Ev ${`^interface (default |${innerInterfaces.join('|')})`}
grep -Eq '^[^[:space:]]+[[:space:]]+00000000' /proc/net/route || ! grep -E '^0{32} 00 ' /proc/net/ipv6_route | grep -qv ' lo$' || echo only
true`,
  parse: ({ stdout }) => {
    const all = linesOf(stdout, 'interface').map((line): Ipv6Interface => {
      const [name = '', acceptRa, forwards] = line.split(' ');
      return { name, acceptRa: Number(acceptRa), forwards: forwards !== '0' };
    });
    return {
      isOn: all.find(({ name }) => name === 'all')?.forwards,
      interfaces: all.filter(({ name }) => name !== 'all'),
      isIpv6Only: /^only$/m.test(stdout),
    };
  },
};
