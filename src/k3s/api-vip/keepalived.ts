import { type PackageState, packages, packagesWhere } from '../../ansible/facts/package.ts';
import { withSbin } from '../../ansible/facts/sbin.ts';
import { sh } from '../../core/shell.ts';
import { ask, askStable, type Queries } from '../../engine/fact.ts';
import { type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type VipService, vipService } from '../facts/keepalived.ts';
import { planRequiredPackages } from '../host/required-packages.ts';
import { normalAddresses } from '../network/rules/cidr.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { type VipNetwork, vipNetwork } from './facts/vip-network.ts';

interface Observed {
  readonly own?: VipService;
  readonly network?: VipNetwork;
  readonly packages?: PackageState;
}

const lacksKeepalived = sh`! ${withSbin} command -v keepalived > /dev/null`;

/** Runs before k3s is changed, so that a missing package stops the run early. */
export const k3sKeepalivedStep = nodeStep<Observed>({
  name: 'k3s_keepalived',
  nodeEffect: 'live',
  summary: 'keepalived is installed on servers that share a virtual IP (api_vip).',
  does: 'install keepalived',
  alters: ['own'],
  look(node): Queries<Observed> {
    if (node.role !== 'server' || node.settings.apiVip.length === 0) return {};
    return {
      own: ask(vipService),
      network: ask(vipNetwork),
      packages: askStable(packagesWhere(lacksKeepalived, packages(['keepalived'], undefined, false))),
    };
  },
  plan({ own, network, packages: state }, { settings }): Plan<Observed> {
    if (own === undefined || state === undefined) return unchanged('the host needs no virtual IP');
    if (settings.apiVip.some((address) => network?.kubeVip.includes(normalAddresses(address)) === true))
      return unchanged('kube-vip manages the virtual IP');
    if (own.program !== '') return unchanged('keepalived is installed');
    if (state.manager === undefined)
      return refuse(
        'api_vip needs keepalived, and the host has no supported package manager',
        'Install keepalived by hand, and run fleet up again.',
      );
    const plan = planRequiredPackages(state, ['keepalived']);
    if (plan.verdict === 'unchanged')
      return refuse('the package keepalived is installed, but its program is missing', 'Reinstall it.');
    return plan.verdict === 'refuse' ? plan : { ...plan, because: `api_vip needs it: ${plan.because}` };
  },
});
