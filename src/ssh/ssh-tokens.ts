import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import { usageError } from '../core/errors.ts';
import { type ControlNode, defaultAgent, localPath, localUserName } from './control-node.ts';
import { sshConfigVariableUnset, sshTokenUnsupported } from './error-codes.ts';

/** The values for the %-tokens of an ssh config. */
export interface Tokens extends ControlNode {
  /** The name or address to connect to. */
  readonly host: string;
  /** The host name before HostName is applied (`%n`). */
  readonly alias: string;
  readonly hostKeyAlias: string | undefined;
  /** The last jump host, without its user and port; empty for none. */
  readonly jump: string;
  readonly port: number;
  readonly user: string;
}

/** The tokens of ssh_config(5), "TOKENS", that are known before connecting. */
const VALUES: Readonly<Record<string, (tokens: Tokens) => string>> = {
  '%': () => '%',
  C: (tokens) =>
    createHash('sha1')
      .update([hostname(), host(tokens), tokens.port, tokens.user, tokens.jump].join(''))
      .digest('hex'),
  d: ({ home }) => home,
  h: host,
  i: () => String(process.getuid?.() ?? -1),
  j: ({ jump }) => jump,
  k: ({ hostKeyAlias, alias }) => hostKeyAlias?.toLowerCase() ?? alias,
  L: () => hostname().replace(/\..*/, ''),
  l: () => hostname(),
  n: ({ alias }) => alias,
  p: ({ port }) => String(port),
  r: ({ user }) => user,
  u: localUserName,
};

function host(tokens: Tokens): string {
  return tokens.host.toLowerCase();
}

/** Replaces the tokens of a ProxyCommand or ProxyJump. @throws FleetError `SSH_CONFIG_INVALID` for others, which ssh refuses too */
export function expandProxy(keyword: 'ProxyCommand' | 'ProxyJump', text: string, tokens: Tokens): string {
  return expand(keyword, text, '%hnpr', tokens);
}

/** Expands a HostName, in which `%h` is the alias. */
export function expandHostName(text: string, alias: string): string {
  return expand('HostName', text, '%h', { host: alias } as Tokens);
}

/** Replaces the tokens, variables and `~` in the path of a file or socket. @throws FleetError `SSH_CONFIG_INVALID` */
export function expandPath(keyword: string, path: string, tokens: Tokens): string {
  const withoutTokens = expand(keyword, path, Object.keys(VALUES).join(''), tokens);
  const expanded = withoutTokens.replace(/\$\{([^}]*)\}/g, (_all, name: string) => {
    const value = tokens.env[name];
    if (value !== undefined) return value;
    throw usageError(sshConfigVariableUnset({ keyword, path, variable: name }));
  });
  return localPath(expanded, tokens);
}

function expand(keyword: string, text: string, allowed: string, tokens: Tokens): string {
  return text.replace(/%(.?)/g, (_all, token: string) => {
    const value = token !== '' && allowed.includes(token) ? VALUES[token]?.(tokens) : undefined;
    if (value !== undefined) return value;
    throw usageError(sshTokenUnsupported({ keyword, value: text, token, allowed: [...allowed] }));
  });
}

/** The socket of an IdentityAgent; by default the agent in the environment. */
export function agentSocket(identityAgent: string | undefined, tokens: Tokens): string | undefined {
  const { env } = tokens;
  if (identityAgent === 'none') return undefined;
  if (identityAgent === undefined || identityAgent === 'SSH_AUTH_SOCK') return defaultAgent(tokens);
  const variable = /^\$([A-Za-z0-9_]+)$/.exec(identityAgent)?.[1];
  if (variable !== undefined) return env[variable] || undefined;
  return expandPath('IdentityAgent', identityAgent, tokens);
}
