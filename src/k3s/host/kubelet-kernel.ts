import { touchesOfPath } from '../../ansible/facts/file.ts';
import { type HostFacts, hostFacts } from '../../ansible/facts/host.ts';
import { sysctlPath } from '../../ansible/facts/sysctl.ts';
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
import { ask, askStable } from '../../engine/fact.ts';
import { change, type Notice, type Plan, unchanged, unchangedBut } from '../../engine/step.ts';
import { type DifferingParameter, differingKernelParameters } from '../facts/kubelet-host.ts';
import { askConfigFiles, type ConfigFiles, desiredSettings } from '../node-view/host-settings.ts';
import { nodeStep } from '../node-view/node-step.ts';
import {
  type KernelParameter,
  kubeletKernelParameters,
  protectsKernelDefaults,
} from '../rules/kubelet-kernel.ts';
import { kubeletParameterReplacedAtBoot } from './error-codes.ts';

interface Observed extends FileTarget, ConfigFiles {
  readonly facts: HostFacts;
  readonly differing: readonly DifferingParameter[];
  readonly files: SysctlFiles;
  /** The lines of sysctl files that set a parameter. */
  readonly [parameter: `lines:${string}`]: readonly SysctlSetting[];
}

/** The name sorts after other sysctl files, because the kubelet does not start with any other value. */
export const kubeletSysctlFile = '/etc/sysctl.d/zz-fleet-k3s-kubelet.conf';

const content = `# Written by fleet: with protect-kernel-defaults the kubelet starts only with these values.
${kubeletKernelParameters.map(({ name, value }) => `${name}=${value}\n`).join('')}`;

const setParameters = 'set the kernel parameters for protect-kernel-defaults';

/** @see https://docs.k3s.io/security/hardening-guide#set-kernel-parameters */
export const k3sKubeletKernelStep = nodeStep<Observed>({
  name: 'k3s_kubelet_kernel',
  nodeEffect: 'live',
  summary:
    'With `protect-kernel-defaults`, the kernel parameters have the values that the kubelet needs, now and after a reboot. A container keeps those of its host.',
  does: setParameters,
  look: () => ({
    ...askConfigFiles(),
    ...fileTargetQueries(kubeletSysctlFile),
    facts: askStable(hostFacts),
    differing: ask(differingKernelParameters),
    files: ask(sysctlFiles),
    ...Object.fromEntries(
      kubeletKernelParameters.map(({ name }) => [`lines:${name}`, ask(sysctlSettings(name))]),
    ),
  }),
  plan(observed, node): Plan<Observed> {
    if (!protectsKernelDefaults(desiredSettings(node, observed))) return withoutFile(observed);
    const { differing, facts, file } = observed;
    // k3s_preflight reports these.
    if (unsettableParameters(differing, facts).length > 0)
      return unchanged('the kernel parameters cannot be set on this host');
    const survivesBoot =
      isContainer(facts) || kubeletKernelParameters.every((one) => isSetAtBoot(one, observed));
    const parts = new ChangeParts<Observed>();
    if (differing.length > 0 || !survivesBoot || file.self !== undefined)
      parts.join(
        planFileWrite(observed, {
          path: kubeletSysctlFile,
          content,
          owner: 'root',
          group: 'root',
          makeParents: true,
        }),
      );
    for (const { name, current, desired } of differing) {
      parts.add(
        `${name} is ${current}, not ${desired}`,
        run(`set ${name} to ${desired}`, sh`echo ${desired} > ${sysctlPath(name)}`),
      );
      parts.diff.push({ subject: `sysctl ${name}`, before: current, after: desired });
    }
    const warning = replacedAtBoot(observed);
    const because = "the kernel parameters have the kubelet's values";
    return parts.plan(warning === undefined ? unchanged(because) : unchangedBut(because, warning), {
      does: differing.length === 0 ? [`${setParameters} at boot`] : undefined,
      warning,
      after: { ...parts.after, differing: [] },
      touches: touchesOfPath(kubeletSysctlFile),
    });
  },
});

/** The running kernel keeps the values, which the kubelet would set anyway. */
function withoutFile({ file, content: current }: Observed): Plan<Observed> {
  if (file.self === undefined) return unchanged('protect-kernel-defaults is not set');
  return change(
    'protect-kernel-defaults is no longer set',
    [{ kind: 'remove', path: kubeletSysctlFile, danger: 'none' }],
    {
      does: ['remove the kernel parameters for protect-kernel-defaults'],
      diff: [{ subject: kubeletSysctlFile, before: current.text, after: undefined }],
      touches: touchesOfPath(kubeletSysctlFile),
    },
  );
}

/** WSL is a virtual machine with its own kernel. */
function isContainer({ container }: Pick<HostFacts, 'container'>): boolean {
  return container !== '' && container !== 'wsl';
}

/** fleet sets no parameter of a kernel that a container shares with its host, which is not in the inventory. */
export function unsettableParameters(
  differing: readonly DifferingParameter[],
  facts: Pick<HostFacts, 'container'>,
): readonly DifferingParameter[] {
  return differing.filter(({ isWritable, isOfKernel }) => !isWritable || (isOfKernel && isContainer(facts)));
}

/** `vm.overcommit_memory=1 (it is 0), kernel.panic=10 (it is 0)`. */
export function parametersText(parameters: readonly DifferingParameter[]): string {
  return parameters.map(({ name, current, desired }) => `${name}=${desired} (it is ${current})`).join(', ');
}

export function setOnContainerHost(parameters: readonly DifferingParameter[]): string {
  const assignments = parameters.map(({ name, desired }) => `${name}=${desired}`).join(' ');
  return `A container shares these with its host: run sysctl -w ${assignments} there, and add them to a file in its /etc/sysctl.d.`;
}

function linesFor({ name }: KernelParameter, observed: Observed): readonly SysctlSetting[] {
  return observed[`lines:${name}`] ?? [];
}

function isSetAtBoot(parameter: KernelParameter, observed: Observed): boolean {
  const lines = linesFor(parameter, observed);
  const last = observed.files.flatMap(({ path }) => lines.filter((line) => line.path === path)).at(-1);
  return (last?.value ?? parameter.kernelDefault) === parameter.value;
}

function replacedAtBoot(observed: Observed): Notice | undefined {
  const [notice] = kubeletKernelParameters.flatMap((parameter): readonly Notice[] => {
    const { name, value } = parameter;
    const later = laterSetting(observed.files, linesFor(parameter, observed), kubeletSysctlFile, value);
    if (later === undefined) return [];
    return [
      kubeletParameterReplacedAtBoot({
        name,
        desired: value,
        laterFile: later.path,
        laterValue: later.value,
      }),
    ];
  });
  return notice;
}
