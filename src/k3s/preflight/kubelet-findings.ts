import { differingKernelParameters, kubeletInContainer } from '../facts/kubelet-host.ts';
import { parametersText, setOnContainerHost, unsettableParameters } from '../host/kubelet-kernel.ts';
import { writtenSettings } from '../node-view/written-settings.ts';
import { componentFlags } from '../rules/component-settings.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { protectsKernelDefaults, runsKubelet } from '../rules/kubelet-kernel.ts';
import { perNode } from './check-query.ts';
import { type CheckedHost, runs } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { autoFixed, error, warning } from './finding.ts';

const inContainer = perNode((node) => {
  const kubelet = componentFlags('kubelet-arg', writtenSettings(node));
  const named = ['config', 'config-dir'].flatMap((flag) => kubelet.get(flag) ?? []);
  return kubeletInContainer(node.role, [
    `${node.settings.k3sServerLocation}/agent/etc/kubelet.conf.d`,
    ...named.filter((path) => path.startsWith('/')),
  ]);
});

/** With this feature gate the kubelet ignores permission errors for /dev/kmsg and kernel parameters. */
function isInUserNamespace(host: CheckedHost<{ inContainer: typeof inContainer }>): boolean {
  const { desired } = host.setup;
  return (
    host.inContainer?.hasUserNamespaceGate === true ||
    effectiveSetting('rootless', desired) === 'true' ||
    /KubeletInUserNamespace=true/.test(componentFlags('kubelet-arg', desired).get('feature-gates') ?? '')
  );
}

const kernelParametersCheck = defineCheck({
  name: 'kernel-parameters',
  seen: 'The kubelet needs other values of `vm.overcommit_memory`, `vm.panic_on_oom`, `kernel.panic`, `kernel.panic_on_oops` or `kernel.keys.root_max*`, and may not set them: because of `protect-kernel-defaults`, or because /proc/sys is read-only.',
  why: 'The kubelet exits ("invalid kernel flag"), and k3s with it.',
  fix: 'On a machine, nothing: `fleet up` sets them. A container shares them with its host, so set them there.',
  onRunningNode: 'error',
  queries: { kernelParameters: differingKernelParameters, inContainer },
  judge(host) {
    const { setup, kernelParameters: differing = [] } = host;
    if (differing.length === 0 || !runsKubelet(setup.desired)) return [];
    if (!protectsKernelDefaults(setup.desired)) {
      const readOnly = differing.filter(({ isWritable }) => !isWritable);
      if (readOnly.length === 0 || runs(host) || isInUserNamespace(host)) return [];
      const evidence = `the kubelet needs ${parametersText(readOnly)}, and /proc/sys is read-only`;
      const fix = `${setOnContainerHost(readOnly)} In an unprivileged container, kubelet-arg: [feature-gates=KubeletInUserNamespace=true] also works.`;
      return [error(host.host, evidence, fix)];
    }
    const evidence = `with protect-kernel-defaults the kubelet needs ${parametersText(differing)}`;
    if (unsettableParameters(differing, host.facts).length === 0)
      return [autoFixed(host.host, evidence, 'it sets them, also for the next boot')];
    const runsProtected =
      runs(host) && setup.installed !== undefined && protectsKernelDefaults(setup.installed);
    return [(runsProtected ? warning : error)(host.host, evidence, setOnContainerHost(differing))];
  },
});

const kmsgCheck = defineCheck({
  name: 'kmsg',
  seen: '/dev/kmsg is missing or cannot be opened, as in LXC containers. Not reported if a drop-in of the k3s unit creates it.',
  why: 'The kubelet reads the OOM kills of the kernel from it, and exits without it.',
  fix: 'Pass the device into the container, or write `L /dev/kmsg - - - - /dev/console` to /etc/tmpfiles.d/kmsg.conf and run `systemd-tmpfiles --create`.',
  onRunningNode: 'warning',
  queries: { inContainer },
  judge(host) {
    if (!runsKubelet(host.setup.desired)) return [];
    if (host.inContainer?.hasKmsg !== false || isInUserNamespace(host)) return [];
    const evidence = 'it has no /dev/kmsg that can be opened, and the kubelet does not start without it';
    const fix =
      'Pass the device into the container, or write "L /dev/kmsg - - - - /dev/console" to /etc/tmpfiles.d/kmsg.conf and run systemd-tmpfiles --create. In an unprivileged container set kubelet-arg: [feature-gates=KubeletInUserNamespace=true].';
    return [error(host.host, evidence, fix)];
  },
});

export const kubeletChecks = [kernelParametersCheck, kmsgCheck];
