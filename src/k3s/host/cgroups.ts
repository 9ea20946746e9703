import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { listed } from '../../core/words.ts';
import type { Action } from '../../engine/action.ts';
import { ask } from '../../engine/fact.ts';
import { change, refuse, unchanged } from '../../engine/step.ts';
import { keepingAccess } from '../facts/file-access.ts';
import { clusterContaining } from '../inventory/cluster.ts';
import { rootFile } from '../node/root-files.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { writtenSettings } from '../node-view/written-settings.ts';
import { runsKubelet } from '../rules/kubelet-kernel.ts';
import { type CgroupBoot, cgroupBoot } from './facts/cgroup-boot.ts';
import { rebootDeadlineMs, rebootTimeout } from './reboot-timeout.ts';

const args = argumentsOf([], {
  allow_reboot: flag(
    'Edits the kernel command line of a Raspberry Pi and reboots it. Default false: only reports what to do.',
  ),
  reboot_timeout: rebootTimeout,
});

/** Kernel options for Raspberry Pis, whose firmware turns the controller off. */
const flags = ['cgroup_enable=cpuset', 'cgroup_memory=1', 'cgroup_enable=memory'];

const neededControllers = ['cpu', 'cpuset', 'memory', 'pids'];

/**
 * Without the memory controller k3s starts and then waits forever. The step checks the running kernel and not the boot file,
 * which may have changed since the boot.
 */
export const k3sCgroupsStep = k3sStep({
  name: 'k3s_cgroups',
  nodeEffect: 'reboot',
  summary:
    'The kernel has the cgroup controllers that kubelets need: memory and pids, and with cgroup v2 also cpu and cpuset. On a Raspberry Pi they can be enabled, if reboots are allowed.',
  does: 'enable memory cgroups',
  args,
  examples: ['- k3s_cgroups:\n', '- k3s_cgroups: allow_reboot=true\n'],
  look: () => ({ boot: ask(cgroupBoot) }),
  plan({ boot }, args, host) {
    const lacking = missingControllers(boot);
    if (lacking.length === 0) return unchanged('the kernel has the cgroup controllers that k3s needs');
    const missing = `${noController(lacking)}, which k3s needs`;
    const isNode = clusterContaining(host.fleet, host.name) !== undefined;
    if (isNode && !runsKubelet(writtenSettings(k3sNode(host)))) return unchanged('the host runs no kubelet');
    // The installed k3s may run without a kubelet, and this step would reboot all nodes at once. The preflight checks
    // report the problem.
    if (boot.memory && boot.hasK3s === true) return unchanged(`${missing}; k3s is already installed`);
    const fix = controllerFix(boot, lacking);
    const { file, line } = fix;
    if (file === undefined || line === undefined) return refuse(missing, fix.byHand);
    const isEdited = line === boot.line;
    if (args.allow_reboot !== true) {
      return refuse(
        isEdited ? `${missing}; ${file} enables it, but the host has not been rebooted since` : missing,
        fix.byHand,
      );
    }
    const outdated = [{ ...boot, file }, ...(boot.pending === undefined ? [] : [boot.pending])].filter(
      (one) => one.line !== withFlags(one.line),
    );
    const edits = outdated.map((one) => ({
      subject: one.file,
      before: `${one.line}\n`,
      after: `${withFlags(one.line)}\n`,
    }));
    const reboot: Action = {
      kind: 'reboot',
      because: `the kernel must start with the cgroup controller ${listed(lacking)}`,
      deadlineMs: rebootDeadlineMs(args.reboot_timeout),
    };
    const [first = reboot, ...rest] = [
      ...outdated.map(
        (one): Action =>
          keepingAccess(
            { ...rootFile(one.file, `${withFlags(one.line)}\n`, '0755'), backup: true },
            one.access,
          ),
      ),
      reboot,
    ];
    const because = `${missing}${isEdited ? ` (${file} enables it already)` : ''}`;
    const enable = `enable ${boot.memory ? listed(lacking) : 'memory'} cgroups`;
    if (edits.length === 0)
      return change(because, [reboot], { does: [`reboot to ${enable}`], touches: 'everything' });
    return change(because, [first, ...rest], {
      does: [enable, 'reboot'],
      diff: edits,
      after: { boot: { ...boot, memory: true, otherMissing: [], line } },
      touches: 'everything',
    });
  },
});

export function missingControllers({ memory, otherMissing = [] }: CgroupBoot): readonly string[] {
  return [...otherMissing, ...(memory ? [] : ['memory'])].sort();
}

export function noController(missing: readonly string[]): string {
  return `the kernel has no cgroup controller ${listed(missing, 'or')}`;
}

/** How to get missing controllers. */
interface ControllerFix {
  /** The file that fleet can edit, and its new line; unset if the fix is manual. */
  readonly file?: string;
  readonly line?: string;
  readonly byHand: string;
}

/** The kernel's build option for each controller. */
const kernelOptions: Readonly<Record<string, string>> = {
  cpu: 'CONFIG_CGROUP_SCHED',
  cpuset: 'CONFIG_CPUSETS',
  memory: 'CONFIG_MEMCG',
  pids: 'CONFIG_CGROUP_PIDS',
};

export function controllerFix(boot: CgroupBoot, missing: readonly string[]): ControllerFix {
  const started = boot.startedWith.split(/\s+/);
  const disabled = missing.filter((name) => started.flatMap(disabledBy).includes(name));
  const needsOtherKernel = (name: string): boolean =>
    flags.includes(`cgroup_enable=${name}`)
      ? started.includes(`cgroup_enable=${name}`)
      : !disabled.includes(name);
  const unsupported = missing.find(needsOtherKernel);
  if (unsupported !== undefined) {
    const tried = started.includes(`cgroup_enable=${unsupported}`)
      ? `The kernel was started with cgroup_enable=${unsupported}, and that did not help`
      : `The kernel command line does not disable ${unsupported}`;
    return {
      byHand: `${tried}: boot a kernel that is built with ${unsupported} cgroups (${kernelOptions[unsupported]}).`,
    };
  }
  if (boot.file === undefined || boot.line === '') {
    const edit =
      disabled.length === missing.length && boot.ubootScript === undefined
        ? `Remove ${listed(disabled)} from cgroup_disable on`
        : `Add ${flags.join(' ')} to`;
    return {
      byHand:
        boot.ubootScript === undefined
          ? `${edit} the kernel command line in the settings of the boot loader, and reboot.`
          : `${edit} the bootargs in ${boot.ubootScript}, run mkscr in that directory, and reboot.`,
    };
  }
  const line = withFlags(boot.line);
  return {
    file: boot.file,
    line,
    byHand:
      line === boot.line
        ? 'Reboot the host, or set allow_reboot: true.'
        : `Set allow_reboot: true, or change the line in ${boot.file} to this one and reboot: ${line}`,
  };
}

/** The controllers in a kernel option such as `cgroup_disable=memory,cpuset`. */
function disabledBy(option: string): readonly string[] {
  return /^cgroup_disable=(.+)/.exec(option)?.[1]?.split(',') ?? [];
}

/** Adds the missing options, and removes the controllers that k3s needs from `cgroup_disable`. */
export function withFlags(line: string): string {
  const words = line.split(/\s+/).flatMap((word) => {
    if (disabledBy(word).length === 0) return word === '' ? [] : [word];
    const others = disabledBy(word).filter((name) => !neededControllers.includes(name));
    return others.length === 0 ? [] : [`cgroup_disable=${others.join(',')}`];
  });
  return [...words, ...flags.filter((flag) => !words.includes(flag))].join(' ');
}
