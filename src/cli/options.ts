import { existsSync } from 'node:fs';
import { searchPathsOf } from '../ansible/config/search-paths.ts';
import { usageError } from '../core/errors.ts';
import type { ConnectionDefaults } from '../engine/hosts/access.ts';
import type { OperationContext } from '../k3s/operation/context.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import type { UpOptions } from '../k3s/up/up.ts';
import { ansibleConfigOf, ignoredAnsibleConfig } from './ansible-config.ts';
import type { Invocation } from './command.ts';
import { canAsk } from './prompt.ts';

export const defaultInventory = 'inventory.yml';

export function inventoryOptions(
  invocation: Invocation,
  sources = inventorySources(invocation),
): InventoryOptions {
  const { settings, console } = invocation;
  const config = ansibleConfigOf(invocation);
  const promptVaultPassword = async (id: string): Promise<string> =>
    (await console.secretOnce(`Vault password (${id})`)).reveal();
  return {
    sources,
    cluster: settings.cluster,
    limit: settings.limit,
    extraVars: settings.extraVars,
    playbookDir: settings.playbookDir,
    vaultIds: settings.vaultIds,
    vaultPasswordFiles: settings.vaultPasswordFiles,
    askVaultPassword: settings.askVaultPass,
    promptVaultPassword: canAsk() ? promptVaultPassword : undefined,
    noPrograms: settings.noPrograms,
    connection: {
      user: settings.user,
      privateKey: settings.privateKey,
      type: settings.connection,
      hostKeyChecking: settings.hostKeyChecking,
      timeoutMs: settings.timeoutMs,
      passwords: () => typedPasswords(invocation),
      promptPassphrase: canAsk() ? console.askPassphrase : undefined,
    },
    playDefaults: { configFile: config.file, searchPaths: searchPathsOf(config) },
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
    tolerateDown: flags.has('tolerateDown'),
    forceBootstrap: flags.has('forceBootstrap'),
    now: flags.has('now'),
    prune: flags.has('prune'),
    allowRemovedApis: flags.has('allowRemovedApis'),
  };
}

/** The inventories that the flags name, or else the default. Warns of an ansible.cfg that names others. @throws FleetError INVENTORY_MISSING */
function inventorySources({ settings: { inventory }, console }: Invocation): readonly string[] {
  const exists = inventory.length > 0 || existsSync(defaultInventory);
  const ignored = ignoredAnsibleConfig(process.env, process.cwd(), { inventory: exists });
  if (ignored !== undefined) console.warn(ignored);
  if (exists) return inventory.length > 0 ? inventory : [defaultInventory];
  throw usageError({
    code: 'INVENTORY_MISSING',
    message: `${defaultInventory} was not found in the current directory, and no other inventory was given`,
    fix: 'Name one with -i or FLEET_INVENTORY, or write one with: fleet init',
  });
}

/** The passwords of `-k` and `-K`, which are asked for once per command. */
async function typedPasswords({
  settings,
  console,
}: Invocation): Promise<Pick<ConnectionDefaults, 'ansible_password' | 'ansible_become_password'>> {
  const password = settings.askPass ? await console.secretOnce('Password to log in with') : undefined;
  const becomePassword = settings.askBecomePass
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
}: Pick<Invocation, 'settings' | 'console'>): OperationContext {
  return {
    emit: (event) => {
      if (event.kind === 'note') console.note(event.message);
      // Retries are shown only with --verbose: a connection that finally fails is reported as an error.
      else if (event.kind === 'notice' && (event.warning.code !== 'CONNECT_RETRIED' || settings.verbose))
        console.warn(event.warning);
    },
    signal: new AbortController().signal,
  };
}
