import { existsSync } from 'node:fs';
import { FleetError } from '../../core/errors.ts';
import { Secret } from '../../core/secrets/secret.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { passwordOf } from '../rules/membership.ts';
import type { Inspection } from '../snapshots/inspect.ts';
import { knownTokens, tokenThatOpens } from '../snapshots/known-tokens.ts';
import { survivingTokens } from '../snapshots/lost-servers.ts';
import { openToken, type TokenKeys, tokenFileBeside } from '../snapshots/sealed-token.ts';
import type { ServerState } from '../snapshots/server-states.ts';
import { tokenFileOf } from '../snapshots/token-file.ts';
import type { RestoreTarget } from './restore-target.ts';

export interface TokenOptions extends TokenKeys {
  /** A file with the token of the snapshot, sealed or plain. Default: the one beside the snapshot. */
  readonly tokenFile?: string;
}

/** The token in the file that the user has named, or in the one beside a local snapshot. */
export async function namedToken(
  { file }: RestoreTarget,
  options: TokenOptions,
): Promise<Secret | undefined> {
  const beside = file !== undefined && existsSync(tokenFileBeside(file)) ? tokenFileBeside(file) : undefined;
  const path = options.tokenFile ?? beside;
  return path === undefined ? undefined : openToken(path, options);
}

/**
 * The token that the target needs for the snapshot; `undefined` if it has the right one, or none is known.
 * @param more tokens from elsewhere than the servers
 */
export function tokenFor(
  { target, snapshot, file, stored }: RestoreTarget,
  servers: readonly ServerState[],
  content: Inspection,
  { named, more = [] }: { readonly named: Secret | undefined; readonly more?: readonly Secret[] },
): Secret | undefined {
  const saved = file === undefined ? (stored ? target.stored : target.snapshots?.files) : [];
  const known = [...knownTokens(target, servers, saved?.find(({ name }) => name === snapshot)?.at), ...more];
  // If none opens it, the check of the snapshot says so.
  const token = named ?? tokenThatOpens(content, known) ?? known[0];
  const own = target.data?.token;
  // A server without a CA accepts only the short form.
  if (own === undefined) return token && new Secret(passwordOf(token));
  return token === own ? undefined : token;
}

/** The passphrase of a sealed token is optional while the inventory or an agent has a token: a wrong token cannot decrypt the snapshot. */
export async function tokensForLostCluster(
  loaded: LoadedCluster,
  request: RestoreTarget,
  options: TokenOptions,
  context: OperationContext,
): Promise<{ readonly named: Secret | undefined; readonly more: readonly Secret[] }> {
  const more = await survivingTokens(loaded, request.target, context);
  try {
    return { named: await namedToken(request, options), more };
  } catch (thrown) {
    const isOptional = more.length > 0 && options.tokenFile === undefined;
    if (isOptional && thrown instanceof FleetError && thrown.code === 'NO_PASSPHRASE')
      return { named: undefined, more };
    throw thrown;
  }
}

/** The file for the token of the snapshot, if the inventory or a later rotation may have another one. */
export function fileForToken(target: ServerState, loaded: LoadedCluster, token: Secret | undefined): string {
  const file = tokenFileOf(target, loaded);
  const inInventory = target.node.settings.token;
  if (token === undefined || inInventory === undefined) return '';
  return passwordOf(token) !== passwordOf(inInventory) || existsSync(file) ? file : '';
}

/** With SQLite, the data directory has the restored token only once k3s has started. */
export function presentToken({ installed, data }: ServerState): Secret | undefined {
  return installed?.env.get('K3S_TOKEN') ?? data?.token;
}
