import { createHash, randomBytes } from 'node:crypto';

const form = /^\d{8}-\d{6}-[0-9a-f]{6}(?:-(.+))?$/;

/**
 * Sorts by time and ends with the cluster: `20261120-203700-1f3a5c-shop-1`. It is also the file name of the run's journal.
 * @param cluster unique among the clusters that share a journal directory; absent for runs without a cluster
 */
export function newRunId(cluster?: string, now = new Date()): string {
  const digits = now.toISOString().replaceAll(/[-:]/g, '').replace('T', '-').slice(0, 15);
  const id = `${digits}-${randomBytes(3).toString('hex')}`;
  return cluster === undefined ? id : `${id}-${fileNameFor(cluster)}`;
}

/** The cluster at the end of an identifier; empty for a run without one, `undefined` for any other text. */
export function clusterInRunId(id: string): string | undefined {
  const match = form.exec(id);
  return match === null ? undefined : (match[1] ?? '');
}

/** Names that are long or contain other characters get a checksum, so that they stay different. */
export function fileNameFor(name: string): string {
  if (/^[\w.-]{1,60}$/.test(name)) return name;
  const sum = createHash('sha256').update(name).digest('hex').slice(0, 6);
  return `${name.replaceAll(/[^\w.-]+/g, '_').slice(0, 50)}-${sum}`;
}
