import { type ShellScript, sh } from '../../core/shell.ts';
import { type Action, changedMeanwhile } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { type AgentToken, tokenSecretName, tokensOfNode } from '../facts/agent-tokens.ts';
import { onlyField, stringAt } from '../facts/kubectl-get.ts';
import { type K3sNodes, k3sNodes, nodeNamed, type ObservedObject } from '../facts/nodes.ts';
import { noteRemoval } from '../facts/removed-nodes.ts';
import { kubectl } from '../rules/paths.ts';
import type { ServerAnswer } from './cluster-nodes.ts';
import { waitOnApi } from './wait-obstacles.ts';

const removalDeadlineMs = 180_000;

/**
 * Deletes a Node through a server, with its bootstrap token, and the password that would keep another machine of that name out.
 * A finalizer of k3s keeps the Node until its etcd member is removed. A node that has rejoined since it was observed has a new uid, and is not
 * deleted. The server notes the deletion, which `k3s_removed_agents` repeats after a restore.
 * @param observed with a `version`, the Node must not have changed at all
 * @see https://docs.k3s.io/architecture#how-agent-node-registration-works
 */
export function deleteNode(
  name: string,
  server: string,
  observed: Partial<ObservedObject> = {},
): readonly [Action, ...Action[]] {
  const secret = `${name}.node-password.k3s`;
  return [
    {
      kind: 'run',
      what: `delete the node ${name} and its node password`,
      plural: `delete the nodes ${name} and their node passwords`,
      subject: dangerSubject('node-and-password', name),
      host: server,
      deadlineMs: removalDeadlineMs,
      checksFirst: true,
      // k3s deletes the password together with the Node. This removes one whose Node was deleted earlier.
      script: sh`delete() {
  said=$(printf '{"apiVersion":"v1","kind":"DeleteOptions","preconditions":%s}' "$2" | ${kubectl} delete --raw "$1" -f - 2>&1) && return
  case $said in
    *'(NotFound)'*) ;;
    *'(Conflict)'*) printf '%s\\n' "$said" >&2; exit ${changedMeanwhile} ;;
    *) printf '%s\\n' "$said" >&2; exit 1 ;;
  esac
}
password=$(${kubectl} get secret ${secret} -n kube-system --ignore-not-found ${onlyField(stringAt('.metadata.uid'))}) || exit 1
${deleteSecrets} -l ${tokensOfNode(name)} > /dev/null || exit 1
delete ${`/api/v1/nodes/${name}`} ${preconditions(observed)}
${noteRemoval(name, observed.createdAtS)}
[ -z "$password" ] || delete ${`/api/v1/namespaces/kube-system/secrets/${secret}`} '{"uid":"'"$password"'"}'`,
    },
    waitOnApi({
      what: `the cluster to remove ${name}`,
      fact: k3sNodes,
      host: server,
      holds: (now) => isNodeGone(now, name, observed),
      deadlineMs: removalDeadlineMs,
    }),
  ];
}

const deleteSecrets = sh`${kubectl} delete secret -n kube-system --ignore-not-found --wait=false`;

export function deleteTokens(tokens: readonly AgentToken[]): ShellScript {
  return sh`${deleteSecrets} ${tokens.map(({ id }) => tokenSecretName(id))}`;
}

/** For an agent whose Node was deleted without fleet. */
export function deleteLeftToken(token: AgentToken, server: string): Action {
  const name = token.node;
  return {
    kind: 'run',
    what: `delete the bootstrap token of ${name}`,
    plural: `delete the bootstrap tokens of ${name}`,
    subject: dangerSubject('bootstrap-token', name),
    host: server,
    deadlineMs: removalDeadlineMs,
    script: sh`${deleteTokens([token])} || exit 1
${noteRemoval(name)}`,
  };
}

/** The uid precondition for `deleteNode`. Updates to the Node since then are allowed. */
export function sameNode(name: string, { nodes }: Pick<ServerAnswer, 'nodes'>): Partial<ObservedObject> {
  const { uid, createdAtS } = nodes.find((node) => node.name === name)?.object ?? {};
  return { uid, createdAtS };
}

function preconditions({ uid, version }: Partial<ObservedObject>): string {
  return JSON.stringify({ uid, resourceVersion: version });
}

/** A k3s that keeps trying to join can register a new Node between two polls. */
function isNodeGone(result: K3sNodes, name: string, { uid }: Partial<ObservedObject>): true | string {
  if ('unavailable' in result) return `the API does not answer: ${result.unavailable}`;
  const node = nodeNamed(result, name);
  return node === undefined || (uid !== undefined && node.object?.uid !== uid) || 'it still exists';
}
