import { listed } from '../../core/words.ts';
import { controllerFix, missingControllers, noController } from '../host/cgroups.ts';
import { type CgroupBoot, cgroupBoot } from '../host/facts/cgroup-boot.ts';
import { runsKubelet } from '../rules/kubelet-kernel.ts';
import type { CheckedHost } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { autoFixed, error, type Problem } from './finding.ts';

const queries = { boot: cgroupBoot };

const cgroupsCheck = defineCheck({
  name: 'cgroups',
  seen: 'No cgroups are mounted, or the controller `pids` is missing, or with cgroup v2 `cpu` or `cpuset`. Not checked on servers with `disable-agent`.',
  why: 'k3s exits on startup. A new Alpine mounts no cgroups until its service `cgroups` starts, and containers get only the controllers that their host delegates.',
  fix: '`fleet up` starts and enables the service of Alpine. Remove the controller from `cgroup_disable` on the kernel command line, or boot a kernel that has it. For a container, delegate it on the host.',
  onRunningNode: 'warning',
  queries,
  judge(observed) {
    const boot = bootOf(observed);
    if (!runsKubelet(observed.setup.desired)) return [];
    return [...mounts(observed.host, boot), ...(boot.memory ? controllers(observed, boot) : [])];
  },
});

const cgroupMemoryCheck = defineCheck({
  name: 'cgroup-memory',
  seen: 'The kernel has no cgroup controller `memory`. Not checked on servers with `disable-agent`.',
  why: 'k3s does not start without it. The firmware of Raspberry Pis turns it off.',
  fix: 'On a Raspberry Pi set `allow_reboot: true`: `fleet up` then edits cmdline.txt and reboots. Elsewhere add `cgroup_enable=cpuset cgroup_memory=1 cgroup_enable=memory` to the kernel command line and reboot.',
  onRunningNode: 'warning',
  queries,
  judge(observed) {
    const boot = bootOf(observed);
    return boot.memory || !runsKubelet(observed.setup.desired) ? [] : controllers(observed, boot);
  },
});

export const cgroupChecks = [cgroupsCheck, cgroupMemoryCheck];

function bootOf({ boot, facts }: CheckedHost<typeof queries>): CgroupBoot {
  const memory = facts.cgroupMemory || facts.cgroupVersion === undefined;
  return (
    boot ?? {
      memory,
      file: undefined,
      line: '',
      ubootScript: undefined,
      startedWith: facts.kernelCommandLine,
    }
  );
}

function mounts(host: string, { unmounted }: CgroupBoot): readonly Problem[] {
  if (unmounted === undefined) return [];
  const evidence = 'no cgroups are mounted at /sys/fs/cgroup';
  if (unmounted.serviceMounts !== undefined)
    return [autoFixed(host, evidence, 'it starts and enables the service cgroups')];
  const fix = 'Mount them (mount -t cgroup2 none /sys/fs/cgroup), and add that mount to /etc/fstab.';
  return [error(host, evidence, fix)];
}

/** The firmware of Raspberry Pis disables controllers. fleet can enable them, but only with a reboot. */
function controllers({ host, facts, preparation }: CheckedHost, boot: CgroupBoot): readonly Problem[] {
  const missing = missingControllers(boot);
  if (missing.length === 0) return [];
  const evidence = `${noController(missing)}${facts.piModel === '' ? '' : ` (${facts.piModel})`}`;
  const { file, line, byHand } = controllerFix(boot, missing);
  if (file === undefined) {
    const isContainer = facts.container !== '' && facts.container !== 'wsl';
    const delegate = `Let the host of this container delegate ${listed(missing)} to it. If that host lacks it too: ${byHand}`;
    return [error(host, evidence, isContainer ? delegate : byHand)];
  }
  if (boot.memory && boot.hasK3s === true)
    return [error(host, evidence, `Change the line in ${file} to this one and reboot: ${line}`)];
  if (!preparation.allowReboot) return [error(host, evidence, byHand)];
  return [
    autoFixed(host, evidence, `it enables the controller in ${file} and reboots the host (allow_reboot)`),
  ];
}
