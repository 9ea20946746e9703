/** Facts that playbooks read and fleet's own commands do not need: mounts, SSH host keys and Python's version. */
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { linesOf } from './answer-lines.ts';
import { parseMounts } from './mount.ts';

type Facts = Readonly<Record<string, unknown>>;

/**
 * Under Ansible's names, without `ansible_`. Like Ansible it lists only mounts of a device or a server. A mount that does not answer
 * within two seconds, such as that of a stopped NFS server, has no sizes.
 */
export const setupFacts: Fact<Facts> = {
  key: 'host:setup facts',
  sh: sh`while read -r device target type options rest; do
  case $device in /* | \\\\* | *:/*) ;; *) continue ;; esac
  [ "$type" != none ] || continue
  uuid=N/A
  for link in /dev/disk/by-uuid/*; do [ ! "$link" -ef "$device" ] || uuid=\${link##*/}; done
  path=$(printf '%s' "$target" | sed 's/\\\\/\\\\0/g')
  sizes=$(timeout -s KILL 2 stat -f -c '%S %s %b %a %c %d' "$(printf '%b' "$path")" 2>/dev/null </dev/null)
  printf 'mount %s\\n' "$device $target $type $options $uuid $sizes"
done </proc/self/mounts
for type in dsa rsa ecdsa ed25519; do
  [ ! -r "/etc/ssh/ssh_host_\${type}_key.pub" ] || printf 'key %s\\n' "$type $(cat "/etc/ssh/ssh_host_\${type}_key.pub")"
done
if python=$(command -v python3); then printf 'python %s\\n' "$(python3 -V 2>&1) $python"; fi
true`,
  parse: ({ stdout }) => ({
    mounts: linesOf(stdout, 'mount').map(mountFacts),
    ...Object.fromEntries(linesOf(stdout, 'key').flatMap(hostKeyFacts)),
    ...pythonFacts(linesOf(stdout, 'python')[0] ?? ''),
  }),
};

function mountFacts(line: string): Facts {
  const [mount] = parseMounts(line);
  const [uuid, ...sizes] = line.trimEnd().split(' ').slice(4);
  return {
    mount: mount?.target,
    device: mount?.source,
    fstype: mount?.type,
    options: mount?.options.join(','),
    dump: 0,
    passno: 0,
    uuid,
    ...(sizes.length > 0 ? sizeFacts(sizes.map(Number)) : {}),
  };
}

function sizeFacts(sizes: readonly number[]): Facts {
  const [fragmentBytes = 0, blockBytes = 0, blocks = 0, freeBlocks = 0, inodes = 0, freeInodes = 0] = sizes;
  return {
    size_total: fragmentBytes * blocks,
    size_available: fragmentBytes * freeBlocks,
    block_size: blockBytes,
    block_total: blocks,
    block_available: freeBlocks,
    block_used: blocks - freeBlocks,
    inode_total: inodes,
    inode_available: freeInodes,
    inode_used: inodes - freeInodes,
  };
}

function hostKeyFacts(line: string): readonly (readonly [string, unknown])[] {
  const [type, keyType, key] = line.split(/\s+/);
  const name = `ssh_host_key_${type}_public`;
  return key === undefined
    ? []
    : [
        [name, key],
        [`${name}_keytype`, keyType],
      ];
}

/** Roles choose the names of packages by these. */
function pythonFacts(line: string): Facts {
  const [, version, executable] = /^Python (\d+\.\d+\.\d+)\S* (.*)/.exec(line) ?? [];
  if (version === undefined) return {};
  const [major, minor, micro] = version.split('.').map(Number);
  return { python_version: version, python: { version: { major, minor, micro }, executable } };
}
