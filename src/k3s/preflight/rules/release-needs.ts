import { isBeforeMinor, type K3sVersion } from '../../rules/version.ts';

/**
 * Host requirements by k3s version, checked before that version is installed.
 * Sources: `FailCgroupV1` in pkg/kubelet/apis/config, `NFTablesKubeProxyKernelVersion` in pkg/util/kernel of Kubernetes.
 */

/** Since this minor version the kubelet exits on a host with cgroup v1, unless `fail-cgroupv1` is false. */
const withoutCgroupV1 = 'v1.35';

/** The argument that lets the kubelet start on cgroup v1 anyway. */
export const cgroupV1Argument = 'fail-cgroupv1=false';

export function refusesCgroupV1(release: K3sVersion): boolean {
  return !isBeforeMinor(release, withoutCgroupV1);
}

/** The oldest kernel for `proxy-mode=nftables` of kube-proxy. */
export const nftablesKernel = '5.13';

/** @param release of a kernel, as `uname -r` prints it: `5.4.0-200-generic` */
export function isOlderKernel(release: string, than: string): boolean {
  const [major = 0, minor = 0] = release.split('.').map((part) => Number.parseInt(part, 10));
  const [desiredMajor = 0, desiredMinor = 0] = than.split('.').map(Number);
  return major < desiredMajor || (major === desiredMajor && minor < desiredMinor);
}
