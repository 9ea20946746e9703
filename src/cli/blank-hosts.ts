import type { Host } from '../engine/fleet.ts';
import { installation } from '../k3s/facts/installation.ts';
import { type OpenedFleet, viewOf } from '../k3s/load/load-cluster.ts';
import { k3sNode } from '../k3s/node/node.ts';
import { accessTo } from '../k3s/operation/connect.ts';
import { askHosts, asRoot } from '../k3s/operation/query-hosts.ts';
import type { Invocation } from './command.ts';

/** The hosts that answer and have no k3s, such as reinstalled machines. Only `fleet up` can make nodes of them again. */
export async function hostsWithoutK3s(
  invocation: Invocation,
  opened: OpenedFleet,
  hosts: readonly Host[],
): Promise<readonly string[]> {
  const asked = new Map(
    hosts.map((host) => {
      const { role, settings } = k3sNode(viewOf(host, opened.fleet));
      return [host.name, installation(role, settings.systemdDir)] as const;
    }),
  );
  const answers = await askHosts(
    await accessTo(opened, invocation),
    new Map([...asked].map(([name, fact]) => [name, [fact]])),
    asRoot,
  );
  return answers.flatMap((answer) => {
    const fact = asked.get(answer.host);
    const there = fact && answer.of(fact);
    return there !== undefined && there.args === undefined && !there.otherRole ? [answer.host] : [];
  });
}
