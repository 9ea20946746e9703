import { FleetError } from '../core/errors.ts';
import { visible } from '../core/terminal-text.ts';
import type { ConnectionDefaults } from '../engine/hosts/access.ts';
import type { OperationContext } from '../k3s/operation/context.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import type { UpOptions } from '../k3s/up/up.ts';
import { configurationOf } from './ansible-config.ts';
import type { Invocation } from './command.ts';
import { defaultInventory } from './default-inventory.ts';
import { loginsOf } from './logins.ts';
import { canAsk } from './prompt.ts';

export function inventoryOptions(
  invocation: Invocation,
  sources = existingSources(invocation),
): InventoryOptions {
  const { settings, console } = invocation;
  const { config, login, vaultPasswordFile, searchPaths, become, becomeUser, forceHandlers, anyErrorsFatal } =
    configurationOf(invocation);
  const hasVaultFlag = settings.askVaultPass || settings.vaultPasswordFiles.length > 0;
  const promptVaultPassword = async (id: string): Promise<string> =>
    (await console.secretOnce(`Vault password (${id})`)).reveal();
  return {
    sources,
    cluster: settings.cluster,
    limit: settings.limit,
    extraVars: settings.extraVars,
    playbookDir: settings.playbookDir,
    vaultIds: settings.vaultIds,
    vaultPasswordFiles:
      hasVaultFlag || vaultPasswordFile === undefined ? settings.vaultPasswordFiles : [vaultPasswordFile],
    askVaultPassword: settings.askVaultPass,
    promptVaultPassword: canAsk() ? promptVaultPassword : undefined,
    noPrograms: settings.noPrograms,
    connection: {
      user: settings.user,
      privateKey: settings.privateKey,
      type: settings.connection,
      configured: login,
      hostKeyChecking: settings.hostKeyChecking,
      timeoutMs: settings.timeoutMs,
      passwords: () => typedPasswords(invocation),
      promptPassphrase: canAsk() ? console.askPassphrase : undefined,
    },
    playDefaults: { configFile: config.file, searchPaths, become, becomeUser, forceHandlers, anyErrorsFatal },
    redactor: console.redactor,
  };
}

/** Flags that a command does not have are unset. */
export function runOptions({ settings, flags }: Invocation): UpOptions {
  const becomeUser = flags.text('becomeUser');
  const clusterName = flags.text('confirm');
  return {
    dryRun: settings.check,
    approved: settings.yes || clusterName !== undefined,
    clusterName,
    tags: settings.tags,
    skipTags: settings.skipTags,
    forks: settings.forks,
    diff: settings.diff,
    verbose: settings.verbose,
    startAt: flags.text('startAt'),
    become:
      becomeUser !== undefined
        ? { enabled: true, user: becomeUser }
        : flags.has('become')
          ? { enabled: true }
          : undefined,
    forceHandlers: flags.has('forceHandlers'),
    tolerateDown: flags.has('tolerateDown'),
    forceBootstrap: flags.has('forceBootstrap'),
    now: flags.has('now'),
    acceptUnavailable: flags.has('acceptUnavailable'),
    allowOlderCommit: flags.has('allowOlderCommit'),
    refuseOlderCommit: flags.has('refuseOlderCommit'),
    prune: flags.has('prune'),
    allowRemovedApis: flags.has('allowRemovedApis'),
  };
}

/** The inventories that the flags name, or else the default, which may not exist. */
export function inventorySources(invocation: Invocation): readonly string[] {
  const { inventory } = invocation.settings;
  return inventory.length > 0 ? inventory : defaultInventory(configurationOf(invocation).config).sources;
}

/** Like `inventorySources`, and reports where a default comes from. @throws FleetError INVENTORY_MISSING */
function existingSources(invocation: Invocation): readonly string[] {
  const { settings, console } = invocation;
  if (settings.inventory.length > 0) return settings.inventory;
  const { sources, note, warning, missing } = defaultInventory(configurationOf(invocation).config);
  if (missing !== undefined) throw new FleetError(missing);
  if (warning !== undefined) console.warn(warning);
  if (note !== undefined) console.note(visible(note));
  return sources;
}

/** The passwords of `-k` and `-K`, which are asked for once per command. ansible.cfg prompts only on a terminal. */
async function typedPasswords(
  invocation: Invocation,
): Promise<Pick<ConnectionDefaults, 'ansible_password' | 'ansible_become_password'>> {
  const { settings, console } = invocation;
  const { asksPassword, asksBecomePassword } = configurationOf(invocation);
  const password =
    settings.askPass || (asksPassword && canAsk())
      ? await console.secretOnce('Password to log in with')
      : undefined;
  const becomePassword =
    settings.askBecomePass || (asksBecomePassword && canAsk())
      ? await console.secretOnce(
          password === undefined ? 'Password to become root with' : 'Password to become root with [the same]',
        )
      : undefined;
  return {
    ansible_password: password,
    ansible_become_password: becomePassword?.reveal() === '' ? password : becomePassword,
  };
}

/** The context for operations without a progress display: only their notices are printed. */
export function noticeContext({
  settings,
  console,
  logins,
}: Pick<Invocation, 'settings' | 'console' | 'logins'>): OperationContext {
  return {
    logins: loginsOf({ logins }),
    emit: (event) => {
      if (event.kind === 'note') console.note(event.message);
      // Retries are shown only with --verbose: a connection that finally fails is reported as an error.
      else if (event.kind === 'notice' && (event.warning.code !== 'CONNECT_RETRIED' || settings.verbose))
        console.warn(event.warning);
    },
    signal: new AbortController().signal,
  };
}
