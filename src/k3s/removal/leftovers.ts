import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { raw, sh } from '../../core/shell.ts';
import { ask, type Fact } from '../../engine/fact.ts';
import { unchanged, unchangedBut } from '../../engine/step.ts';
import { k3sTraces } from '../facts/traces.ts';
import { pluginDevices } from '../network/rules/network-plugins.ts';
import { uninstalledPlacesOf } from '../node/k3s-places.ts';
import { loginName } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { binaryPath } from '../rules/paths.ts';
import { keptPhrases } from './absent.ts';
import { leftBehind } from './error-codes.ts';

/** Left on a host after k3s was removed: files that other programs may own, and devices and processes that last until a reboot. */
interface K3sLeftovers {
  /** Directories with other files than the expected ones. */
  readonly paths: readonly string[];
  /** Directories with only the logs of pods, or the cache of kubectl. */
  readonly expected: readonly string[];
  /** Network devices. */
  readonly devices: readonly string[];
  /** Processes started from the k3s data directory. */
  readonly processes: readonly string[];
}

/** Never removed: other programs use them too, or workloads have written to them. */
const sharedPaths = [
  '/var/log/pods',
  '/var/log/containers',
  '/var/lib/cni',
  '/etc/cni/net.d',
  '/opt/cni/bin',
];

/**
 * Shell patterns for files that every k3s leaves, and that need no warning. As with k3s' uninstall script the logs of pods stay: they may
 * explain a failure, and any other kubelet uses the same names, NAMESPACE_POD_UID and POD_NAMESPACE_CONTAINER-ID.log.
 * Source: `BuildPodLogsDirectory` and `logSymlink` in pkg/kubelet/kuberuntime of Kubernetes.
 */
const expectedFiles = [
  '/var/log/pods/*_*_*',
  '/var/log/containers/*_*_*.log',
  '*/.kube/cache',
  '*/lost+found',
];

/** @param user owner of the ~/.kube to check */
export function k3sLeftovers(dataFolder: string, user: string): Fact<K3sLeftovers> {
  return {
    key: `k3s:leftovers:${dataFolder}:${user}`,
    sh: sh`user=${user}; home=$( { getent passwd "$user" 2> /dev/null || grep "^$user:" /etc/passwd; } | cut -d: -f6)
set -- ${sharedPaths}
if [ -n "$home" ]; then set -- "$@" "$home/.kube"; fi
for path in "$@"; do
  found=
  for entry in "$path"/* "$path"/.[!.]* "$path"/..?*; do
    [ -e "$entry" ] || [ -L "$entry" ] || continue
    case $entry in ${raw(expectedFiles.join('|'))}) found=expected ;; *) found=path; break ;; esac
  done
  [ -z "$found" ] || echo "$found $path"
done
for device in /sys/class/net/*; do case \${device##*/} in ${raw(pluginDevices.join('|'))}) echo "device \${device##*/}" ;; esac; done
data=${dataFolder}
# Containers can have their own k3s (k3d). Their processes are visible too, but use other files.
ls -l /proc/[0-9]*/exe 2> /dev/null | sed -n 's,.* /proc/\\([0-9]*\\)/exe -> ,\\1 ,p' | while read -r process program; do
  case $program in
    "$data"/*|${binaryPath}|${binaryPath}\\ *) [ "$(readlink "/proc/$process/ns/mnt")" != "$(readlink /proc/self/ns/mnt)" ] || echo "process $process" ;;
  esac
done
true`,
    parse: ({ stdout }) => ({
      paths: linesOf(stdout, 'path'),
      expected: linesOf(stdout, 'expected'),
      devices: linesOf(stdout, 'device'),
      processes: linesOf(stdout, 'process'),
    }),
    volatile: true,
  };
}

export const k3sLeftoversStep = nodeStep({
  name: 'k3s_leftovers',
  nodeEffect: 'live',
  summary:
    'Reports the files, network devices and processes that remain after k3s was removed, because other programs may use them or only a reboot removes them. Changes nothing.',
  examples: ['- k3s_leftovers:\n  when: not ansible_check_mode\n'],
  look: (node, host) => ({
    left: ask(k3sLeftovers(node.settings.k3sServerLocation, loginName(host))),
    traces: ask(k3sTraces(uninstalledPlacesOf(node, host))),
  }),
  plan({ left, traces }, _node, host) {
    const found = [
      ...left.paths,
      ...left.devices.map((device) => `the network device ${device}`),
      ...left.processes.map((process) => `process ${process}`),
      ...keptPhrases(traces.kept),
    ];
    if (found.length === 0)
      return unchanged(
        left.expected.length === 0
          ? 'nothing is left'
          : `only logs or caches are left, in ${left.expected.join(', ')}`,
      );
    return unchangedBut(`left: ${found.join(', ')}`, leftBehind({ host: host.name, leftovers: found }));
  },
});
