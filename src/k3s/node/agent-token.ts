import type { Secret } from '../../core/secrets/secret.ts';
import { askControl, askStable, type Queries } from '../../engine/fact.ts';
import { tokenSeed } from '../facts/agent-tokens.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import type { Installation } from '../facts/installation.ts';
import type { ServerData } from '../facts/server-data.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting, writtenSettings } from '../node-view/written-settings.ts';
import { newOwnToken, ownTokenIn, withCaHash } from '../rules/bootstrap-token.ts';
import { componentFlags } from '../rules/component-settings.ts';
import { switchValue } from '../rules/effective-setting.ts';
import { hasFeature } from '../rules/k3s-features.ts';
import { caHashOf, passwordOf } from '../rules/membership.ts';
import type { K3sVersion } from '../rules/version.ts';
import { writtenTokens } from './written-token.ts';

/** Which token an agent holds. */

export interface NewTokenFacts {
  readonly seed: Secret;
  readonly binary: InstalledBinary;
}

export const askNewTokenFacts: Queries<NewTokenFacts> = {
  seed: askControl(tokenSeed),
  binary: askStable(installedBinary),
};

/** Only the API server knows bootstrap tokens, and an agent may contact any server. */
function acceptsBootstrapTokens(server: K3sNodeView): boolean {
  const flag = componentFlags('kube-apiserver-arg', writtenSettings(server)).get(
    'enable-bootstrap-token-auth',
  );
  return k3sSetting(server, 'disable-apiserver') !== 'true' && switchValue(flag) !== 'false';
}

/** Whether an agent that needs a token gets a bootstrap token, unless the cluster has an `agent-token`. */
export function getsOwnToken({ settings, servers, peer }: K3sNodeView, version?: K3sVersion): boolean {
  return (
    settings.agentBootstrapToken &&
    servers.length > 0 &&
    (version === undefined || hasFeature(version, 'bootstrapTokens')) &&
    servers.every((server) => acceptsBootstrapTokens(peer(server)))
  );
}

/**
 * The token for an agent. One that works is kept in its form, because a change costs a restart.
 * @param has its present token
 */
export function tokenForAgent(
  node: K3sNodeView,
  has: Secret | undefined,
  { token, agentToken }: { readonly token: Secret; readonly agentToken: Secret | undefined },
  { seed, binary }: NewTokenFacts,
): Secret {
  if (has !== undefined && ownTokenIn(has) && node.settings.agentBootstrapToken)
    return withCaHash(has, token);
  // With a separate agent token, k3s does not accept the server token from an agent.
  const shared = agentToken ?? token;
  // With the hash of another CA, as after an interrupted restore, the agent would refuse the cluster.
  if (has !== undefined && passwordOf(has) === passwordOf(shared))
    return isEquivalent(has, shared) ? has : shared;
  if (agentToken !== undefined) return agentToken;
  return getsOwnToken(node, binary.version) ? withCaHash(newOwnToken(seed, node.host), token) : token;
}

/** Two tokens are equivalent if their passwords match, and their CA hashes too if both have one. */
export function isEquivalent(has: Secret, desired: Secret): boolean {
  const [mine, theirs] = [caHashOf(has), caHashOf(desired)];
  return (
    passwordOf(has) === passwordOf(desired) && (mine === undefined || theirs === undefined || mine === theirs)
  );
}

/** The tokens of one reachable node. */
export interface NodeTokens {
  readonly node: K3sNodeView;
  readonly version: K3sVersion | undefined;
  readonly there: Installation | undefined;
  readonly inFile: Secret | undefined;
  /** The text of config.yaml. */
  readonly config: string | undefined;
  readonly data: Pick<ServerData, 'token' | 'agentToken'> | undefined;
}

/** The agents that have the server token, and would get their own in a rotation. */
export function agentsWithServerToken(nodes: readonly NodeTokens[]): readonly string[] {
  const servers = nodes.flatMap(({ node, data }) => (node.role === 'server' && data ? [data] : []));
  if (servers.some(({ agentToken }) => agentToken !== undefined)) return [];
  const passwords = servers.flatMap(({ token }) => (token ? [passwordOf(token)] : []));
  const holdsIt = ({ node, there, inFile, config }: NodeTokens): boolean =>
    [inFile, there?.env.get('K3S_TOKEN'), ...writtenTokens(node, config).map(({ token }) => token)].some(
      (held) => held !== undefined && passwords.includes(passwordOf(held)),
    );
  return nodes
    .filter((one) => one.node.role === 'agent' && holdsIt(one) && getsOwnToken(one.node, one.version))
    .map(({ node }) => node.host);
}
