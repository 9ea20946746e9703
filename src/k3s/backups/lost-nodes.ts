import { setTimeout as sleep } from 'node:timers/promises';
import { formatDeadline } from '../../core/duration-text.ts';
import { usageError } from '../../core/errors.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { listed } from '../../core/words.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { note, type OperationContext } from '../operation/context.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import { goneHostReachable, goneHostUnknown } from '../restore/error-codes.ts';
import { goneNodeAlive } from './error-codes.ts';
import { leaseRenewals } from './facts.ts';
import type { BackupIndex } from './format.ts';
import { askApi, type Machine } from './survey.ts';

/** Which Nodes have no machine any more. */

/**
 * The Nodes that `--gone` names, by their own name or that of their host.
 * @throws FleetError HOST_UNKNOWN, or HOST_ALIVE for a host that is reachable
 */
export function declaredNodes(
  gone: readonly string[],
  machines: readonly Machine[],
  known: readonly string[],
): readonly string[] {
  return gone.map((name) => {
    const machine =
      machines.find(({ host }) => host.name === name) ?? machines.find(({ node }) => node === name);
    if (machine === undefined && !known.includes(name)) throw usageError(goneHostUnknown({ host: name }));
    if (machine !== undefined && machine.failed === undefined)
      throw usageError(goneHostReachable({ host: name }));
    return machine?.node ?? name;
  });
}

/**
 * The Nodes that the inventory had at the time of the backup, and that none of its hosts has now.
 * @param isRestored also those whose names empty machines have. Otherwise `up` deletes these, after its own checks
 */
export function formerNodes(
  { nodes }: Pick<BackupIndex, 'nodes'>,
  machines: readonly Machine[],
  isRestored: boolean,
): readonly string[] {
  const holders = machines.filter(
    ({ hasJoined, failed }) => hasJoined || failed !== undefined || !isRestored,
  );
  return nodes.map(({ node }) => node).filter((name) => !holders.some(({ node }) => node === name));
}

/** A kubelet renews its lease every 10 s. */
const silenceMs = scaled(25_000);

/**
 * Those of the Nodes that are not Ready, or no longer renew their lease: Kubernetes takes a minute to notice that.
 * @param declared @throws FleetError HOST_ALIVE if one of these lives
 */
export async function deadAmong(
  query: HostQueries,
  server: string,
  { former, declared }: Readonly<Record<'former' | 'declared', readonly string[]>>,
  context: OperationContext,
): Promise<readonly string[]> {
  const read = async () => {
    const { nodes } = await askApi<{ readonly nodes: readonly K3sNode[] }>(query, server, k3sNodes);
    const existing = nodes.filter(({ name }) => former.includes(name) || declared.includes(name));
    const ready = existing.flatMap(({ name, ready }) => (ready ? name : []));
    const leases = new Map(ready.length === 0 ? [] : await askApi(query, server, leaseRenewals));
    return { existing: existing.map(({ name }) => name), ready, leases };
  };
  const first = await read();
  if (first.ready.length > 0)
    note(
      context,
      `Waiting up to ${formatDeadline(silenceMs)} for a sign of life from ${listed(first.ready)}.`,
    );
  const deadline = performance.now() + silenceMs;
  let now = first;
  const isSilent = (name: string): boolean => now.leases.get(name) === first.leases.get(name);
  while (now.ready.some(isSilent) && performance.now() < deadline) {
    await sleep(1000, undefined, { signal: context.signal });
    now = await read();
  }
  const alive = now.ready.filter((name) => !isSilent(name) || !now.leases.has(name));
  const node = alive.find((name) => declared.includes(name));
  if (node !== undefined) throw usageError(goneNodeAlive({ node }));
  return now.existing.filter((name) => !alive.includes(name));
}
