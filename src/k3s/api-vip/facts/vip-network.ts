import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { isInnerInterface } from '../../facts/firewall.ts';
import { normalAddresses } from '../../rules/cidr.ts';

/** A stable (not temporary) address of a host. */
export interface NetworkAddress {
  readonly interface: string;
  readonly address: string;
  readonly prefix: number;
}

export interface VipNetwork {
  /** Excludes container networks and temporary addresses. */
  readonly addresses: readonly NetworkAddress[];
  /** The virtual IPs that kube-vip manages here. */
  readonly kubeVip: readonly string[];
}

/** Source: `ip -o addr`, and the settings of a running kube-vip, which are in its environment or its arguments. */
export const vipNetwork: Fact<VipNetwork> = {
  key: 'address:vip-network',
  sh: sh`ip -o addr show 2> /dev/null | sed 's/^/address /'
for process in $(grep -lx kube-vip /proc/[0-9]*/comm 2> /dev/null); do
  process=\${process%/comm}
  { tr '\\0' '\\n' < "$process/environ" | sed -n 's/^\\(vip_\\)\\{0,1\\}address=/kube-vip /p'
    tr '\\0' '\\n' < "$process/cmdline" | sed -n -e 's/^--\\(address\\|vip\\)=/kube-vip /p' -e '/^--\\(address\\|vip\\)$/{n;s/^/kube-vip /p;}'; } 2> /dev/null
done
true`,
  parse: ({ stdout }) => ({
    addresses: linesOf(stdout, 'address').flatMap(addressIn),
    kubeVip: [...new Set(linesOf(stdout, 'kube-vip').map(normalAddresses))],
  }),
};

// 2: eth0    inet 10.0.0.5/24 brd 10.0.0.255 scope global eth0\       valid_lft forever preferred_lft forever
function addressIn(line: string): readonly NetworkAddress[] {
  const [, name = '', address = '', prefix = '', rest = ''] =
    /^\d+:\s+(\S+)\s+inet6?\s+([0-9a-fA-F.:]+)\/(\d+)(.*)$/.exec(line) ?? [];
  const isLasting = /\bscope global\b/.test(rest) && !/\b(?:temporary|deprecated|dadfailed)\b/.test(rest);
  return isLasting && !isInnerInterface(name) ? [{ interface: name, address, prefix: Number(prefix) }] : [];
}
