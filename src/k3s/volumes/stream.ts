import { posix } from 'node:path';
import { withSbin } from '../../ansible/facts/sbin.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Pipe } from '../../engine/action.ts';
import type { Fact } from '../../engine/fact.ts';

/** The directory of a volume as a stream of `tar`, and the comparison of two such directories. */

/** A directory on a node. */
export interface StreamEnd {
  readonly host: string;
  /** Of k3s, which unpacks a BusyBox there, for hosts without `tar`. */
  readonly dataFolder: string;
  readonly path: string;
}

/** Only GNU tar reads `TAR_OPTIONS`. Neither a socket nor a time in the future is an error. */
export function withPrograms(dataFolder: string): ShellScript {
  return sh`export LC_ALL=C PATH="$PATH":${`${dataFolder}/data/current/bin`} TAR_OPTIONS='--warning=no-file-ignored --warning=no-timestamp'`;
}

/** Only GNU tar keeps extended attributes, holes and fractions of seconds. */
export function hasGnuTar(dataFolder: string): Fact<boolean> {
  return {
    key: `k3s:has-gnu-tar:${dataFolder}`,
    sh: sh`${withPrograms(dataFolder)}
tar --version 2> /dev/null; true`,
    parse: ({ stdout }) => stdout.includes('GNU tar'),
  };
}

/** ACLs and capabilities are extended attributes too. An SELinux label has the categories of a pod on the old node. */
const gnuFlags = [
  '--blocking-factor=256',
  '--xattrs',
  '--xattrs-include=*',
  '--xattrs-exclude=security.selinux',
];

/** Prints the archive. Sockets are left out. @param entries the last arguments of tar */
export function packScript(
  { dataFolder, path }: Omit<StreamEnd, 'host'>,
  isGnu: boolean,
  entries: readonly string[] = ['.'],
): ShellScript {
  const flags = isGnu ? [...gnuFlags, '--format=posix', '--sparse'] : [];
  return sh`${withPrograms(dataFolder)}
cd ${path} && tar -c -f - --numeric-owner ${flags} ${entries}`;
}

/** Replaces the directory by the archive on stdin. */
export function unpackScript(end: StreamEnd, isGnu: boolean): ShellScript {
  return sh`${makeParent(end.path)}
rm -rf ${end.path} && mkdir -m 0700 ${end.path} || exit 1
${extractScript(end, isGnu)}`;
}

/** As the `setup` script of k3s' provisioner makes a volume. */
export function makeEmpty(path: string): ShellScript {
  return sh`${makeParent(path)}
rm -rf ${path} && mkdir -m 0777 ${path} || exit 1
label ${path}; true`;
}

/** The provisioner gives it mode 0700. */
export function makeParent(path: string): ShellScript {
  const parent = posix.dirname(path);
  return sh`${labelFunction}
[ -d ${parent} ] || { (umask 022; mkdir -p ${parent}) && chmod 0700 ${parent} && label ${parent}; } || exit 1`;
}

/**
 * Adds the archive on stdin to the directory. Whatever tar says is an error: it only warns of an attribute that it could not set, and
 * goes on after the disk is full. A failed copy is deleted at once, because a server with a full disk could not undo a move.
 */
export function extractScript({ dataFolder, path }: StreamEnd, isGnu: boolean): ShellScript {
  const flags = isGnu ? [...gnuFlags, '--read-full-records'] : [];
  return sh`${withPrograms(dataFolder)}
${labelFunction}
cd ${path} || exit 1
said=$({ tar -x -p -f - --numeric-owner ${flags} || echo "tar has ended with status $?"; } 2>&1 | head -n 1)
[ -z "$said" ] || { cd /; rm -rf ${path}; printf '%s\\n' "$said" >&2; exit 1; }
label -R ${path}`;
}

/** In a directory that the policy does not know, files inherit the label that an administrator has set, as those of the provisioner do. */
const labelFunction = sh`label() {
  ${withSbin}
  for labelled; do :; done
  case $(matchpathcon -n "$labelled" 2> /dev/null) in *:container_*) restorecon "$@" ;; esac
}`;

