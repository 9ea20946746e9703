import type { FileSystem } from '../../../src/engine/hosts/file-systems.ts';
import { type NodeSpace, spaceUses } from '../../../src/k3s/facts/space.ts';
import { noConfigFiles, plainInstallation, running } from '../rules/seen-of.ts';

export function disk(freeBytes: number, more: Partial<FileSystem> = {}): FileSystem {
  const { mountPoint = '/' } = more;
  return {
    device: mountPoint,
    mountPoint,
    isReadOnly: false,
    sizeBytes: freeBytes,
    freeBytes,
    availableBytes: freeBytes,
    freeInodes: 1e6,
    ...more,
  };
}

/** A node with one disk, and a /run that has room. */
export function spaceOn(
  root: FileSystem,
  {
    fileSystems,
    bytesOf,
    unpacked = [],
    ...more
  }: Partial<Omit<NodeSpace, 'bytesOf'>> & { bytesOf?: Partial<NodeSpace['bytesOf']> } = {},
): NodeSpace {
  return {
    fileSystems: {
      ...Object.fromEntries(spaceUses.map((use) => [use, root])),
      run: disk(1e9, { mountPoint: '/run' }),
      ...fileSystems,
    },
    bytesOf: { binary: 70e6, etcd: 0, etcdDirectory: 0, spareLog: 0, sqlite: 0, ...bytesOf },
    unpacked,
    ...more,
  };
}

export const withFreeKiB = (kib: number): NodeSpace => spaceOn(disk(kib * 1024));

/** The answers for `askDisk`, except `space`. */
export const runningWithDefaults = { service: running, there: plainInstallation, ...noConfigFiles };
