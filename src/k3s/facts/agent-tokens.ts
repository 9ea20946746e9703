import { createHash, randomBytes } from 'node:crypto';
import { unescape as unescapeName } from 'node:querystring';
import { Secret } from '../../core/secrets/secret.ts';
import type { ApiFact, ControlFact } from '../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';

/** A bootstrap token that fleet has made for an agent. */
export interface AgentToken {
  readonly id: string;
  readonly node: string;
  /** The inventory name when the token was made. It finds the token of a machine that has neither an address nor a Node. */
  readonly host: string;
}

/** `undefined` for a server that does not answer. */
export type TokensByServer = ReadonlyMap<string, readonly AgentToken[] | undefined>;

/** As a label of the Secret, a digest of the Node name, which can be too long for a label. As an annotation, `1 ID NODE HOST`, where 1 is the format. */
const key = 'fleet.k3s/agent-token';

const namespace = 'kube-system';

function tokenSecretName(id: string): string {
  return `bootstrap-token-${id}`;
}

export function tokenMetadata({ id, node, host }: AgentToken): object {
  return {
    name: tokenSecretName(id),
    namespace,
    labels: { [key]: labelOf(node) },
    annotations: { [key]: ['1', id, node, host].map(encodeURIComponent).join(' ') },
  };
}

export function tokenPath({ id }: AgentToken): string {
  return apiPath('v1', 'secrets', { namespace, name: tokenSecretName(id) });
}

/** The path of all tokens of a Node. */
export function tokensOfNode(node: string): string {
  return apiPath('v1', 'secrets', { namespace, labelSelector: `${key}=${labelOf(node)}` });
}

function labelOf(node: string): string {
  return createHash('sha256').update(node).digest('hex').slice(0, 32);
}

/** Queries the API of a server; `undefined` if it does not answer. The secret parts stay on the server. */
export const agentTokens: ApiFact<readonly AgentToken[] | undefined> = {
  key: 'k3s:agent-tokens',
  read: (api) =>
    api.list({
      path: apiPath('v1', 'secrets', { namespace, labelSelector: key }),
      pick: tokenOf,
      onlyMetadata: true,
    }),
  unavailable: () => undefined,
  volatile: 'cluster',
};

function tokenOf({ metadata }: ApiObject): AgentToken | undefined {
  const [, id, node = '', host = ''] =
    /^1 ([a-z0-9]{6}) ([a-z0-9][a-z0-9.-]*) (\S+)$/.exec(metadata.annotations?.[key] ?? '') ?? [];
  return id === undefined ? undefined : { id, node, host: unescapeName(host) };
}

/** The source of the new tokens of a run, because steps are pure. */
export const tokenSeed: ControlFact<Secret> = {
  key: 'k3s:token-seed',
  read: async () => new Secret(randomBytes(32).toString('hex')),
  lasts: 'run',
};
