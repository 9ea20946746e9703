import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { outerAddresses } from '../../facts/firewall.ts';
import { normalAddresses } from '../../network/rules/cidr.ts';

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
    addresses: outerAddresses(linesOf(stdout, 'address'), [
      'temporary',
      'deprecated',
      'dadfailed',
      'peer',
    ]).map(({ interface: name, address, prefixLength }) => ({
      interface: name,
      address,
      prefix: prefixLength,
    })),
    kubeVip: [...new Set(linesOf(stdout, 'kube-vip').map(normalAddresses))],
  }),
};
