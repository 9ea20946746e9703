import { withSbin } from '../../../ansible/facts/sbin.ts';
import { type ShellScript, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { decodeMountPoint } from '../../../engine/hosts/file-systems.ts';
import { isPath, type Requirement, type RequirementKind } from '../rules/host-requirements.ts';

/**
 * The requirements that a host does not meet, by `requirementKey`. The value is the observed state: `missing`, the type of another file,
 * or the mount point that has the wrong option.
 */
export type UnmetRequirements = ReadonlyMap<string, string>;

export function requirementKey({ kind, name }: Pick<Requirement, 'kind' | 'name'>): string {
  return `${kind} ${name}`;
}

/** k3s adds these to its PATH when it searches for container runtimes. */
const runtimeDirectories = '/usr/local/nvidia/toolkit:/opt/kwasm/bin';
/** The PATH of systemd's services. */
const servicePath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Interfaces and addresses are in the host's facts. */
const probedKinds: ReadonlySet<RequirementKind> = new Set([
  'file',
  'directory',
  'socket',
  'program',
  'group',
  'module',
  'executable',
  'writable',
]);

/**
 * Looks for files, programs, groups, kernel modules and mount options. The mount of a directory is that of its nearest existing parent,
 * after symlinks. Source: the file system, getent, modprobe, /proc/self/fdinfo and /proc/self/mountinfo.
 * @param path the PATH of the k3s service, if the inventory sets one
 */
export function unmetRequirements(
  requirements: readonly Pick<Requirement, 'kind' | 'name'>[],
  path: string = servicePath,
): Fact<UnmetRequirements> {
  const probed = requirements.filter(({ kind }) => probedKinds.has(kind));
  const keys = probed.map(requirementKey);
  // In check mode, a file that an earlier task writes touches the trees above it.
  const family = probed.some(({ kind }) => isPath(kind)) ? 'tree:/#' : 'k3s:';
  return {
    key: `${family}requirements ${JSON.stringify([path, ...keys])}`,
    sh: sh`${probes}
search=${`${runtimeDirectories}:${path}`}
set -- ${probed.flatMap(({ kind, name }) => [kind, name])}
index=0 mounts=
while [ $# -gt 0 ]; do
  found=; "probe_$1" "$2"
  [ -z "$found" ] || printf '%s %s\\n' "$index" "$found"
  index=$((index + 1)); shift 2
done
# 36 35 98:0 /mnt1 /mnt2 rw,noexec shared:1 - ext4 /dev/sda1 rw
[ -z "$mounts" ] || awk -v mounts="$mounts" 'BEGIN { words = split(mounts, word, " ") }
{ for (i = 1; i < words; i += 3) if ($1 == word[i + 1] && ("," $6 "," $NF ",") ~ (",(emergency_)?" word[i + 2] ",")) print word[i], $5 }' /proc/self/mountinfo`,
    parse: ({ stdout }) =>
      new Map(
        [...stdout.matchAll(/^(\d+) (.+)$/gm)].map(([, index, found = '']) => [
          keys[Number(index)] ?? '',
          decodeMountPoint(found),
        ]),
      ),
  };
}

/** Each function sets `found` if its requirement is not met. Options of mounts are only noted, and then looked up together. */
const probes: ShellScript = sh`describe() {
  if [ -d "$1" ]; then found='a directory'; elif [ -e "$1" ]; then found='a file'
  elif [ -L "$1" ]; then found='a broken symlink'; else found=missing; fi
}
probe_file() { { [ -e "$1" ] && [ ! -d "$1" ]; } || describe "$1"; }
probe_directory() { [ -d "$1" ] || describe "$1"; }
probe_socket() { [ -S "$1" ] || describe "$1"; }
probe_program() {
  rest=$search:
  while [ -n "$rest" ]; do
    if [ -f "\${rest%%:*}/$1" ] && [ -x "\${rest%%:*}/$1" ]; then return; fi
    rest=\${rest#*:}
  done
  found=missing
}
probe_group() { getent group -- "$1" > /dev/null 2>&1 || cut -d : -f 1 /etc/group | grep -qxF -e "$1" || found=missing; }
probe_module() { [ -d "/sys/module/$1" ] || ${withSbin} modprobe -n -q "$1" 2> /dev/null || found=missing; }
mount_with() {
  p=$2; while [ ! -d "$p" ]; do p=\${p%/*}; [ -n "$p" ] || p=/; done
  id=; { while read -r key value; do [ "$key" != mnt_id: ] || id=$value; done < /proc/self/fdinfo/3; } 2> /dev/null 3< "$p"
  [ -z "$id" ] || mounts="$mounts $index $id $1"
}
probe_executable() { mount_with noexec "$1"; }
probe_writable() { mount_with ro "$1"; }`;
