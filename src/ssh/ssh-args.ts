import { usageError } from '../core/errors.ts';
import { truthOf } from '../core/truth.ts';
import { splitWords } from '../core/words.ts';
import { invalidPort } from './error-codes.ts';

/** Settings of ssh's command line or config for one host. Those that are not set are absent. */
export interface SshSettings {
  readonly hostName?: string;
  readonly port?: number;
  readonly user?: string;
  readonly identityFiles?: readonly string[];
  readonly certificateFiles?: readonly string[];
  readonly identitiesOnly?: boolean;
  readonly identityAgent?: string;
  readonly proxyJump?: string;
  readonly proxyCommand?: string;
  readonly strictHostKeyChecking?: HostKeyMode;
  readonly userKnownHostsFiles?: readonly string[];
  readonly globalKnownHostsFiles?: readonly string[];
  readonly hostKeyAlias?: string;
  readonly hashKnownHosts?: boolean;
  readonly connectTimeoutMs?: number;
  readonly keepaliveIntervalMs?: number;
  readonly keepaliveCountMax?: number;
  readonly addressFamily?: 'any' | 'inet' | 'inet6';
  readonly configFile?: string;
  /** For `Match tagged`. */
  readonly tag?: string;
}

/** `yes`: only known hosts. `accept-new`: an unknown host is added, a changed one refused. `no`: anything, with a warning. */
export type HostKeyMode = 'yes' | 'accept-new' | 'no';

export interface ParsedArgs {
  readonly settings: SshSettings;
  /** Options that the ssh2 transport ignores, as written. The openssh transport passes all options on. */
  readonly unknown: readonly string[];
}

/** Flags of ssh(1) without a value that have no effect on fleet. */
const IGNORED_FLAGS = new Set('CNTqtTvxXyYaAnfGgKksV46'.split(''));
/** Flags with a value. */
const VALUED_FLAGS = new Set('BbcDEeFIiJLlmOoPpQRSWw'.split(''));
/** Flags with a value that have no effect on fleet. */
const IGNORED_VALUED = new Set('EeSOQm'.split(''));

/** Options without an effect on fleet's connections: multiplexing, forwarding, logging and output. */
const IGNORED_OPTIONS = new Set(
  `controlmaster controlpath controlpersist compression loglevel sendenv setenv requesttty batchmode forwardagent forwardx11
  forwardx11trusted visualhostkey gssapiauthentication gssapidelegatecredentials gssapikeyexchange gssapitrustdns tcpkeepalive
  numberofpasswordprompts updatehostkeys checkhostip permitlocalcommand localcommand escapechar exitonforwardfailure logverbose
  clearallforwardings tunnel streamlocalbindunlink connectionattempts addkeystoagent verifyhostkeydns ipqos canonicalizehostname
  pubkeyauthentication passwordauthentication kbdinteractiveauthentication challengeresponseauthentication hostbasedauthentication
  nohostauthenticationforlocalhost fingerprinthash ignoreunknown stdinnull forkafterauthentication sessiontype usekeychain
  rekeylimit preferredauthentications`.split(/\s+/),
);

/** Reads the ssh options of `ansible_ssh_common_args` and similar variables. The first mention of an option wins, as in ssh. */
export function parseSshArgs(words: readonly string[]): ParsedArgs {
  const options: [string, string][] = [];
  const unknown: string[] = [];
  for (const { flag, value, text } of flagsIn(words)) {
    if (flag === '4') options.push(['addressfamily', 'inet']);
    else if (flag === '6') options.push(['addressfamily', 'inet6']);
    else if (value === undefined) {
      if (!IGNORED_FLAGS.has(flag)) unknown.push(text);
    } else {
      const option = valuedFlag(flag, value);
      if (option !== undefined) options.push(option);
      else if (!IGNORED_VALUED.has(flag)) unknown.push(text);
    }
  }
  const collected = collect(options);
  return { settings: collected.settings, unknown: [...unknown, ...collected.unknown] };
}

interface Flag {
  /** One letter; empty for a word that is not a flag. */
  readonly flag: string;
  /** Only for flags that take a value. */
  readonly value?: string;
  readonly text: string;
}

/** Flags may be bundled (-4Cq), and a value may follow at once (-p22) or as the next word. */
function* flagsIn(words: readonly string[]): Generator<Flag> {
  for (let at = 0; at < words.length; at += 1) {
    const word = words[at] ?? '';
    if (!word.startsWith('-') || /^--?$/.test(word)) yield { flag: '', text: word };
    else {
      for (let index = 1; index < word.length; index += 1) {
        const flag = word.charAt(index);
        if (VALUED_FLAGS.has(flag)) {
          const attached = word.slice(index + 1);
          if (attached === '') at += 1;
          const value = attached || (words[at] ?? '');
          yield { flag, value, text: `-${flag} ${value}` };
          break;
        }
        yield { flag, text: `-${flag}` };
      }
    }
  }
}

/**
 * Flags that would keep fleet from using the system's ssh: they send it to the background, suppress its messages, or change
 * its mode. On a command line they override options, regardless of order.
 */
const CONFLICTING_FLAGS = new Set('fGMNnqsTtVvyEeOQSW'.split(''));
/** Options of the same kind that older versions of ssh do not know, so that fleet cannot set them to other values. */
const CONFLICTING_OPTIONS = /^(sessiontype|forkafterauthentication|stdinnull|channeltimeout)$/;