/** Copies a directory to another node. The action after the last one can rely on a complete copy that is on the disk. */
export function copyActions(
  what: string,
  from: StreamEnd,
  to: StreamEnd,
  { isGnu, sizeBytes }: { readonly isGnu: boolean; readonly sizeBytes: number },
): readonly Pipe[] {
  const pipe = (verb: string, reader: ShellScript, writer: ShellScript): Pipe => ({
    kind: 'pipe',
    what: `${verb} ${what}`,
    from: { host: from.host, script: reader },
    to: { host: to.host, script: writer },
    sizeBytes,
  });
  return [
    { ...pipe('copy', packScript(from, isGnu), unpackScript(to, isGnu)), showsProgress: true },
    ...(isGnu ? [] : [pipe('set the times in the copy of', printTimes(from), setTimes(to))]),
    pipe('verify the copy of', sh`${listFunction(from)}\nlist old | sort`, compareScript(to)),
  ];
}

/** BusyBox' tar sets neither the time nor the owner of a link, and the time of a directory before it creates the entries. */
function printTimes({ dataFolder, path }: StreamEnd): ShellScript {
  const print = String.raw`for p; do printf '%s\0' $(stat -c '@%Y %u:%g' "$p") "$p"; done`;
  return sh`${withPrograms(dataFolder)}
cd ${path} && find . \\( -type d -o -type l \\) -exec sh -c ${print} sh {} +`;
}

function setTimes({ dataFolder, path }: StreamEnd): ShellScript {
  const set = '{ [ ! -L "$3" ] || chown -h "$2" "$3"; } && touch -h -d "$1" "$3"';
  return sh`${withPrograms(dataFolder)}
cd ${path} && xargs -0 -n 3 sh -c ${set} sh`;
}

/**
 * Defines `list SIDE`, which prints the type, mode, owner, time and size of each entry, and the checksum of each file. The sum is a CRC:
 * it has to find accidents, and SHA-256 would take longer than the copy. A failure prints a line that the other side cannot have.
 */
function listFunction({ dataFolder, path }: StreamEnd): ShellScript {
  return sh`${withPrograms(dataFolder)}
list() {
  cd ${path} && find . -type s -o -type d -exec stat -c '%f %u %g %Y %n' {} + \\
    -o -exec stat -c '%f %u %g %Y %s %t:%T %n' {} + -type f -exec cksum {} + || echo "the $1 copy cannot be read"
}`;
}

/** Compares the directory with the list on stdin, while it is flushed. */
function compareScript(end: StreamEnd): ShellScript {
  return sh`${listFunction(end)}
${flushFunction}
flush ${end.path} & flushing=$!
differences=$({ list new; cat; } | { sort || echo 'the lists cannot be sorted'; } | uniq -u | head -n 4)
wait "$flushing" || exit 1
[ -z "$differences" ] || { printf 'the copy differs from the original in:\\n%s\\n' "$differences" >&2; exit 1; }`;
}

/** Defines `flush PATH`, which writes its file system to the disk, or all of them where `sync` has no `-f`. */
export const flushFunction: ShellScript = sh`flush() { if sync -f /proc 2> /dev/null; then sync -f "$1"; else sync; fi; }`;

/**
 * A sum of the names in these directories, and of the sizes and times of their files: it changes when a pod writes. The kubelet itself
 * may change groups and modes, and create the directory of a `subPath`. `undefined` if one cannot be read.
 */
export function contentSum(dataFolder: string, paths: readonly string[]): Fact<string | undefined> {
  return {
    key: `k3s:content-sum:${JSON.stringify(paths)}`,
    sh: sh`${withPrograms(dataFolder)}
for path in ${paths}; do
  { cd "$path" && find . -type s -o -type d -o -exec stat -c '%Y %s %n' {} + || echo failed >&2; } | sort | sha256sum
done`,
    parse: ({ stdout, stderr, code }) => (stderr === '' && code === 0 ? stdout : undefined),
    volatile: true,
  };
}
