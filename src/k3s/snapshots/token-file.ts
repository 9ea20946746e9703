import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { usageError } from '../../core/errors.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { nameInFiles } from '../inventory/unique-names.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { passwordOf } from '../rules/membership.ts';
import { tokenFileUnreadable } from './error-codes.ts';
import type { ServerState } from './server-states.ts';

const folder = '.fleet';

/**
 * The file for a token that the user has to copy into the inventory; empty if the inventory has no token. A file with another
 * cluster's token is never overwritten: it may be the only copy.
 */
export function tokenFileOf(
  { node: { settings }, data, oldTokens }: Pick<ServerState, 'node' | 'data' | 'oldTokens'>,
  { fleet, cluster }: Pick<LoadedCluster, 'fleet' | 'cluster'>,
): string {
  if (settings.token === undefined) return '';
  const known = [data?.token, ...oldTokens.map(({ token }) => token)];
  const isOwn = (path: string): boolean => holdsOneOf(path, known);
  // Earlier versions gave all clusters without a `cluster_context` the same file.
  const earlier = join(folder, `${settings.clusterContext.replaceAll(/[^\w.-]/g, '_')}.token`);
  const name = nameInFiles(fleet, cluster(), settings.clusterContext);
  for (let number = 1; ; number += 1) {
    const path = join(folder, `${name}${number === 1 ? '' : `-${number}`}.token`);
    if (isOwn(path)) return path;
    if (!existsSync(path)) return isOwn(earlier) ? earlier : path;
  }
}

function holdsOneOf(path: string, tokens: readonly (Secret | undefined)[]): boolean {
  if (!existsSync(path)) return false;
  try {
    const savedToken = readFileSync(path, 'utf8').trim();
    return tokens.some((token) => token !== undefined && passwordOf(token) === savedToken);
  } catch (thrown) {
    throw usageError({ ...tokenFileUnreadable({ path, reason: whyFailed(thrown) }), where: { file: path } });
  }
}
