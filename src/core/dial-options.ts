import { scaled } from './timeout-factor.ts';

export interface DialOptions {
  readonly autoSelectFamilyAttemptTimeout: number;
}

/** A satellite link's round trip, after a lost SYN was sent again at 1 s. */
const slowHandshakeMs = 2_500;

/**
 * For every connection to a name. Node tries its addresses one after another, and by default abandons each but the last after
 * 250 ms, which is less than a round trip to another continent. This limit grows with the connection's timeout, and leaves time for
 * another address.
 * @param timeoutMs of the whole connection, already scaled
 */
export function dialOptions(timeoutMs: number): DialOptions {
  const perAddressMs = Math.min(timeoutMs / 2, Math.max(scaled(slowHandshakeMs), timeoutMs / 8));
  return { autoSelectFamilyAttemptTimeout: Math.ceil(perAddressMs) };
}
