import { existsSync } from 'node:fs';
import { type FleetError, FleetErrors, usageError } from '../../core/errors.ts';

export { viewOf } from '../../engine/step.ts';

import { Confinement, unreadCodes } from '../../ansible/inventory/confinement.ts';
import { thisMachine } from '../../ansible/inventory/control-machine.ts';
import { selectHosts } from '../../ansible/inventory/host-selection.ts';
import { realFiles } from '../../ansible/inventory/inventory-files.ts';
import { withLimitFiles } from '../../ansible/inventory/limit-file.ts';
import { type LoadOptions, loadFleet } from '../../ansible/inventory/load-fleet.ts';
import type { LoadedFleet } from '../../ansible/inventory/loaded-fleet.ts';
import type { AskPassword } from '../../ansible/inventory/vault-passwords.ts';
import { isBundledFolder } from '../../ansible/playbook/bundled.ts';
import { unheededAnsibleConfig } from '../../cli/ansible-config.ts';
import type { Invocation } from '../../cli/command.ts';
import type { Console } from '../../cli/console.ts';
import { canAsk } from '../../cli/prompt.ts';
import { type Decrypt, vaultOpener } from '../../cli/vault-text.ts';
import type { Fleet, Host, Variables } from '../../engine/fleet.ts';
import { asMeant } from '../inventory/as-meant.ts';
import { type Cluster, clusterOf, clustersOf } from '../inventory/cluster.ts';
import { impliedByTechnoTim } from '../inventory/techno-tim/implied.ts';
import { validateFleet } from '../inventory/validate.ts';
import { learnSecrets } from './learn-secrets.ts';
import { playbookFolder, withVarsNearby } from './vars-nearby.ts';

/** An inventory that was read, checked and limited by the flags of the command. */
export interface OpenedFleet {
  readonly fleet: Fleet;
  /** Variables that belong to no host. */
  readonly scope: Variables;
  readonly extraVars: Readonly<Record<string, unknown>>;
  readonly decrypt: Decrypt;
  /** The hosts of a pattern (all without one), within `--limit`. @throws FleetError where there are none */
  hostsOf(pattern: string | undefined): readonly Host[];
  /** The same inventory for a playbook in another folder, with the variables there. @throws FleetErrors */
  beside(folder: string): Promise<Fleet>;
  /** The folder of the user's playbook, if fleet found it and read variables there. */
  readonly playbookFolder: string | undefined;
  /** The cluster that is meant. @throws FleetError where that is not clear */
  cluster(): Cluster;
}

export const defaultInventory = 'inventory.yml';

/** Asks for vault passwords on a terminal; elsewhere there is no function to ask with. */
function askForVault(console: Console): AskPassword | undefined {
  if (!canAsk()) return undefined;
  return async (id) => (await console.secretOnce(`Vault password (${id})`)).reveal();
}

/**
 * The inventories that the flags name, or else the one in the current folder. Warns of an ansible.cfg that means others.
 * @throws FleetError INVENTORY_MISSING
 */
export function inventorySources({
  settings: { inventory },
  console,
}: Pick<Invocation, 'settings' | 'console'>): readonly string[] {
  const isThere = inventory.length > 0 || existsSync(defaultInventory);
  const unheeded = unheededAnsibleConfig(process.env, process.cwd(), { inventory: isThere });
  if (unheeded !== undefined) console.warn(unheeded);
  if (inventory.length > 0) return inventory;
  if (isThere) return [defaultInventory];
  throw usageError({
    code: 'INVENTORY_MISSING',
    message: `there is no ${defaultInventory} here, and no other inventory was named`,
    fix: 'Name one with -i or FLEET_INVENTORY, or write one with: fleet init',
  });
}

/** What an inventory that nobody has reviewed yet may read. @param named the inventories and folders of the command line */
export function confined(
  named: readonly string[],
): Required<Pick<LoadOptions, 'files' | 'control' | 'tolerates'>> {
  const cwd = process.cwd();
  const confinement = new Confinement(named, cwd);
  return {
    files: confinement.files(realFiles),
    control: confinement.machine(thisMachine(process.env, cwd)),
    tolerates: unreadCodes,
  };
}

/**
 * Reads the inventory that the flags name, without checking it.
 * @param onUnreadable gets the warnings if the inventory cannot be read; otherwise they are in its `warnings`
 */
