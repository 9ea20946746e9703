import { listed } from '../../core/words.ts';
import { controllerFix, missingControllers, noController } from '../host/cgroups.ts';
import type { CgroupBoot } from '../host/facts/cgroup-boot.ts';
import { runsKubelet } from '../rules/kubelet-kernel.ts';
import { autoFixed, error, type Found, type PreflightHost } from './finding.ts';

/** Whether cgroups are mounted and have the controllers that k3s needs. */
export function cgroupFindings(observed: PreflightHost): readonly Found[] {
  const { facts, setup } = observed;
  const boot: CgroupBoot = observed.boot ?? {
    memory: facts.cgroupMemory || facts.cgroupVersion === undefined,
    ...{ file: undefined, line: '', ubootScript: undefined, startedWith: facts.kernelCommandLine },
  };
  if (boot.memory && setup !== undefined && !runsKubelet(setup.desired)) return [];
  return [...mounts(observed.host, boot), ...controllers(observed, boot)];
}

function mounts(host: string, { unmounted }: CgroupBoot): readonly Found[] {
  if (unmounted === undefined) return [];
  const evidence = 'no cgroups are mounted at /sys/fs/cgroup';
  if (unmounted.serviceMounts !== undefined)
    return [autoFixed('cgroups', host, evidence, 'it starts and enables the service cgroups')];
  const fix = 'Mount them (mount -t cgroup2 none /sys/fs/cgroup), and add that mount to /etc/fstab.';
  return [error('cgroups', host, evidence, fix)];
}

/** The firmware of Raspberry Pis disables controllers. fleet can enable them, but only with a reboot. */
function controllers({ host, facts, preparation }: PreflightHost, boot: CgroupBoot): readonly Found[] {
  const missing = missingControllers(boot);
  if (missing.length === 0) return [];
  const check = boot.memory ? 'cgroups' : 'cgroup-memory';
  const evidence = `${noController(missing)}${facts.piModel === '' ? '' : ` (${facts.piModel})`}`;
  const { file, line, byHand } = controllerFix(boot, missing);
  if (file === undefined) {
    const isContainer = facts.container !== '' && facts.container !== 'wsl';
    const delegate = `Let the host of this container delegate ${listed(missing)} to it. If that host lacks it too: ${byHand}`;
    return [error(check, host, evidence, isContainer ? delegate : byHand)];
  }
  if (boot.memory && boot.hasK3s === true)
    return [error(check, host, evidence, `Change the line in ${file} to this one and reboot: ${line}`)];
  if (preparation?.allowReboot !== true) return [error(check, host, evidence, byHand)];
  return [
    autoFixed(
      check,
      host,
      evidence,
      `it enables the controller in ${file} and reboots the host (allow_reboot)`,
    ),
  ];
}
