import { touchesOfPath } from '../../ansible/facts/file.ts';
import {
  laterSetting,
  type SysctlFiles,
  type SysctlSetting,
  sysctlFiles,
  sysctlSettings,
} from '../../ansible/facts/sysctl-files.ts';
import { ChangeParts } from '../../ansible/steps/change-parts.ts';
import { type FileTarget, fileTargetQueries, planFileWrite } from '../../ansible/steps/file-write.ts';
import { run } from '../../ansible/steps/run-action.ts';
import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { type Notice, type Plan, refuse, unchanged, unchangedBut } from '../../engine/step.ts';
import { needsIpv6 } from '../network/cluster-networks.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { ipv6DisabledAtBoot } from './error-codes.ts';
import {
  type Ipv6Switches,
  interfacesNeedingIpv6,
  ipv6Switches,
  ipv6Unneeded,
} from './facts/ipv6-switches.ts';

interface Observed extends FileTarget {
  readonly switches: Ipv6Switches | undefined;
  readonly files: SysctlFiles;
  /** `disable_ipv6` for `default` and `all` in the sysctl files; queried only if the cluster has IPv6 networks. */
  readonly forNew?: readonly SysctlSetting[];
  readonly forAll?: readonly SysctlSetting[];
}

/** The name sorts after other sysctl files, because disabling IPv6 for `all` also affects new interfaces. */
const ipv6SysctlFile = '/etc/sysctl.d/zz-fleet-k3s-ipv6.conf';

const content = `# Written by fleet: the cluster has IPv6 networks, and k3s gives its interfaces addresses in them.
net.ipv6.conf.default.disable_ipv6=0
net.ipv6.conf.lo.disable_ipv6=0
`;

export const withoutIpv6 = {
  because: 'its kernel runs without IPv6 (ipv6.disable=1), and the cluster has IPv6 networks',
  fix: 'Remove ipv6.disable=1 from the kernel command line (GRUB_CMDLINE_LINUX in /etc/default/grub, then update-grub) and reboot. Or remove the IPv6 networks from cluster_cidr and service_cidr.',
};

/** Other interfaces stay as they are: an administrator may have a reason to keep IPv6 off there. */
export const k3sIpv6Step = nodeStep<Observed>({
  name: 'k3s_ipv6',
  nodeEffect: 'live',
  summary:
    'If the cluster has IPv6 networks, the interfaces that k3s adds can have IPv6 addresses, now and after a reboot.',
  does: 'enable IPv6',
  look: (_node, host) => ({
    switches: ask<Ipv6Switches | undefined>(needsIpv6(host) ? ipv6Switches : ipv6Unneeded),
    files: ask(sysctlFiles),
    ...(needsIpv6(host)
      ? {
          forNew: ask(sysctlSettings('net.ipv6.conf.default.disable_ipv6')),
          forAll: ask(sysctlSettings('net.ipv6.conf.all.disable_ipv6')),
        }
      : {}),
    ...fileTargetQueries(ipv6SysctlFile),
  }),
  plan(observed): Plan<Observed> {
    const { switches } = observed;
    if (switches === undefined) return unchanged('the cluster has no IPv6 networks');
    if (!switches.inKernel) return refuse(withoutIpv6.because, withoutIpv6.fix);
    const off = interfacesNeedingIpv6(switches);
    if (off.length === 0 && observed.file.self === undefined) return unchanged('IPv6 is on');
    const parts = new ChangeParts<Observed>();
    parts.join(planFileWrite(observed, { path: ipv6SysctlFile, content, owner: 'root', group: 'root' }));
    if (off.length > 0) {
      const script = sh`for name in ${off}; do echo 0 > "/proc/sys/net/ipv6/conf/$name/disable_ipv6" || exit 1; done`;
      parts.add(
        `IPv6 is off for ${off.join(', ')}`,
        run(`switch on IPv6 for ${off.join(', ')}`, script, dangerSubject('ipv6-interfaces', ...off)),
      );
      const left = switches.off.filter((name) => !off.includes(name));
      parts.after = { ...parts.after, switches: { ...switches, off: left } };
    }
    const warning = replacedAtBoot(observed);
    return parts.plan(warning === undefined ? unchanged('IPv6 is on') : unchangedBut('IPv6 is on', warning), {
      does: off.length === 0 ? ['update the IPv6 settings'] : undefined,
      warning,
      after: parts.after,
      touches: ['sysctl:net.ipv6.*', ...touchesOfPath(ipv6SysctlFile)],
    });
  },
});

function replacedAtBoot({ files, forNew = [], forAll = [] }: Observed): Notice | undefined {
  const later = laterSetting(files, [...forNew, ...forAll], ipv6SysctlFile, '0');
  return later && ipv6DisabledAtBoot({ file: ipv6SysctlFile, laterFile: later.path });
}
