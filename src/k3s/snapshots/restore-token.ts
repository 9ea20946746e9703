import { existsSync } from 'node:fs';
import { FleetError } from '../../core/errors.ts';
import type { Secret } from '../../core/secret.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { passwordOf } from '../rules/membership.ts';
import { tokenAt } from './facts/old-tokens.ts';
import { survivingToken } from './lost-servers.ts';
import type { RestoreTarget } from './restore-target.ts';
import { openToken, type TokenKeys, tokenSuffix } from './sealed-token.ts';
import type { ServerState } from './server-states.ts';
import { tokenFileOf } from './token-file.ts';

export interface TokenOptions extends TokenKeys {
  /** A file with the token of the snapshot, sealed or plain. Default: the one beside the snapshot. */
  readonly tokenFile?: string;
}

/** The token that decrypts the snapshot, if it differs from the cluster's. */
export async function tokenFor(request: RestoreTarget, options: TokenOptions): Promise<Secret | undefined> {
  if (options.tokenFile !== undefined) return openToken(options.tokenFile, options);
  if (request.file !== undefined) {
    const beside = `${request.file}${tokenSuffix}`;
    return existsSync(beside) ? openToken(beside, options) : undefined;
  }
  const { snapshots, stored } = request.target;
  const file = (request.stored ? stored : snapshots?.files)?.find(({ name }) => name === request.snapshot);
  return file === undefined ? undefined : tokenAt(request.target.oldTokens, file.at);
}

/** The passphrase of a sealed token is optional while the inventory or an agent has a token: a wrong token cannot decrypt the snapshot. */
export async function tokenForLostCluster(
  loaded: LoadedCluster,
  request: RestoreTarget,
  options: TokenOptions,
  context: OperationContext,
): Promise<Secret | undefined> {
  const surviving = await survivingToken(loaded, request.target, context);
  try {
    return (await tokenFor(request, options)) ?? surviving;
  } catch (thrown) {
    const isOptional = surviving !== undefined && options.tokenFile === undefined;
    if (isOptional && thrown instanceof FleetError && thrown.code === 'NO_PASSPHRASE') return surviving;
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
