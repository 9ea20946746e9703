/** The argument that lets the kubelet start on cgroup v1 anyway. Source: `FailCgroupV1` in pkg/kubelet/apis/config of Kubernetes. */
export const cgroupV1Argument = 'fail-cgroupv1=false';

/** The oldest kernel for `proxy-mode=nftables` of kube-proxy. Source: `NFTablesKubeProxyKernelVersion` in pkg/util/kernel of Kubernetes. */
export const nftablesKernel = '5.13';

/** @param release of a kernel, as `uname -r` prints it: `5.4.0-200-generic` */
export function isOlderKernel(release: string, than: string): boolean {
  const [major = 0, minor = 0] = release.split('.').map((part) => Number.parseInt(part, 10));
  const [desiredMajor = 0, desiredMinor = 0] = than.split('.').map(Number);
  return major < desiredMajor || (major === desiredMajor && minor < desiredMinor);
}
