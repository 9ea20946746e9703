import { createHash } from 'node:crypto';
import { Secret } from '../../core/secrets/secret.ts';
import { caHashOf, passwordOf } from './membership.ts';

/** `ID.SECRET`. The ID is public. @see https://kubernetes.io/docs/reference/access-authn-authz/bootstrap-tokens/ */
export interface BootstrapToken {
  readonly id: string;
  readonly secret: Secret;
}

export function bootstrapTokenIn(token: Secret | undefined): BootstrapToken | undefined {
  const [, id, secret] =
    /^(?:K10[0-9a-f]{64}::)?([a-z0-9]{6})\.([a-z0-9]{16})$/.exec(token?.reveal() ?? '') ?? [];
  return id === undefined || secret === undefined ? undefined : { id, secret: new Secret(secret) };
}

/**
 * The ID of a token that fleet has made is a digest of its secret, so fleet knows it also when the cluster has lost it. A token of
 * somebody else may be shared, or meant to expire, and is never made again.
 */
export function ownTokenIn(token: Secret | undefined): BootstrapToken | undefined {
  const found = bootstrapTokenIn(token);
  return found !== undefined && found.id === digest(found.secret.reveal(), 6) ? found : undefined;
}

/** @param seed random */
export function newOwnToken(seed: Secret, host: string): Secret {
  const secret = digest(`${seed.reveal()} ${host}`, 16);
  return new Secret(`${digest(secret, 6)}.${secret}`);
}

/** A bootstrap token in the form with which an agent accepts only the CA of this server token. */
export function withCaHash(token: Secret, serverToken: Secret): Secret {
  const hash = caHashOf(serverToken);
  return hash === undefined ? token : new Secret(`K10${hash}::${passwordOf(token)}`);
}

function digest(text: string, length: number): string {
  return BigInt(`0x${createHash('sha256').update(text).digest('hex')}`)
    .toString(36)
    .slice(-length);
}
