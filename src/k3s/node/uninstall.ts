import { raw, type ShellScript, sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { deleteWhileWalking } from '../facts/own-files.ts';
import { removeGuard } from '../facts/start-guard.ts';
import { configuredDataFolder, type K3sPlaces, type K3sTraces, walkOfAllFiles } from '../facts/traces.ts';
import { ciliumPins, pluginDevices, pluginRules } from '../network/rules/network-plugins.ts';
import { killallPath } from '../rules/paths.ts';
import { endingPods, endPods } from './end-pods.ts';
import { killSandboxes, ownContainerd } from './own-containerd.ts';

/**
 * Removes the devices and rules of the cluster's network. A plugin may use another backend of iptables than the host. 80 is the protocol
 * of Calico's routes. The veth devices of Flannel's pods go first: only their bridge distinguishes them from Docker's, and they outlive it.
 */
const removePodNetwork: ShellScript = sh`for device in $(ip -o link show 2> /dev/null | sed -n 's/^[0-9]*: \\(veth[^:@]*\\).* master cni0 .*/\\1/p'); do
  ip link delete "$device" 2> /dev/null
done
for device in $(ip -o link show 2> /dev/null | sed 's/^[0-9]*: \\([^:@]*\\).*/\\1/'); do
  case $device in ${raw(pluginDevices.join('|'))}) ip link delete "$device" 2> /dev/null ;; *) continue ;; esac
  case $device in *cali*) ip route flush proto 80; ip -6 route flush proto 80 ;; esac 2> /dev/null
done
for tool in iptables ip6tables iptables-legacy ip6tables-legacy iptables-nft ip6tables-nft; do
  rules=$("$tool-save" 2> /dev/null) && printf '%s\\n' "$rules" | grep -Eq -e ${pluginRules} || continue
  printf '%s\\n' "$rules" | grep -Ev -e ${pluginRules} | "$tool-restore"
done
for family in ip ip6; do nft delete table "$family" calico 2> /dev/null; done
for name in $(ipset list -n 2> /dev/null); do case $name in cali[46]0*|cilium_*) ipset destroy "$name" ;; esac; done
rm -rf ${ciliumPins} /sys/fs/bpf/tc/globals/cilium_*`;

const longRun = { kind: 'run', danger: 'none', survives: true, deadlineMs: 600_000 } as const;

/** Host state that k3s' uninstall and killall scripts must not change. */
export interface Spared {
  /** The host becomes a node again, and on a read-only system the SELinux policy would come back only with a reboot. */
  readonly policy?: boolean;
  /** The routes that the host advertises in Tailscale do not belong to k3s. */
  readonly tailscale?: boolean;
}

/**
 * k3s' scripts delete whole directories with all that is mounted or linked there, and every link named kubectl. So they run with
 * `true` in the place of `rm` and `umount`, except where they delete their own files by name. The uninstall script is kept from
 * calling the killall script. See docs/reference/other-programs.md.
 */
const withoutDeletion = [
  `s,^[[:space:]]*${killallPath},true,`,
  String.raw`/rm -f [^ ]*\/(init\.d\/k3s|(rancher-)?k3s[-.])[^ \/]*[ ;}]*$/!s/(^|[[:space:];&|({'"\/])(rm|umount) /\1true /g`,
].flatMap((expression) => ['-e', expression]);

/**
 * Defines `run_harmless SCRIPT`. Disabled programs are stubbed with symlinks to `true`, because the temporary directory may be
 * noexec. It prefers /run, because the disk may be full.
 */
function nonDeletingRunner({ policy = false, tailscale = false }: Spared): ShellScript {
  const idle = [
    ...(policy ? ['yum', 'dnf', 'zypper', 'rpm-ostree', 'transactional-update'] : []),
    ...(tailscale ? ['tailscale'] : []),
  ];
  return sh`work=$(mktemp -d -p /run 2> /dev/null || mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT; trap 'exit 1' HUP INT TERM
for program in ${idle}; do ln -s /bin/true "$work/$program" || exit 1; done
run_harmless() { sed -E ${withoutDeletion} "$1" > "$work/script" && PATH=$work:$PATH sh "$work/script"; }`;
}

/** The script finds the containers by the path of their programs, which may or may not be resolved. */
function runKillall(dataFolder: string): ShellScript {
  return sh`[ ! -e ${killallPath} ] || for K3S_DATA_DIR in ${dataFolder} "$(${configuredDataFolder})" "$(readlink -f ${dataFolder})"; do
  [ -n "$K3S_DATA_DIR" ] && [ "$K3S_DATA_DIR" != "$killed" ] || continue
  export K3S_DATA_DIR; run_harmless ${killallPath}; killed=$K3S_DATA_DIR
done`;
}

/**
 * Ends k3s and its pods, and removes the pod network, which pods and volumes need until they have ended. Cilium's network must be removed
 * before the killall script runs, or the host can lose connectivity, and again afterwards, because a running plugin recreates it.
 */
export function stopWithKillall(dataFolder: string, spared: Spared): Run {
  return {
    ...longRun,
    ...endingPods,
    what: `end the pods within their grace periods, unmount their volumes, run ${killallPath}, and remove the pod network`,
    script: sh`${endPods(ownContainerd)}
${killSandboxes}
${nonDeletingRunner(spared)}
remove_network() {
${removePodNetwork}
}
remove_network
${runKillall(dataFolder)}
remove_network; true`,
  };
}

const stopUnits = sh`for unit in k3s k3s-agent k3s-node; do
  [ ! -e "/etc/systemd/system/$unit.service" ] || systemctl disable --quiet --now "$unit.service"
done`;

/** For k3s that was installed without its install script, as by techno-tim's playbook. */
export const stopWithoutKillall: Run = {
  ...longRun,
  ...endingPods,
  what: 'end the pods within their grace periods, unmount their volumes, and remove the pod network',
  script: sh`${stopUnits}
${endPods(ownContainerd)}
# Where the host itself is a pod, its own processes look the same.
grep -qs kubepods /proc/self/cgroup || for group in $(grep -l 'kubepods\\|/k3s\\.service\\|/k3s-agent\\.service\\|/k3s-node\\.service' /proc/[0-9]*/cgroup 2> /dev/null); do
  pid=\${group%/cgroup}; kill -9 "\${pid#/proc/}" 2> /dev/null
done
ip netns list 2> /dev/null | sed -n 's/^\\(cni-[^ ]*\\).*/\\1/p' | while read -r name; do ip netns delete "$name"; done
${removePodNetwork}; true`,
};

/** For a host whose pods and pod network are those of another Kubernetes. */
export const stopOnlyK3s: Run = { ...longRun, what: 'stop k3s', script: sh`${stopUnits}; true` };

/** Runs k3s' uninstall script, which removes the service and the SELinux policy. */
export function runUninstallScript(script: string, spared: Spared): Run {
  return {
    ...longRun,
    what: `run ${script}`,
    script: sh`${nonDeletingRunner(spared)}
run_harmless ${script}; code=$?
[ ! -e ${script} ] || exit "$code"`,
  };
}

/**
 * Unmounts the remaining pod and containerd mounts. A lazy unmount neither fails nor blocks if a volume is busy or its server is
 * unreachable, and it is enough to keep the deletion from reaching the data.
 */
const unmountVolumes = sh`on_directory() { :; }
on_own() {
  [ "$3" = runtime ] && has_mounts "$1" || return 0
  printf %s "$mounts" | sort -r | while IFS= read -r mount; do
    case $mount in "$1"/*) umount -l "$mount" 2> /dev/null ;; esac
  done
  return 0
}
walk_all; read_mounts "$kubelet"`;

/**
 * Deletes the files of k3s and fleet. It decides as `k3sTraces` does, but after k3s has stopped writing. If no volume was observed, one
 * that has appeared since then stays.
 */
export function deleteFiles(places: K3sPlaces, { paths, volumes }: K3sTraces): Run {
  return {
    ...longRun,
    ...(volumes.length === 0 ? {} : { deletesData: volumes.map((path) => `the volume ${path}`) }),
    what: `remove the files of k3s: ${paths.join(', ')}`,
    script: sh`${removeGuard(places.systemdFolder)}
${walkOfAllFiles(places)}
${volumes.length === 0 ? sh`keeps_volumes=yes` : []}
${unmountVolumes}
# The mount of the kubelet's directory onto itself can hide earlier mounts.
self_mounts "$kubelet" | while IFS= read -r mount; do umount -l "$mount" || exit 1; done || exit 1
walk_all; read_mounts
on_own() {
  [ "$3" = runtime ] && has_mounts "$1" || return 0
  echo "cannot unmount what is mounted in $1, and deletes nothing: $(printf %s "$mounts" | grep -F "$1/" | head -n 3)" >&2; exit 1
}
walk_all
${deleteWhileWalking}
unmounted=yes
after_top() { [ -z "$failed" ] || exit 1; }
walk_all`,
  };
}

/** Like `stopWithKillall`, for a node that starts again: it also frees the pods' addresses. */
export function stopPods(places: K3sPlaces, spared: Spared): Run {
  const stop = stopWithKillall(places.dataFolder, spared);
  return {
    ...stop,
    script: sh`${stop.script}
${walkOfAllFiles(places)}
${unmountVolumes}
${deleteWhileWalking}
walk cni /var/lib/cni`,
  };
}