/** The inventory's arguments without those that would break the openssh transport. */
export function withoutConflictingArgs(words: readonly string[]): readonly string[] {
  return [...flagsIn(words)].flatMap(({ flag, value, text }) => {
    if (flag === '' || CONFLICTING_FLAGS.has(flag)) return [];
    if (value === undefined) return [text];
    const [option = ''] = valuedFlag(flag, value) ?? [];
    return CONFLICTING_OPTIONS.test(option) ? [] : [`-${flag}`, value];
  });
}

/** Flags that are short for an option. */
const FLAG_OPTIONS: Readonly<Record<string, string>> = {
  J: 'proxyjump',
  i: 'identityfile',
  p: 'port',
  l: 'user',
  F: 'configfile',
  P: 'tag',
};

function valuedFlag(flag: string, value: string): [string, string] | undefined {
  if (flag === 'o') {
    const match = /^\s*([A-Za-z0-9]+)(?:\s*=\s*|\s+)([\s\S]*)$/.exec(value);
    return match === null ? ['', value] : [(match[1] ?? '').toLowerCase(), match[2] ?? ''];
  }
  const option = FLAG_OPTIONS[flag];
  return option === undefined ? undefined : [option, value];
}

/** The settings that each option sets. `before` has the settings of the earlier options. */
const READERS: Readonly<Record<string, (value: string, before: SshSettings) => SshSettings>> = {
  hostname: (hostName) => ({ hostName }),
  port: (value) => ({ port: portNumber(value) }),
  user: (value) => ({ user: unquote(value) }),
  // Unlike all other options, these two accumulate.
  identityfile: (value, { identityFiles = [] }) => ({ identityFiles: [...identityFiles, unquote(value)] }),
  certificatefile: (value, { certificateFiles = [] }) => ({
    certificateFiles: [...certificateFiles, unquote(value)],
  }),
  identitiesonly: (value) => ({ identitiesOnly: truthOf(value) === true }),
  identityagent: (value) => ({ identityAgent: unquote(value) }),
  proxyjump: (proxyJump, { proxyCommand }) => (proxyCommand === undefined ? { proxyJump } : {}),
  proxycommand: (proxyCommand, { proxyJump }) => (proxyJump === undefined ? { proxyCommand } : {}),
  stricthostkeychecking: (value) => ({ strictHostKeyChecking: hostKeyMode(value) }),
  userknownhostsfile: (value) => ({ userKnownHostsFiles: splitWords(value, 'ssh_config') ?? [value] }),
  globalknownhostsfile: (value) => ({ globalKnownHostsFiles: splitWords(value, 'ssh_config') ?? [value] }),
  hostkeyalias: (hostKeyAlias) => ({ hostKeyAlias }),
  hashknownhosts: (value) => ({ hashKnownHosts: truthOf(value) === true }),
  connecttimeout: (value) => (value === 'none' ? {} : { connectTimeoutMs: seconds(value) * 1000 }),
  serveraliveinterval: (value) => ({ keepaliveIntervalMs: seconds(value) * 1000 }),
  serveralivecountmax: (value) => ({ keepaliveCountMax: Number.parseInt(value, 10) }),
  addressfamily: (value) =>
    value === 'inet' || value === 'inet6' || value === 'any' ? { addressFamily: value } : {},
  configfile: (configFile) => ({ configFile }),
  tag: (tag) => ({ tag }),
};

/** Converts `keyword value` pairs of `ssh -G` or `-o` into settings. Keywords are in lower case; the first one wins. */
export function collect(options: readonly (readonly [string, string])[]): ParsedArgs {
  let settings: SshSettings = {};
  const unknown: string[] = [];
  for (const [keyword, value] of options) {
    const read = Object.hasOwn(READERS, keyword) ? READERS[keyword]?.(value, settings) : undefined;
    if (read !== undefined)
      settings = /^(identity|certificate)file$/.test(keyword)
        ? { ...settings, ...read }
        : { ...read, ...settings };
    else if (!IGNORED_OPTIONS.has(keyword))
      unknown.push(keyword === '' ? `-o ${value}` : `-o ${keyword}=${value}`);
  }
  return { settings, unknown };
}

/** Reads a value of StrictHostKeyChecking. `ask` means `yes`, because a run does not ask about host keys. */
export function hostKeyMode(value: string): HostKeyMode {
  switch (value.toLowerCase()) {
    case 'no':
    case 'off':
    case 'false':
      return 'no';
    case 'accept-new':
      return 'accept-new';
    default:
      return 'yes';
  }
}

/** @throws FleetError `SSH_ARGS_INVALID` for an invalid TCP port. */
export function portNumber(value: string | number): number {
  const port = typeof value === 'number' ? value : /^\s*\d+\s*$/.test(value) ? Number(value) : Number.NaN;
  if (Number.isInteger(port) && port >= 1 && port <= 65535) return port;
  throw usageError(invalidPort({ value }));
}

/** OpenSSH time formats: `30`, `30s`, `2m`, `1h30m`. */
function seconds(value: string): number {
  const units: Record<string, number> = { '': 1, s: 1, m: 60, h: 3600, d: 86_400, w: 604_800 };
  let total = 0;
  for (const [, count, unit] of value.toLowerCase().matchAll(/(\d+)([smhdw]?)/g)) {
    total += Number(count) * (units[unit ?? ''] ?? 1);
  }
  return total;
}

function unquote(value: string): string {
  const match = /^"(.*)"$/.exec(value);
  return match?.[1] ?? value;
}

/** Drops unset values, so that they do not override settings of lower precedence. */
export function withoutUndefined(
  settings: { [K in keyof SshSettings]?: SshSettings[K] | undefined },
): SshSettings {
  return Object.fromEntries(
    Object.entries(settings).filter(
      ([, value]) => value !== undefined && !(Array.isArray(value) && value.length === 0),
    ),
  );
}
