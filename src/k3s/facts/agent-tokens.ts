import { createHash, randomBytes } from 'node:crypto';
import { unescape as unescapeName } from 'node:querystring';
import { Secret } from '../../core/secret.ts';
import { sh } from '../../core/shell.ts';
import type { ControlFact, Fact } from '../../engine/fact.ts';
import { defaultDataFolder } from '../rules/paths.ts';
import { apiGet, requireStarted } from './api-get.ts';
import { kubectlGet } from './kubectl-get.ts';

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

export function tokenSecretName(id: string): string {
  return `bootstrap-token-${id}`;
}

export function tokenMetadata({ id, node, host }: AgentToken): object {
  return {
    name: tokenSecretName(id),
    namespace: 'kube-system',
    labels: { [key]: labelOf(node) },
    annotations: { [key]: ['1', id, node, host].map(encodeURIComponent).join(' ') },
  };
}

/** The label selector for the tokens of a Node. */
export function tokensOfNode(node: string): string {
  return `${key}=${labelOf(node)}`;
}

function labelOf(node: string): string {
  return createHash('sha256').update(node).digest('hex').slice(0, 32);
}

const path = `/api/v1/namespaces/kube-system/secrets?labelSelector=${encodeURIComponent(key)}`;

/** Queries the API of a server; `undefined` if it does not answer. The secret parts stay on the server. */
export const agentTokens: Fact<readonly AgentToken[] | undefined> = {
  key: 'k3s:agent-tokens',
  sh: sh`${requireStarted}
list=$({ [ -z "\${KUBECONFIG-}" ] && ${apiGet(`${defaultDataFolder}/server`, path)}; } || ${kubectlGet(['--raw', path])}) || exit 1
printf '%s\\n' "$list" | grep -o ${`"${key}": *"1 [^"]*"`}; true`,
  parse: ({ stdout, code }) =>
    code !== 0
      ? undefined
      : [...stdout.matchAll(/"1 ([a-z0-9]{6}) ([a-z0-9][a-z0-9.-]*) (\S+)"$/gm)].map(
          ([, id = '', node = '', host = '']) => ({
            id,
            node,
            host: unescapeName(host),
          }),
        ),
  volatile: 'cluster',
  overlaps: true,
};

/** The source of the new tokens of a run, because steps are pure. */
export const tokenSeed: ControlFact<Secret> = {
  key: 'k3s:token-seed',
  read: async () => new Secret(randomBytes(32).toString('hex')),
  lasts: 'run',
};
