import type { Invocation } from '../../cli/command.ts';
import { usageError } from '../../core/errors.ts';
import { Secret } from '../../core/secret.ts';
import { installation } from '../facts/installation.ts';
import { type OpenedFleet, viewOf } from '../load/load-cluster.ts';
import { k3sNode } from '../node/node.ts';
import { k3sSetting } from '../node/written-settings.ts';
import { accessTo } from '../operation/connect.ts';
import { askHosts, asRoot } from '../operation/query-hosts.ts';
import { passwordOf } from '../rules/membership.ts';
import type { SeenServer } from './server-states.ts';

/** Whether no server has data of the cluster, or had none when the unfinished restore began. */
export function areAllLost(servers: readonly SeenServer[]): boolean {
  const pending = servers.find(({ restore }) => restore?.pending !== undefined)?.restore?.pending;
  return pending === undefined
    ? servers.every(({ data }) => data?.datastore === 'none')
    : pending.isOnEmpty === true;
}

/** The token of a cluster that has lost its servers: from the inventory, else from an agent that joined with it. */
export async function survivingToken(
  invocation: Invocation,
  opened: OpenedFleet,
  { node }: SeenServer,
): Promise<Secret | undefined> {
  const { token, isTokenForNew } = node.settings;
  if (token !== undefined && !isTokenForNew) return token;
  const written = k3sSetting(node, 'token');
  if (written !== undefined) return new Secret(written);
  const asked = new Map(
    opened.cluster().agents.map((host) => {
      const { systemdDir } = k3sNode(viewOf(host, opened.fleet)).settings;
      return [host.name, installation('agent', systemdDir)] as const;
    }),
  );
  const answers = await askHosts(
    await accessTo(opened, invocation),
    new Map([...asked].map(([name, fact]) => [name, [fact]])),
    asRoot,
  );
  const held = answers.flatMap((answer) => {
    const fact = asked.get(answer.host);
    return (fact && answer.of(fact)?.env.get('K3S_TOKEN')) ?? [];
  });
  // A token for agents alone has the user `node`, and opens no snapshot.
  return held.find((one) => !/^K10[0-9a-f]{64}::(?!server:)/.test(one.reveal())) ?? token;
}

/**
 * The token for a server without a CA, which accepts only the short form.
 * @throws FleetError NO_TOKEN
 */
export function tokenForEmptyServer(token: Secret | undefined, snapshot: string, server: string): Secret {
  if (token !== undefined) return new Secret(passwordOf(token));
  throw usageError({
    code: 'NO_TOKEN',
    message: `${snapshot} opens only with the token of its cluster, and neither ${server}, the inventory nor an agent has one`,
    fix: 'Give --token FILE, with the .token.age file of fleet snapshot get or a copy of server/token. Or set the variable `token` in the inventory.',
  });
}
