import { componentFlags } from './component-settings.ts';
import { effectiveSetting, type SettingSources, switchValue } from './effective-setting.ts';

export interface KernelParameter {
  readonly name: string;
  /** The value that the kubelet needs. */
  readonly value: string;
  /** The value at boot if no sysctl file sets one. */
  readonly kernelDefault: string;
}

/** Source: `setupKernelTunables` in pkg/kubelet/cm of Kubernetes. */
export const kubeletKernelParameters: readonly KernelParameter[] = [
  { name: 'vm.overcommit_memory', value: '1', kernelDefault: '0' },
  { name: 'vm.panic_on_oom', value: '0', kernelDefault: '0' },
  { name: 'kernel.panic', value: '10', kernelDefault: '0' },
  { name: 'kernel.panic_on_oops', value: '1', kernelDefault: '0' },
  { name: 'kernel.keys.root_maxkeys', value: '1000000', kernelDefault: '1000000' },
  { name: 'kernel.keys.root_maxbytes', value: '25000000', kernelDefault: '25000000' },
];

export function runsKubelet(sources: SettingSources): boolean {
  return effectiveSetting('disable-agent', sources) !== 'true';
}

/** Whether the kubelet exits if a kernel parameter differs. Otherwise it sets the parameter itself. */
export function protectsKernelDefaults(sources: SettingSources): boolean {
  const flag = switchValue(componentFlags('kubelet-arg', sources).get('protect-kernel-defaults'));
  return runsKubelet(sources) && (flag ?? effectiveSetting('protect-kernel-defaults', sources)) === 'true';
}
