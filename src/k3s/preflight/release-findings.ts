import { cgroupBoot } from '../host/facts/cgroup-boot.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { hasFeature, k3sFeatures } from '../rules/k3s-features.ts';
import { runsKubelet } from '../rules/kubelet-kernel.ts';
import { defineCheck } from './define-check.ts';
import { allowsCgroupV1 } from './facts/cgroup-v1.ts';
import { error } from './finding.ts';
import { cgroupV1Argument, isOlderKernel, nftablesKernel } from './rules/release-needs.ts';

const cgroupV1Check = defineCheck({
  name: 'cgroup-v1',
  seen: `The host has cgroup v1, and the desired version is ${k3sFeatures.cgroupV1Refused.since} or newer. Not checked on servers with \`disable-agent\`.`,
  why: 'In these versions the kubelet exits immediately on cgroup v1, which Kubernetes will drop altogether. An upgrade would stop at its first node.',
  fix: 'Use a system with cgroup v2 (Debian 11, Ubuntu 22.04, RHEL 9 and newer), or boot with `systemd.unified_cgroup_hierarchy=1` (OpenRC: `rc_cgroup_mode="unified"` in /etc/rc.conf). Until then, `kubelet-arg: ["fail-cgroupv1=false"]` in `server_config_yaml` and `agent_config_yaml` lets the kubelet start.',
  onRunningNode: 'error',
  queries: { boot: cgroupBoot, allowsCgroupV1: ({ settings }) => allowsCgroupV1(settings.k3sServerLocation) },
  judge({ host, node, facts, setup, boot, release, installed, allowsCgroupV1: hostAllows }) {
    if (!runsKubelet(setup.desired)) return [];
    const version = facts.cgroupVersion ?? boot?.unmounted?.serviceMounts;
    if (version !== 1 || release === undefined || !hasFeature(release, 'cgroupV1Refused')) return [];
    if (hostAllows === true || k3sSetting(node, 'kubelet-arg')?.includes(cgroupV1Argument)) return [];
    if (installed !== undefined && hasFeature(installed, 'cgroupV1Refused')) return [];
    const setting =
      facts.init === 'openrc'
        ? 'rc_cgroup_mode="unified" in /etc/rc.conf'
        : 'systemd.unified_cgroup_hierarchy=1 on the kernel command line';
    const evidence = `it ${facts.cgroupVersion === 1 ? 'has' : 'would mount'} cgroup v1, on which the kubelet of ${release.text} does not start`;
    const fix = `Boot it with cgroup v2 (${setting}, or a newer system). Or let the kubelet start anyway: kubelet-arg: ["${cgroupV1Argument}"] in server_config_yaml and agent_config_yaml.`;
    return [error(host, evidence, fix)];
  },
});

export const kernelCheck = defineCheck({
  name: 'kernel',
  seen: 'kube-proxy is configured for nftables (`proxy-mode=nftables`), and the kernel is older than 5.13. Or the kernel lacks the module for `flannel-backend: wireguard-native` or `proxy-mode=ipvs` (a warning).',
  why: 'kube-proxy or flannel exits on startup, and k3s with it.',
  fix: 'Install a newer kernel or its extra modules, or remove the setting.',
  onRunningNode: 'error',
  judge({ host, node, facts, setup: { desired, ofServer } }) {
    if (!runsKubelet(desired) || (ofServer && effectiveSetting('disable-kube-proxy', ofServer)) === 'true')
      return [];
    // For kernels with backports. Source: pkg/proxy/nftables/supported.go of Kubernetes.
    if (desired.env.get('KUBE_PROXY_NFTABLES_SKIP_KERNEL_VERSION_CHECK')) return [];
    const usesNftables = k3sSetting(node, 'kube-proxy-arg')?.includes('proxy-mode=nftables');
    if (usesNftables !== true || !isOlderKernel(facts.kernel, nftablesKernel)) return [];
    const evidence = `its kernel ${facts.kernel} is older than ${nftablesKernel}, which kube-proxy needs for proxy-mode=nftables`;
    const fix = 'Install a newer kernel, or remove proxy-mode=nftables from kube-proxy-arg.';
    return [error(host, evidence, fix)];
  },
});

/** Requirements of the desired version that a host does not meet. Checked even if another version runs there. */
export const releaseChecks = [cgroupV1Check, kernelCheck];
