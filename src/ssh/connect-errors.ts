import { FleetError } from '../core/errors.ts';
import { quote } from '../core/shell.ts';
import {
  type AuthReport,
  closedBeforeLogin,
  type Destination,
  forwardingProhibited,
  hostKeyChanged,
  hostKeyRevoked,
  hostKeyUnknown,
  hostKnownByCaOnly,
  hostNameUnresolved,
  hostUnreachable,
  type LoginStage,
  loginRefused,
  loginTimedOut,
  noCommonAlgorithm,
  proxyCommandFailed,
  unreachableFromJumpHost,
} from './error-codes.ts';
import { fingerprint, type HostKeyVerdict, keyTypeOf, knownName } from './known-hosts.ts';
import { dialOptionsOf, formatAddress, jumpChainKey, knownAs, type Target } from './target.ts';

export function destinationOf(target: Target): Destination {
  return { host: target.name, address: formatAddress(target), command: sshCommand(target) };
}

function sshCommand(target: Target): string {
  const words = ['ssh', ...target.sshArgs];
  if (
    target.jumps.length > 0 &&
    !target.sshArgs.some((arg) => arg.startsWith('-J') || /proxyjump/i.test(arg))
  ) {
    words.push('-J', jumpChainKey(target.jumps));
  }
  if (target.hasExplicitIdentities) for (const file of target.identityFiles) words.push('-i', file);
  if (target.port !== 22) words.push('-p', String(target.port));
  words.push(`${target.user}@${target.alias}`);
  return words.map(quote).join(' ');
}

/** A socket or DNS failure before the first byte of SSH. */
export function socketError(target: Target, error: NodeJS.ErrnoException): FleetError {
  const { name: host, hostName } = target;
  switch (error.code) {
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
    case 'EAI_NONAME':
    case 'ENODATA':
      return new FleetError({
        ...hostNameUnresolved({ host, name: hostName, isTemporary: error.code === 'EAI_AGAIN' }),
        host,
        cause: error,
      });
    case 'ETIMEDOUT': {
      // One of several addresses has used up its share of the timeout.
      const connectTimeoutMs =
        error instanceof AggregateError
          ? dialOptionsOf(target).autoSelectFamilyAttemptTimeout
          : target.connectTimeoutMs;
      return connectTimedOut({ ...target, connectTimeoutMs }, 'dial');
    }
    case 'ECONNRESET':
    case 'EPIPE':
      return connectionDropped(target, error);
    default:
      return new FleetError({
        ...hostUnreachable({ ...destinationOf(target), errno: error.code, reason: error.message }),
        host,
        cause: error,
      });
  }
}

export function connectTimedOut(target: Target, stage: LoginStage): FleetError {
  return new FleetError({
    ...loginTimedOut({ ...destinationOf(target), timeoutMs: target.connectTimeoutMs, stage }),
    host: target.name,
  });
}

/**
 * The connection ended before the server accepted or refused the login: another attempt may succeed.
 * @param greeting the text that the server sent instead of its version banner
 */
export function connectionDropped(target: Target, error: Error, greeting = ''): FleetError {
  return new FleetError({
    ...closedBeforeLogin({ ...destinationOf(target), reason: error.message, greeting }),
    host: target.name,
    cause: error,
  });
}

export function proxyCommandError({ name: host, proxyCommand = '' }: Target, output: string): FleetError {
  return new FleetError({ ...proxyCommandFailed({ host, proxyCommand, output }), host });
}

export function jumpRefused(
  target: Target,
  jump: Target,
  error: Error & { readonly reason?: unknown },
): FleetError {
  // SSH_OPEN_ADMINISTRATIVELY_PROHIBITED (RFC 4254, 5.1); sshd's message is only "open failed".
  const prohibited = error.reason === 1 || /prohibited/i.test(`${error.message} ${error.reason}`);
  const host = target.name;
  const forwarding = { jump: jump.alias, address: formatAddress(target), reason: error.message };
  const problem = prohibited
    ? forwardingProhibited(forwarding)
    : unreachableFromJumpHost({ ...forwarding, host });
  return new FleetError({ ...problem, host, cause: error });
}

export function authFailed(target: Target, report: AuthReport, cause: Error): FleetError {
  const problem = loginRefused({
    ...destinationOf(target),
    ...report,
    user: target.user,
    hasTooManyAttempts: /too many authentication failures/i.test(cause.message),
    mayUseOpenssh: target.transport === 'openssh' || target.mayUseOpenssh,
  });
  return new FleetError({ ...problem, host: target.name, cause });
}

export function algorithmsUnsupported({ name: host }: Target, error: Error): FleetError {
  const reason = error.message.replace(/^Handshake failed: /, '');
  return new FleetError({ ...noCommonAlgorithm({ host, reason }), host, cause: error });
}

/** Why a host key is refused, with the line of known_hosts and the command that corrects it. `key` is base64. */
export function hostKeyError(
  target: Target,
  verdict: Exclude<HostKeyVerdict, { kind: 'known' }>,
  key: string,
): FleetError {
  const host = target.name;
  const hostKey = { host, name: knownName(...knownAs(target)), key: `${keyTypeOf(key)} ${fingerprint(key)}` };
  if (verdict.kind === 'unknown')
    return new FleetError({ ...hostKeyUnknown({ ...hostKey, command: sshCommand(target) }), host });
  const { kind, entry } = verdict;
  const refusal = { changed: hostKeyChanged, revoked: hostKeyRevoked, 'authority-only': hostKnownByCaOnly }[
    kind
  ];
  return new FleetError({
    ...refusal({ ...hostKey, entry }),
    host,
    where: { file: entry.file, line: entry.line },
  });
}
