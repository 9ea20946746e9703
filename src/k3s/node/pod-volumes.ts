import { linesOf } from '../../ansible/facts/answer-lines.ts';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Answer } from '../../ssh/connection.ts';
import { configPartsFolder } from '../facts/kept.ts';
import { hasOtherKubelet } from '../facts/own-files.ts';
import { configPath, kubeletFolder } from '../rules/paths.ts';
import { volumesForced } from './error-codes.ts';

/**
 * The volumes that need the network or another pod, in the order of their unmounting: a pod that serves a `shared` file system (NFS, SMB,
 * CephFS, FUSE) can keep its data on an `attached` device (Longhorn, RBD, iSCSI).
 */
export const volumeKinds = ['shared', 'attached'] as const;

export type VolumeKind = (typeof volumeKinds)[number];

/** For writing back the cached data of a node's volumes of one kind. */
export const flushS = 120;

/**
 * The pod is `-` for the mount of a whole volume, for a subPath, and for a directory of the node.
 * Source: pkg/kubelet/kubelet_getters.go and pkg/volume/csi/csi_block.go of Kubernetes.
 */
const selectMounts = String.raw`{ path = $2; gsub(/\\040/, " ", path) }
index(path, ENVIRON["root"] "/") != 1 { next }
{
  count = split(substr(path, length(ENVIRON["root"]) + 2), part, "/"); pod = "-"
  if (part[1] == "plugins" && part[4] == "volumeDevices") pod = part[count]
  else if ((part[1] != "pods" && part[1] != "plugins") || $3 ~ /^(tmpfs|ramfs|hugetlbfs)$/) next
  else if (part[1] == "pods" && part[3] == "volumes" && part[4] !~ /~(local-volume|empty-dir)$/) pod = part[2]
  if (($3 ~ /^(nfs|cifs|smb|ceph|lustre|fuse$|fuse[.])/ ? "shared" : "attached") == ENVIRON["kind"]) print pod, path
}`;

/**
 * Defines `volume_mounts KIND`, which prints `POD_UID PATH` for each mount, and `volume_users KIND`, which prints the UIDs. They access no
 * mount, because its server may be unreachable. The host's files name the kubelet's directory: the inventory may never have been applied.
 */
export const volumeQueries: ShellScript = sh`kubelet_root=$({ cat ${configPath} ${configPartsFolder}/*.y*ml /etc/init.d/k3s*; systemctl cat k3s.service k3s-agent.service k3s-node.service; } 2> /dev/null |
  sed -n ${String.raw`s/^[^#]*root-dir=\(\/[^]"', ]*\).*/\1/p`} | tail -n 1)
[ -n "$kubelet_root" ] || kubelet_root=${kubeletFolder}
kubelet_root=$(cd -P "$kubelet_root" 2> /dev/null && pwd)
volume_mounts() { [ -z "$kubelet_root" ] || ${hasOtherKubelet} || root=$kubelet_root kind=$1 awk ${selectMounts} /proc/self/mounts; }
volume_users() { volume_mounts "$1" | sed 's/ .*//; /^-$/d'; }`;

/** Defines `await_jobs SECONDS PID…`. `timeout` would wait forever for a process in uninterruptible I/O. */
export const awaitJobs: ShellScript = sh`await_jobs() {
  last_second=$(($(date +%s) + $1)); shift
  for job; do
    while kill -0 "$job" 2> /dev/null; do
      [ "$(date +%s)" -le "$last_second" ] || return 1
      sleep 0.1 2> /dev/null || sleep 1
    done
  done
}`;

/**
 * Defines `unmount_volumes KIND`. Each mount has its own job, so that one unreachable server does not block the others. A forced unmount
 * aborts pending writes, so it is only for the mounts that remain. An unmount alone flushes nothing while another mount namespace has the
 * volume. `sync PATH` flushes a raw block volume.
 */
export const unmountFunction: ShellScript = sh`flush_mount() { sync "$1"; sync -f "$1" || sync; umount "$1"; }
force_mount() { umount -f -l "$1"; }
for_mounts() {
  volume_mounts "$1" | {
    started=
    while read -r _ path; do "$2" "$path" < /dev/null > /dev/null 2>&1 & started="$started $!"; done
    # shellcheck disable=SC2086 # a list of process IDs
    await_jobs "$3" $started || kill $started 2> /dev/null
  }
}
unmount_volumes() {
  for_mounts "$1" flush_mount ${scaled(flushS)}
  volume_mounts "$1" | sed 's/^[^ ]*/forced/'
  for_mounts "$1" force_mount ${scaled(10)}
}`;

/** The `warningIn` of a script that calls `unmount_volumes`. */
export function forcedVolumesIn({ stdout }: Answer): DeclaredProblem | undefined {
  const paths = [...new Set(linesOf(stdout, 'forced'))];
  return paths.length === 0 ? undefined : volumesForced({ paths });
}
