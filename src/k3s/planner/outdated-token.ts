import type { Secret } from '../../core/secrets/secret.ts';
import type { OldToken } from '../facts/old-tokens.ts';
import { caHashOf, passwordOf } from '../rules/membership.ts';

export interface ServerTokens {
  readonly isReady: boolean;
  readonly token: Secret | undefined;
  readonly oldTokens: readonly OldToken[];
}

/** Whether the disk of a server is from before a rotation that another server has made. Not for an unfinished rotation. */
export function hasOutdatedToken(own: ServerTokens, others: readonly ServerTokens[]): boolean {
  // After a restore each of two tokens has replaced the other, and only a working server tells which one counts.
  return (
    !own.isReady &&
    others.some((other) => hasReplaced(other, own) && (other.isReady || !hasReplaced(own, other)))
  );
}

function hasReplaced({ token, oldTokens, isReady }: ServerTokens, { token: earlier }: ServerTokens): boolean {
  if (token === undefined || earlier === undefined) return false;
  return passwordOf(token) === passwordOf(earlier)
    ? isReady && caHashOf(token) !== caHashOf(earlier)
    : oldTokens.some((old) => passwordOf(old.token) === passwordOf(earlier));
}
