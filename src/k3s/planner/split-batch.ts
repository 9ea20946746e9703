/** For each workload, the hosts of which it needs one: those that run its pods, or can take its last one. */
export type ReplicaHosts = readonly (readonly string[])[];

/**
 * Splits a batch so that no part has all hosts of a workload. A host that has them all by itself gets a part of its own, which
 * leaves the other hosts for its replicas to move to.
 */
export function splitBatch(
  batch: readonly string[],
  replicaHosts: ReplicaHosts,
): readonly (readonly string[])[] {
  const inBatch = new Set(batch);
  const atRisk = replicaHosts.filter((hosts) => hosts.every((host) => inBatch.has(host)));
  const parts: Set<string>[] = [];
  for (const host of batch) {
    const part = parts.find(
      (others) => !atRisk.some((hosts) => hosts.every((one) => one === host || others.has(one))),
    );
    if (part === undefined) parts.push(new Set([host]));
    else part.add(host);
  }
  return parts.map((part) => [...part]);
}
