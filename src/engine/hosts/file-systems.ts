import { sh } from '../../core/shell.ts';
import { formatBytes } from '../../core/wording.ts';
import type { Fact } from '../fact.ts';

/** A count that the file system does not limit, as btrfs its inodes, is infinite. */
export interface FileSystem {
  /** The same for all mounts that share their space. */
  readonly device: string;
  readonly mountPoint: string;
  readonly isReadOnly: boolean;
  readonly sizeBytes: number;
  /** What root can write. */
  readonly freeBytes: number;
  /** What `df` and the kubelet count as free. */
  readonly availableBytes: number;
  readonly freeInodes: number;
}

/** Enough for a few small files. */
export const leastSpace = { bytes: 256_000, inodes: 16 } as const;

/**
 * The file system of each path, or of its nearest directory that exists; `undefined` where the kernel does not tell.
 * Source: statfs(2), /proc/self/fdinfo and /proc/self/mountinfo.
 */
export function fileSystems(paths: readonly string[]): Fact<readonly (FileSystem | undefined)[]> {
  return {
    key: `mount:space ${JSON.stringify(paths)}`,
    sh: sh`set --; ids=
for p in ${paths}; do
  while [ ! -d "$p" ] || [ ! -r "$p" ]; do case $p in /) break ;; ?*/*) p=\${p%/*} ;; *) p=/ ;; esac; done
  id=0; { while read -r key value; do [ "$key" != mnt_id: ] || id=$value; done < /proc/self/fdinfo/3; } 2> /dev/null 3< "$p"
  set -- "$@" "$p"; ids="$ids $id"
done
sizes=$(stat -f -c '%t %S %b %f %a %c %d' -- "$@" 2> /dev/null) && printf '%s\\n' "$sizes" | awk -v ids="$ids" '
BEGIN { split(ids, id, " "); while ((getline < "/proc/self/mountinfo") > 0) mount[$1] = $3 " " $5 " " $6 "," $NF }
{ print "file-system", $0, mount[id[NR]] }'
true`,
    parse: ({ stdout }) =>
      [...stdout.matchAll(/^file-system (.*)$/gm)].map(([, line = '']) => fileSystemIn(line)),
    // Free space changes all the time, so a guard that compared it would never pass.
    recheck: () => ({ sh: sh`:`, expected: [''], code: 0 }),
  };
}

function fileSystemIn(line: string): FileSystem | undefined {
  const [type, ...fields] = line.split(' ');
  const [blockBytes = 0, blocks = 0, unused = 0, available = 0, inodes = 0, freeInodes = 0] =
    fields.map(Number);
  const [device, mountPoint, options = ''] = fields.slice(6);
  if (!device || !mountPoint) return undefined;
  // ext4 reserves blocks for root, but keeps 2 % of all, at most 4096, for itself. Source: `ext4_set_resv_clusters` in Linux.
  // `blocks` lacks those of the metadata, hence 2.5 %.
  const forRoot = type === 'ef53' ? unused - Math.min(4096, Math.floor(blocks / 40)) : 0;
  const bytesOf = (count: number): number => (blocks === 0 ? Number.POSITIVE_INFINITY : count * blockBytes);
  return {
    device,
    mountPoint: decodeMountPoint(mountPoint),
    // After an error, ext4 of newer kernels keeps the option `rw`.
    isReadOnly: options.split(',').some((option) => option === 'ro' || option === 'emergency_ro'),
    sizeBytes: bytesOf(blocks),
    freeBytes: bytesOf(Math.max(available, forRoot)),
    availableBytes: bytesOf(available),
    freeInodes: inodes === 0 ? Number.POSITIVE_INFINITY : freeInodes,
  };
}

/** The kernel writes spaces in mount points as octal numbers. */
export function decodeMountPoint(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 8)));
}

export interface Shortage {
  readonly of: 'bytes' | 'inodes' | 'write access';
  readonly fileSystem: FileSystem;
}

export function shortageOn(
  fileSystem: FileSystem | undefined,
  { bytes, inodes }: { readonly bytes: number; readonly inodes: number } = leastSpace,
): Shortage | undefined {
  if (fileSystem === undefined) return undefined;
  if (fileSystem.isReadOnly) return { of: 'write access', fileSystem };
  if (fileSystem.freeBytes < bytes) return { of: 'bytes', fileSystem };
  return fileSystem.freeInodes < inodes ? { of: 'inodes', fileSystem } : undefined;
}

export function shortageText({ of, fileSystem: { mountPoint, freeBytes, freeInodes } }: Shortage): string {
  const state = {
    bytes: `${freeBytes < leastSpace.bytes ? 'is full, with' : 'has only'} ${formatBytes(freeBytes)} free`,
    inodes: `has ${freeInodes === 0 ? 'no' : `only ${freeInodes}`} free inodes`,
    'write access': 'is read-only',
  }[of];
  return `the file system ${mountPoint} ${state}`;
}

export function shortageAdvice({ of, fileSystem: { mountPoint } }: Shortage): string {
  if (of === 'write access')
    return `Look for disk errors with dmesg. If there are any, copy your data off ${mountPoint}, and run fsck while it is not mounted; otherwise remount it read-write.`;
  return of === 'inodes'
    ? `Delete unneeded files on ${mountPoint} (see df -i), or enlarge it.`
    : `Free up space on ${mountPoint}, or enlarge it.`;
}

/** For the reference of errors. */
export function exampleShortage(mountPoint: string, freeBytes: number): Shortage {
  const free = { sizeBytes: 32e9, freeBytes, availableBytes: freeBytes, freeInodes: 90_000 };
  return { of: 'bytes', fileSystem: { device: '8:1', mountPoint, isReadOnly: false, ...free } };
}
