import { Confinement, unreadCodes } from '../../ansible/inventory/confinement.ts';
import { localControlMachine } from '../../ansible/inventory/control-machine.ts';
import { Findings } from '../../ansible/inventory/findings.ts';
import { realFiles } from '../../ansible/inventory/inventory-files.ts';
import { type LoadOptions, loadFleet } from '../../ansible/inventory/load-fleet.ts';
import type { LoadedFleet } from '../../ansible/inventory/loaded-fleet.ts';
import { Vault } from '../../ansible/inventory/vault.ts';
import { type AskPassword, vaultPasswords } from '../../ansible/inventory/vault-passwords.ts';
import { FleetErrors } from '../../core/errors.ts';
import type { Redactor } from '../../core/secrets/secret.ts';
import { normalizeValue } from '../inventory/normalize-value.ts';
import { impliedByTechnoTim } from '../inventory/techno-tim/implied.ts';
import { defaultInTemplates } from '../inventory/variables.ts';
import type { Decrypt, InventoryOptions } from '../operation/loaded-cluster.ts';
import { learnSecrets } from './learn-secrets.ts';
import { playbookFolder, withVarsNearby } from './vars-nearby.ts';

/**
 * Reads an inventory without validating it.
 * @param onUnreadable receives the warnings if the inventory cannot be read; otherwise they are in its `warnings`
 */
export async function readInventory(
  options: InventoryOptions,
  {
    playbook,
    onUnreadable,
    tolerates,
  }: { readonly playbook?: string } & Pick<LoadOptions, 'onUnreadable' | 'tolerates'> = {},
): Promise<LoadedFleet> {
  const { sources } = options;
  const folder = playbookFolder(options, playbook);
  const loaded = await loadFleet({
    files: options.files,
    tolerates,
    ...(options.noPrograms ? confined([...sources, ...(folder === undefined ? [] : [folder])]) : {}),
    sources,
    normalizeValue,
    implied: impliedByTechnoTim,
    defaultOf: defaultInTemplates,
    extraVars: options.extraVars,
    objects: options.objects,
    vaultIds: options.vaultIds,
    vaultPasswordFiles: options.vaultPasswordFiles,
    askVaultPassword: options.askVaultPassword,
    onUnreadable,
    playbookFolder: folder,
    ask: vaultPrompt(options),
  });
  const fleet = folder === undefined ? await withVarsNearby(loaded) : loaded;
  learnSecrets(fleet, options.redactor);
  return fleet;
}

/** Restricts an unreviewed inventory to the projects of these paths. */
export function confined(
  paths: readonly string[],
): Required<Pick<LoadOptions, 'files' | 'control' | 'tolerates'>> {
  const cwd = process.cwd();
  const confinement = new Confinement(paths, cwd);
  return {
    files: confinement.files(realFiles),
    control: confinement.machine(localControlMachine(process.env, cwd)),
    tolerates: unreadCodes,
  };
}

/** @throws FleetErrors for missing password files */
export async function vaultDecrypter(options: InventoryOptions): Promise<Decrypt> {
  const findings = new Findings();
  const passwords = await vaultPasswords({
    ids: options.vaultIds ?? [],
    files: options.vaultPasswordFiles ?? [],
    askAlways: options.askVaultPassword === true,
    ask: vaultPrompt(options),
    env: process.env,
    inputs: options.files ?? realFiles,
    findings,
  });
  FleetErrors.throwIfAny(findings.errors);
  return decrypterOf(new Vault(passwords), options.redactor);
}

/** Registers each decrypted text as a secret. */
export function decrypterOf(vault: Vault, redactor: Redactor): Decrypt {
  return (ciphertext, where) => {
    const secret = vault.decrypt(ciphertext, where);
    redactor.add(secret);
    return secret;
  };
}

function vaultPrompt({ promptVaultPassword, redactor }: InventoryOptions): AskPassword | undefined {
  if (promptVaultPassword === undefined) return undefined;
  return async (id) => {
    const password = await promptVaultPassword(id);
    redactor.add(password);
    return password;
  };
}
