import type { ServerHostKeyAlgorithm } from 'ssh2';
import { FleetError } from '../core/errors.ts';
import { hostKeyError } from './connect-errors.ts';
import type { Notice } from './connection.ts';
import { hostKeyAccepted, hostKeyUnchecked, knownHostsUnwritable } from './error-codes.ts';
import { hostKeyAlgorithms, type KnownHost, type KnownHosts, verifyHostKey } from './known-hosts.ts';
import { knownAs, type Target } from './target.ts';

export interface HostKeyContext {
  readonly knownHosts: KnownHosts;
  readonly announce: (notice: Notice) => void;
}

/** The algorithms of ssh2, best first. `ssh-rsa` (SHA-1) is for old appliances. */
const HOST_KEY_ALGORITHMS = [
  'ssh-ed25519',
  'ecdsa-sha2-nistp256',
  'ecdsa-sha2-nistp384',
  'ecdsa-sha2-nistp521',
  'rsa-sha2-512',
  'rsa-sha2-256',
  'ssh-rsa',
] as const satisfies readonly ServerHostKeyAlgorithm[];

/** The key types to request from a host, beginning with those in known_hosts. */
export function desiredHostKeys(target: Target, context: HostKeyContext): ServerHostKeyAlgorithm[] {
  const [name, port] = knownAs(target);
  return hostKeyAlgorithms(
    knownEntries(target, context),
    name,
    port,
    HOST_KEY_ALGORITHMS,
  ) as ServerHostKeyAlgorithm[];
}

/**
 * Why a host's key is refused; `undefined` if it is accepted. A new key is written to known_hosts if the mode allows it.
 * @param onChangedKey called if the key is accepted although known_hosts has another one
 */
export function hostKeyRefusal(
  target: Target,
  context: HostKeyContext,
  key: string,
  onChangedKey: () => void,
): FleetError | undefined {
  const [name, port] = knownAs(target);
  // Looked up again, because another connection may have accepted the same host meanwhile.
  const verdict = verifyHostKey(knownEntries(target, context), name, port, key);
  if (verdict.kind === 'known') return undefined;
  const refusal = hostKeyError(target, verdict, key);
  if (verdict.kind === 'revoked') return refusal;
  if (target.hostKeyMode === 'no') {
    if (verdict.kind === 'changed') onChangedKey();
    context.announce({ ...hostKeyUnchecked({ refusal }), host: target.name });
    return undefined;
  }
  if (target.hostKeyMode !== 'accept-new' || verdict.kind !== 'unknown') return refusal;
  const file = target.userKnownHostsFiles[0] ?? '/dev/null';
  try {
    context.knownHosts.accept(file, name, port, key, target.hashKnownHosts);
  } catch (error) {
    return new FleetError({
      ...knownHostsUnwritable({ host: target.name, file, reason: (error as Error).message }),
      host: target.name,
      cause: error,
    });
  }
  context.announce({ ...hostKeyAccepted({ file, refusal }), host: target.name });
  return undefined;
}

function knownEntries(target: Target, { knownHosts }: HostKeyContext): readonly KnownHost[] {
  const files = [...target.userKnownHostsFiles, ...target.globalKnownHostsFiles];
  return knownHosts.candidates(files, ...knownAs(target));
}
