import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { raw, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { pluginDevices } from '../../rules/network-plugins.ts';
import { binaryPath } from '../../rules/paths.ts';

/** What is left on a host after k3s was removed: files that could belong to other programs, and what only a reboot removes. */
export interface K3sLeftovers {
  /** Folders that are not empty. */
  readonly paths: readonly string[];
  /** Network devices. */
  readonly devices: readonly string[];
  /** Processes started from the data folder of k3s. */
  readonly processes: readonly string[];
}

/** Never removed, only reported: other programs use them too, or workloads have written to them. */
const sharedPaths = [
  '/var/log/pods',
  '/var/log/containers',
  '/var/lib/cni',
  '/etc/cni/net.d',
  '/opt/cni/bin',
];

/** @param user owner of the ~/.kube to check */
export function k3sLeftovers(dataFolder: string, user: string): Fact<K3sLeftovers> {
  return {
    key: `k3s:leftovers:${dataFolder}:${user}`,
    sh: sh`user=${user}; home=$( { getent passwd "$user" 2> /dev/null || grep "^$user:" /etc/passwd; } | cut -d: -f6)
set -- ${sharedPaths}
if [ -n "$home" ]; then set -- "$@" "$home/.kube"; fi
for path in "$@"; do
  if [ -d "$path" ] && [ -n "$(ls -A "$path" 2> /dev/null)" ]; then echo "path $path"; fi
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
      devices: linesOf(stdout, 'device'),
      processes: linesOf(stdout, 'process'),
    }),
    volatile: true,
  };
}
