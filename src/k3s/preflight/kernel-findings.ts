import { kernelRemedy } from '../host/kernel-remedy.ts';
import { autoFixed, error, type Found, isFresh, type PreflightHost, warning } from './finding.ts';

/** Kernel modules that k3s needs, now and after the next boot. */
export function kernelFindings(observed: PreflightHost): readonly Found[] {
  const { host, facts, bridge, vxlan, kernels, preparation, missingPrograms = [] } = observed;
  if (bridge === undefined || vxlan === undefined) return [];
  if (bridge === 'missing' && missingPrograms.includes('modprobe'))
    return [
      error('kernel-modules', host, 'it has no modprobe to load br_netfilter', 'Install the package kmod.'),
    ];
  const remedy = kernelRemedy(
    { facts, bridge, vxlan, kernels },
    {
      allowReboot: preparation?.allowReboot === true,
      isNode: !isFresh(observed),
      isOffline: observed.isOffline === true,
    },
  );
  if (remedy === undefined) return [];
  if ('fix' in remedy) {
    // The upgrade comes first, and may bring another kernel.
    const isError = remedy.isFatal && preparation?.systemUpgrade !== true;
    return [(isError ? error : warning)('kernel-modules', host, remedy.because, remedy.fix)];
  }
  const steps = [
    ...(remedy.install.length > 0 ? [`installs ${remedy.install.join(', ')}`] : []),
    ...(remedy.reboots ? ['reboots the host (allow_reboot)'] : []),
  ];
  return [autoFixed('kernel-modules', host, remedy.because, `it ${steps.join(' and ')}`)];
}
