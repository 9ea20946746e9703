import type { Problem } from '../../../core/errors.ts';
import { ifReadable } from '../../../core/or-else.ts';
import type { Host, Variables } from '../../../engine/fleet.ts';
import type { SharedFindings } from '../shared-findings.ts';
import { variableProblem } from '../variable-problem.ts';
import { isRouted } from './implied.ts';
import { isOfTechnoTim, PlaybookValues } from './values.ts';

interface UnsupportedSetting {
  /** A variable for a feature that fleet lacks, or implements differently. */
  readonly variable: string;
  readonly asks: (values: PlaybookValues, vars: Variables) => boolean;
  /** `error` if the cluster would not match the inventory. */
  readonly kind: 'error' | 'warning';
  readonly because: string;
  readonly fix: string;
}

const unsupportedSettings: readonly UnsupportedSetting[] = [
  {
    variable: 'apiserver_endpoint',
    asks: (_values, vars) => isRouted(vars) && !vars.has('api_vip') && !vars.has('api_endpoint'),
    kind: 'error',
    because:
      'is an address that kube-vip would announce by BGP, but fleet supports only a virtual IP in the subnet of the servers',
    fix: 'If something else routes it to the servers (a router, or an existing kube-vip), add api_endpoint: "{{ apiserver_endpoint }}". Otherwise set api_vip to a free address in the subnet of the servers.',
  },
  {
    variable: 'proxmox_lxc_configure',
    asks: (values) => values.flag('proxmox_lxc_configure', false),
    kind: 'warning',
    because: 'asks for changes to the containers on the Proxmox hosts, which fleet does not make',
    fix: 'Run the Proxmox part of the playbook before fleet, or configure the containers by hand. Then set it to false.',
  },
  {
    variable: 'kube_vip_lb_ip_range',
    asks: (values, vars) =>
      vars.has('kube_vip_lb_ip_range') &&
      values.text('kube_vip_lb_ip_range') !== values.text('metal_lb_ip_range'),
    kind: 'warning',
    because: 'names addresses that kube-vip would give to Services; in new clusters MetalLB does that',
    fix: 'No action is needed. To silence this warning, rename the variable to metal_lb_ip_range.',
  },
  {
    variable: 'server_init_args',
    asks: (_values, vars) => vars.has('server_init_args'),
    kind: 'warning',
    because: 'has no effect: fleet decides how a server joins the cluster',
    fix: 'Move other arguments to extra_server_args, and remove it.',
  },
  {
    variable: 'custom_reboot_command',
    asks: (_values, vars) => vars.has('custom_reboot_command'),
    kind: 'warning',
    because: 'has no effect: fleet uses its built-in reboot command, and only if allow_reboot is set',
    fix: 'Remove it if nothing else uses it.',
  },
];

/** Reports the playbook settings that fleet does not support, before any change. */
export function checkTechnoTim(host: Host, findings: SharedFindings): void {
  if (!isOfTechnoTim(host.vars)) return;
  const values = new PlaybookValues(host.vars);
  for (const { variable, asks, kind, because, fix } of unsupportedSettings) {
    if (ifReadable(() => asks(values, host.vars)) !== true) continue;
    const problem: Problem = { code: 'PLAYBOOK_SETTING', message: `"${variable}" ${because}`, fix };
    findings.report(kind, variableProblem(host, variable, problem));
  }
}
