import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import { usageError } from '../core/errors.ts';
import { jsonText } from '../core/whole-number.ts';
import { type OwnMachine, ownName, ownPath, usualAgent } from './own-machine.ts';

/** What the %-tokens of an ssh config stand for. */
export interface Tokens extends OwnMachine {
  /** The name or address to connect to. */
  readonly host: string;
  /** The name that was asked for. */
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
  u: ownName,
};

function host(tokens: Tokens): string {
  return tokens.host.toLowerCase();
}

/** Replaces the tokens of a ProxyCommand or ProxyJump. @throws FleetError `SSH_CONFIG_INVALID` for others, which ssh refuses too */
export function expandProxy(keyword: 'ProxyCommand' | 'ProxyJump', text: string, tokens: Tokens): string {
  return expand(keyword, text, '%hnpr', tokens);
}

/** The host in a HostName, which may contain the name that was asked for. */
export function expandHostName(text: string, alias: string): string {
  return expand('HostName', text, '%h', { host: alias } as Tokens);
}

/** Replaces the tokens, variables and `~` in the path of a file or socket. @throws FleetError `SSH_CONFIG_INVALID` */
export function expandPath(keyword: string, path: string, tokens: Tokens): string {
  const withoutTokens = expand(keyword, path, Object.keys(VALUES).join(''), tokens);
  const expanded = withoutTokens.replace(/\$\{([^}]*)\}/g, (_all, name: string) => {
    const value = tokens.env[name];
    if (value !== undefined) return value;
    throw usageError({
      code: 'SSH_CONFIG_INVALID',
      message: `${keyword} ${jsonText(path)} needs the environment variable ${name}, which is not set`,
      fix: `Set ${name}, or write the path without it.`,
    });
  });
  return ownPath(expanded, tokens);
}

function expand(keyword: string, text: string, allowed: string, tokens: Tokens): string {
  return text.replace(/%(.?)/g, (_all, token: string) => {
    const value = token !== '' && allowed.includes(token) ? VALUES[token]?.(tokens) : undefined;
    if (value !== undefined) return value;
    throw usageError({
      code: 'SSH_CONFIG_INVALID',
      message: `${keyword} ${jsonText(text)} has the token %${token}, which ssh does not know there`,
      fix: `Write one of ${[...allowed].map((one) => `%${one}`).join(' ')}; %% stands for a percent sign.`,
    });
  });
}

/** The socket that an IdentityAgent names; without one, that of the environment. */
export function agentSocket(desired: string | undefined, tokens: Tokens): string | undefined {
  const { env } = tokens;
  if (desired === 'none') return undefined;
  if (desired === undefined || desired === 'SSH_AUTH_SOCK') return usualAgent(tokens);
  const variable = /^\$([A-Za-z0-9_]+)$/.exec(desired)?.[1];
  if (variable !== undefined) return env[variable] || undefined;
  return expandPath('IdentityAgent', desired, tokens);
}
