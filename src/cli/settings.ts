import { existsSync } from 'node:fs';
import { secondsIn } from '../core/duration.ts';
import { flagTimeMalformed } from '../core/error-codes.ts';
import { usageError } from '../core/errors.ts';
import { type Environment, expandPath } from '../core/local-system.ts';
import { checkTimeoutFactor } from '../core/timeout-factor.ts';
import { commaParts } from '../core/words.ts';
import type { ColorChoice } from '../ui/color.ts';
import type { SharedFlagKey, SharedFlagName } from './catalogue/entries.ts';
import { flagValueMalformed } from './error-codes.ts';
import { type FlagValues, OwnFlags } from './flag-values.ts';

/** The shared flags, checked and typed. */
export type Settings = Readonly<ReturnType<typeof settingsFrom>>;

/** @throws FleetError (usage) for an invalid flag value. The parser has already checked choices. */
export function settingsFrom(options: FlagValues<SharedFlagKey>, env: Environment) {
  checkTimeoutFactor(env.FLEET_TIMEOUT_FACTOR);
  const flags = new OwnFlags<SharedFlagKey>(options);
  // A shell expands nothing in quotes or in a CI variable, and no `~` after `=` or `@`.
  const path = (written: string): string => (existsSync(written) ? written : expandPath(written, env));
  const afterAt = (text: string): string => text.replace(/(?<=^@).+/s, path);
  const optional = (key: SharedFlagKey, expand: (text: string) => string): string | undefined => {
    const text = flags.text(key);
    return text && expand(text);
  };
  const inventory = flags.list('inventory');
  const vaultPasswordFiles = flags.list('vaultPasswordFile');
  const forks = countOf('forks', flags.text('forks'));
  const timeout = secondsOf('timeout', flags.text('timeout'));
  const queueTimeout = secondsOf('queue-timeout', flags.text('queueTimeout'));
  return {
    /** As named on the command line or by FLEET_INVENTORY; empty means the default. */
    inventory: (inventory.length > 0 ? inventory : present(env.FLEET_INVENTORY)).map(path),
    extraVars: flags.list('extraVars').map(afterAt),
    limit: optional('limit', afterAt),
    cluster: flags.text('cluster'),
    all: flags.has('all'),
    waves: flags.text('waves'),
    fromStart: flags.has('fromStart'),
    /** A URL, which may have a password. */
    queue: (flags.text('queue') ?? env.FLEET_QUEUE) || undefined,
    queueTimeoutMs: queueTimeout === undefined ? undefined : queueTimeout * 1000,
    /** Selects only clusters that use a file changed since this git commit. */
    since: flags.text('since'),
    /** The inventory may neither run programs nor read files outside its project. */
    noPrograms: flags.has('noPrograms'),
    vaultIds: flags.list('vaultId').map((id) => id.replace(/[^@]+$/, path)),
    vaultPasswordFiles: (vaultPasswordFiles.length > 0
      ? vaultPasswordFiles
      : present(env.ANSIBLE_VAULT_PASSWORD_FILE)
    ).map(path),
    askVaultPass: flags.has('askVaultPass'),
    playbookDir: optional('playbookDir', path),
    user: flags.text('user'),
    privateKey: optional('privateKey', path),
    connection: flags.text('connection'),
    askPass: flags.has('askPass'),
    askBecomePass: flags.has('askBecomePass'),
    hostKeyChecking: flags.text('hostKeyChecking') as 'strict' | 'accept-new' | 'off' | undefined,
    forks,
    timeoutMs: timeout === undefined ? undefined : timeout * 1000,
    tags: flags.list('tags').flatMap(commaParts),
    skipTags: flags.list('skipTags').flatMap(commaParts),
    check: flags.has('check'),
    diff: flags.has('diff'),
    yes: flags.has('yes'),
    output: (flags.text('output') ?? 'text') as 'text' | 'json' | 'markdown' | 'line',
    color: (flags.text('color') ?? 'auto') as ColorChoice,
    verbose: flags.has('verbose'),
    quiet: flags.has('quiet'),
    debug: flags.has('debug') || (env.FLEET_DEBUG !== undefined && !['', '0'].includes(env.FLEET_DEBUG)),
  };
}

function present(value: string | undefined): readonly string[] {
  return value === undefined || value === '' ? [] : [value];
}

function secondsOf(name: SharedFlagName, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const seconds = Number.isFinite(Number(text)) ? Number(text) : (secondsIn(text) ?? 0);
  if (seconds > 0) return seconds;
  throw usageError(flagTimeMalformed({ name, value: text }));
}

export function countOf(name: 'forks' | 'at-once' | 'keep', text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^[1-9][0-9]{0,5}$/.test(text)) return Number(text);
  throw usageError(flagValueMalformed({ name, value: text }));
}
