import { error, type Found, type PreflightHost } from './finding.ts';
import { cgroupV1Argument, isOlderKernel, nftablesKernel, refusesCgroupV1 } from './rules/release-needs.ts';

/** Requirements of the desired version that a host does not meet. Checked even if another version runs there. */
export function releaseFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  return hosts.flatMap((host) => [...cgroups(host), ...kernel(host)]);
}

function cgroups({ host, facts, boot, release, installed, allowsCgroupV1 }: PreflightHost): readonly Found[] {
  const version = facts.cgroupVersion ?? boot?.unmounted?.serviceMounts;
  if (version !== 1 || release === undefined || !refusesCgroupV1(release)) return [];
  if (allowsCgroupV1 === true || (installed !== undefined && refusesCgroupV1(installed))) return [];
  const setting =
    facts.init === 'openrc'
      ? 'rc_cgroup_mode="unified" in /etc/rc.conf'
      : 'systemd.unified_cgroup_hierarchy=1 on the kernel command line';
  return [
    error(
      'cgroup-v1',
      host,
      `it ${facts.cgroupVersion === 1 ? 'has' : 'would mount'} cgroup v1, on which the kubelet of ${release.text} does not start`,
      `Boot it with cgroup v2 (${setting}, or a newer system). Or let the kubelet start anyway: kubelet-arg: ["${cgroupV1Argument}"] in server_config_yaml and agent_config_yaml.`,
    ),
  ];
}

function kernel({ host, facts, usesNftables }: PreflightHost): readonly Found[] {
  if (usesNftables !== true || !isOlderKernel(facts.kernel, nftablesKernel)) return [];
  return [
    error(
      'kernel',
      host,
      `its kernel ${facts.kernel} is older than ${nftablesKernel}, which kube-proxy needs for proxy-mode=nftables`,
      'Install a newer kernel, or remove proxy-mode=nftables from kube-proxy-arg.',
    ),
  ];
}
