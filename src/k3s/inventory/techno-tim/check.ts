import type { DeclaredProblem } from '../../../core/declare-error.ts';
import { ifReadable } from '../../../core/or-else.ts';
import type { Host, Variables } from '../../../engine/fleet.ts';
import type { SharedFindings } from '../shared-findings.ts';
import { variableProblem } from '../variable-problem.ts';
import {
  initArgsIgnored,
  kubeVipRangeReplaced,
  proxmoxNotConfigured,
  rebootCommandIgnored,
  vipAnnouncedByBgp,
} from './error-codes.ts';
import { isRouted } from './implied.ts';
import { isOfTechnoTim, PlaybookValues } from './values.ts';

interface UnsupportedSetting {
  /** A variable for a feature that fleet lacks, or implements differently. */
  readonly variable: string;
  readonly asks: (values: PlaybookValues, vars: Variables) => boolean;
  /** `error` if the cluster would not match the inventory. */
  readonly kind: 'error' | 'warning';
  readonly problem: () => DeclaredProblem;
}

const unsupportedSettings: readonly UnsupportedSetting[] = [
  {
    variable: 'apiserver_endpoint',
    asks: (_values, vars) => isRouted(vars) && !vars.has('api_vip') && !vars.has('api_endpoint'),
    kind: 'error',
    problem: vipAnnouncedByBgp,
  },
  {
    variable: 'proxmox_lxc_configure',
    asks: (values) => values.flag('proxmox_lxc_configure', false),
    kind: 'warning',
    problem: proxmoxNotConfigured,
  },
  {
    variable: 'kube_vip_lb_ip_range',
    asks: (values, vars) =>
      vars.has('kube_vip_lb_ip_range') &&
      values.text('kube_vip_lb_ip_range') !== values.text('metal_lb_ip_range'),
    kind: 'warning',
    problem: kubeVipRangeReplaced,
  },
  {
    variable: 'server_init_args',
    asks: (_values, vars) => vars.has('server_init_args'),
    kind: 'warning',
    problem: initArgsIgnored,
  },
  {
    variable: 'custom_reboot_command',
    asks: (_values, vars) => vars.has('custom_reboot_command'),
    kind: 'warning',
    problem: rebootCommandIgnored,
  },
];

/** Reports the playbook settings that fleet does not support, before any change. */
export function checkTechnoTim(host: Host, findings: SharedFindings): void {
  if (!isOfTechnoTim(host.vars)) return;
  const values = new PlaybookValues(host.vars);
  for (const { variable, asks, kind, problem } of unsupportedSettings) {
    if (ifReadable(() => asks(values, host.vars)) !== true) continue;
    findings.report(kind, variableProblem(host, variable, problem()));
  }
}
