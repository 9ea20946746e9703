import type { Action, Request, Wait } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { deletion } from '../../kubernetes/api-write.ts';
import { type AgentToken, tokenPath, tokensOfNode } from '../facts/agent-tokens.ts';
import { type NodePassword, nodePasswords } from '../facts/node-objects.ts';
import { type K3sNodes, k3sNodes, nodeNamed, nodePath, type ObservedObject } from '../facts/nodes.ts';
import { noteRemoval } from '../facts/removed-nodes.ts';
import type { ServerAnswer } from './cluster-nodes.ts';
import { waitOnApi, writeUntil } from './wait-obstacles.ts';

const removalDeadlineMs = 180_000;

/**
 * Deletes a Node through a server, with its bootstrap token, and the password that would keep another machine of that name out.
 * A finalizer of k3s keeps the Node until its etcd member is removed. A node that has rejoined since it was observed has a new uid, and is not
 * deleted. The server notes the deletion, which `k3s_removed_agents` repeats after a restore.
 * @param observed with a `version`, the Node must not have changed at all
 * @param purpose the end of the line in a plan
 * @see https://docs.k3s.io/architecture#how-agent-node-registration-works
 */
export function deleteNode(
  name: string,
  server: string,
  observed: Partial<ObservedObject> = {},
  purpose = '',
): readonly [Action, ...Action[]] {
  const onServer = { host: server, deadlineMs: removalDeadlineMs };
  // The password is read before the Node is deleted: a later one belongs to a machine that joins.
  let former: readonly NodePassword[] | undefined;
  return [
    waitOnApi({
      ...onServer,
      what: `the API to list the node password of ${name}`,
      fact: nodePasswords(name),
      holds: (now) => {
        if ('unavailable' in now) return `the API does not answer: ${now.unavailable}`;
        former = now.passwords;
        return true;
      },
      isPreparation: true,
    }),
    // First, because without the Node no later run would repeat it.
    recordRemoval(name, server, observed.createdAtS),
    {
      kind: 'request',
      what: `delete the node ${name} and its node password${purpose}`,
      plural: `delete the nodes ${name} and their node passwords${purpose}`,
      subject: dangerSubject('node-and-password', name),
      host: server,
      writes: [
        deletion(tokensOfNode(name)),
        deletion(nodePath(name), { uid: observed.uid, resourceVersion: observed.version }),
      ].map((write) => ({ ...write, deadlineMs: removalDeadlineMs })),
    },
    // k3s deletes the password together with the Node. This removes one whose Node was deleted earlier.
    { ...deletePasswords(name, () => former ?? []), ...onServer, isPreparation: true },
    waitOnApi({
      ...onServer,
      what: `the cluster to remove ${name}`,
      fact: k3sNodes,
      holds: (now) => isNodeGone(now, name, observed),
    }),
  ];
}

/**
 * A password that k3s stores meanwhile has another uid, and stays.
 * @param node `undefined` for all
 * @param known default: those of the first reading
 */
export function deletePasswords(node: string | undefined, known?: () => readonly NodePassword[]): Wait {
  let uids: ReadonlySet<string> | undefined;
  const leftOf = (passwords: readonly NodePassword[]): readonly NodePassword[] => {
    uids ??= new Set((known?.() ?? passwords).map(({ uid }) => uid));
    return passwords.filter(({ uid }) => uids?.has(uid));
  };
  return writeUntil({
    what: `the deletion of the node ${node === undefined ? 'passwords' : `password of ${node}`}`,
    fact: nodePasswords(node),
    holds: (now) =>
      'unavailable' in now
        ? `the API does not answer: ${now.unavailable}`
        : leftOf(now.passwords).length === 0 || 'a Secret still exists',
    retry: (now) =>
      'unavailable' in now
        ? undefined
        : [
            leftOf(now.passwords).map(({ path, uid }) => ({
              ...deletion(path, { uid }),
              tolerates: [404, 409],
            })),
          ],
    deadlineMs: removalDeadlineMs,
  });
}

function recordRemoval(name: string, server: string, createdAtS?: number): Action {
  return {
    kind: 'run',
    what: `record the removal of ${name}`,
    host: server,
    danger: 'none',
    isPreparation: true,
    script: noteRemoval(name, createdAtS),
  };
}

export function deleteToken(token: AgentToken, server: string): Request {
  return {
    kind: 'request',
    what: `delete the bootstrap token of ${token.node}`,
    host: server,
    writes: [deletion(tokenPath(token))],
  };
}

/** For an agent whose Node was deleted without fleet. The record comes first, because only the token makes another run repeat it. */
export function deleteLeftToken(token: AgentToken, server: string): readonly Action[] {
  return [
    recordRemoval(token.node, server),
    {
      ...deleteToken(token, server),
      plural: `delete the bootstrap tokens of ${token.node}`,
      subject: dangerSubject('bootstrap-token', token.node),
    },
  ];
}

/** The uid precondition for `deleteNode`. Updates to the Node since then are allowed. */
export function sameNode(name: string, { nodes }: Pick<ServerAnswer, 'nodes'>): Partial<ObservedObject> {
  const { uid, createdAtS } = nodes.find((node) => node.name === name)?.object ?? {};
  return { uid, createdAtS };
}

/** A k3s that keeps trying to join can register a new Node between two polls. */
function isNodeGone(result: K3sNodes, name: string, { uid }: Partial<ObservedObject>): true | string {
  if ('unavailable' in result) return `the API does not answer: ${result.unavailable}`;
  const node = nodeNamed(result, name);
  return node === undefined || (uid !== undefined && node.object?.uid !== uid) || 'it still exists';
}
