import { createHash } from 'node:crypto';

/** Any data in the frame of an etcd snapshot: whole sectors, and their sha256. */
export function etcdSnapshot(data: string): Buffer {
  const sectors = Buffer.from(data.padEnd(Math.ceil(data.length / 512) * 512, '\0'), 'latin1');
  return Buffer.concat([sectors, createHash('sha256').update(sectors).digest()]);
}
