import type { Secret } from '../../core/secrets/secret.ts';
import type { Inspection } from './inspect.ts';
import { bootstrapKey } from './rules/snapshot-content.ts';
import type { ServerState } from './server-states.ts';

/** The tokens that the servers have or had, the likeliest first. @param savedAt of a snapshot on `holder` */
export function knownTokens(
  holder: ServerState,
  servers: readonly ServerState[],
  savedAt?: Date,
): readonly Secret[] {
  const ofLater = holder.oldTokens.filter(({ until }) => savedAt !== undefined && until >= savedAt);
  const present = [holder, ...servers].flatMap(({ data }) => data?.token ?? []);
  // With SQLite, the data directory has a restored token only once k3s has started.
  const configured = servers.flatMap(({ installed }) => installed?.env.get('K3S_TOKEN') ?? []);
  const [next, ...later] = ofLater.map(({ token }) => token);
  return [
    next ?? [],
    present,
    later,
    holder.oldTokens.map(({ token }) => token).reverse(),
    configured,
  ].flat();
}

/** The first one whose key is in the snapshot. The first of all if the snapshot shows no key. */
export function tokenThatOpens(content: Inspection, tokens: readonly Secret[]): Secret | undefined {
  const keys = 'unreadable' in content ? [] : content.bootstrapKeys;
  return tokens.find((token) => keys.length === 0 || keys.includes(bootstrapKey(token)));
}