export async function loadInventory(
  { settings, console }: Pick<Invocation, 'settings' | 'console'>,
  playbook?: string,
  onUnreadable = (warnings: readonly FleetError[]): void => {
    for (const warning of warnings) console.warn(warning.toFault());
  },
): Promise<LoadedFleet> {
  const ask = askForVault(console);
  const sources = inventorySources({ settings, console });
  const folder = playbookFolder(settings, playbook);
  const loaded = await loadFleet({
    ...(settings.noPrograms ? confined([...sources, ...(folder === undefined ? [] : [folder])]) : {}),
    sources,
    asMeant,
    implied: impliedByTechnoTim,
    extraVars: settings.extraVars,
    vaultIds: settings.vaultIds,
    vaultPasswordFiles: settings.vaultPasswordFiles,
    askVaultPassword: settings.askVaultPass,
    onUnreadable,
    ...(folder === undefined ? {} : { playbookFolder: folder }),
    ask,
  });
  const fleet = folder === undefined ? await withVarsNearby(loaded) : loaded;
  learnSecrets(fleet, console.redactor);
  return fleet;
}

/**
 * Reads and checks the inventory before any connection, and prints its warnings.
 * @throws FleetErrors with all that is wrong
 */
export async function openFleet(
  invocation: Invocation,
  {
    playbook,
    needsCluster,
    tolerates = [],
  }: {
    readonly playbook?: string;
    readonly needsCluster: boolean;
    /** Codes of errors that count as warnings: a cluster that must not be built like this may still be taken down. */
    readonly tolerates?: readonly string[];
  },
): Promise<OpenedFleet> {
  const { settings, console } = invocation;
  const loaded = await loadInventory(invocation, playbook);
  const decrypt = await vaultOpener(settings, console.redactor, askForVault(console));
  const { cluster } = invocation.settings;
  const limit =
    invocation.settings.limit === undefined ? undefined : await withLimitFiles(invocation.settings.limit);
  const wanted = { needsCluster, cluster, asksHosts: true };
  const { errors, warnings, unasked } = validateFleet(loaded, wanted);
  const tolerated = errors.filter(({ code }) => tolerates.includes(code));
  for (const warning of [...warnings, ...tolerated]) invocation.console.warn(warning.toFault());
  FleetErrors.throwIfAny(errors.filter((error) => !tolerated.includes(error)));
  let fleet = loaded;
  if (unasked.length > 0 && (needsCluster || playbook !== undefined)) {
    const { askForFacts } = await import('../../cli/ask-for-facts.ts');
    const clusters = cluster === undefined ? clustersOf(loaded) : [clusterOf(loaded, cluster)];
    const { knowing, silent } = await askForFacts(
      loaded,
      clusters.flatMap(({ nodes }) => nodes),
      invocation,
    );
    const now = validateFleet(knowing, wanted);
    const wrong = [...now.errors, ...now.unasked].filter(({ code }) => !tolerates.includes(code));
    if (wrong.length > 0) FleetErrors.throwIfAny(silent.length > 0 ? silent : wrong);
    fleet = knowing;
  }
  return {
    fleet,
    scope: fleet.vars,
    // They outrank all other variables anyway; their names tell `vars_prompt` which questions are answered.
    extraVars: Object.fromEntries(fleet.vars.names().map((name) => [name, fleet.vars.typed(name)])),
    decrypt,
    hostsOf: (pattern) => {
      const chosen = pattern === undefined ? [...fleet.hosts.values()] : fleet.select(pattern);
      const allowed = new Set(limit === undefined ? chosen : selectHosts(fleet, limit));
      const limited = chosen.filter((host) => allowed.has(host));
      if (limited.length > 0) return limited;
      throw usageError({
        code: 'NO_HOSTS',
        message: `no host is in ${[pattern, limit?.join(',')].filter((one) => one !== undefined).join(' and in ') || 'the inventory'}`,
        fix: 'See `fleet inventory --graph`.',
      });
    },
    beside: async (folder) => {
      if (isBundledFolder(folder)) return fleet;
      const other = await fleet.beside(folder);
      learnSecrets(other, console.redactor);
      return other;
    },
    playbookFolder: playbook === undefined && fleet.hasVarsBesidePlaybook ? fleet.playbookFolder : undefined,
    cluster: () => clusterOf(fleet, cluster),
  };
}
