import { parametersText, setOnContainerHost, unsettableParameters } from '../host/kubelet-kernel.ts';
import { componentFlags } from '../rules/component-settings.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { protectsKernelDefaults, runsKubelet } from '../rules/kubelet-kernel.ts';
import { autoFixed, error, type Found, type PreflightHost, runs, warning } from './finding.ts';
import type { HostSetup } from './host-setup.ts';

/** Checks the kubelet's kernel requirements. */
export function kubeletFindings(host: PreflightHost): readonly Found[] {
  const { setup } = host;
  if (setup === undefined || !runsKubelet(setup.desired)) return [];
  return [...kernelParameters(host, setup), ...kmsg(host, setup)];
}

/** With this feature gate the kubelet ignores permission errors for /dev/kmsg and kernel parameters. */
function isInUserNamespace({ inContainer }: PreflightHost, { desired }: HostSetup): boolean {
  return (
    inContainer?.hasUserNamespaceGate === true ||
    effectiveSetting('rootless', desired) === 'true' ||
    /KubeletInUserNamespace=true/.test(componentFlags('kubelet-arg', desired).get('feature-gates') ?? '')
  );
}

function kernelParameters(host: PreflightHost, setup: HostSetup): readonly Found[] {
  const differing = host.kernelParameters ?? [];
  if (differing.length === 0) return [];
  if (!protectsKernelDefaults(setup.desired)) {
    const readOnly = differing.filter(({ isWritable }) => !isWritable);
    if (readOnly.length === 0 || runs(host) || isInUserNamespace(host, setup)) return [];
    return [
      error(
        'kernel-parameters',
        host.host,
        `the kubelet needs ${parametersText(readOnly)}, and /proc/sys is read-only`,
        `${setOnContainerHost(readOnly)} In an unprivileged container, kubelet-arg: [feature-gates=KubeletInUserNamespace=true] also works.`,
      ),
    ];
  }
  const evidence = `with protect-kernel-defaults the kubelet needs ${parametersText(differing)}`;
  if (unsettableParameters(differing, host.facts).length === 0)
    return [autoFixed('kernel-parameters', host.host, evidence, 'it sets them, also for the next boot')];
  const runsProtected =
    runs(host) && setup.installed !== undefined && protectsKernelDefaults(setup.installed);
  return [
    (runsProtected ? warning : error)(
      'kernel-parameters',
      host.host,
      evidence,
      setOnContainerHost(differing),
    ),
  ];
}

function kmsg(host: PreflightHost, setup: HostSetup): readonly Found[] {
  if (host.inContainer?.hasKmsg !== false || isInUserNamespace(host, setup)) return [];
  return [
    (runs(host) ? warning : error)(
      'kmsg',
      host.host,
      'it has no /dev/kmsg that can be opened, and the kubelet does not start without it',
      'Pass the device into the container, or write "L /dev/kmsg - - - - /dev/console" to /etc/tmpfiles.d/kmsg.conf and run systemd-tmpfiles --create. In an unprivileged container set kubelet-arg: [feature-gates=KubeletInUserNamespace=true].',
    ),
  ];
}
