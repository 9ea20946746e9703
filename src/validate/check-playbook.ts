import { dirname, resolve } from 'node:path';
import type { LoadedFleet } from '../ansible/inventory/loaded-fleet.ts';
import { isVaultText } from '../ansible/inventory/vault.ts';
import { isBundledFolder } from '../ansible/playbook/bundled.ts';
import { compilePlaybook } from '../ansible/playbook/compile.ts';
import { STAND_IN_HOST } from '../ansible/playbook/play-hosts.ts';
import type { ErrorCode } from '../core/declare-error.ts';
import { asFleetErrors, FleetError, FleetErrors, type Problem } from '../core/errors.ts';
import { Secret } from '../core/secrets/secret.ts';
import { projectSteps } from '../k3s/all-steps/project-steps.ts';
import { allSteps, stepNamed } from '../k3s/all-steps/step-library.ts';
import { learnSecrets } from '../k3s/load/learn-secrets.ts';
import { decrypterOf, readInventory } from '../k3s/load/read-inventory.ts';
import type { Decrypt, InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import { magicVariables, type PlaybookOptions } from '../k3s/operation/playbook-run.ts';
import { encryptedContentNotChecked } from './error-codes.ts';

/** The result of a syntax check. The playbook is valid if it has no errors. */
export interface PlaybookReport {
  readonly playbook: string;
  readonly valid: boolean;
  readonly errors: readonly Problem[];
  readonly warnings: readonly Problem[];
}

export interface CheckOptions extends Pick<PlaybookOptions, 'tags' | 'skipTags'> {
  /** Without `sources`, the plays are checked for a host that is in no group. */
  readonly inventory: InventoryOptions;
  /** Whether the user named the inventory. The errors of a default inventory are only warnings. */
  readonly isInventoryNamed: boolean;
}

/** Errors for encrypted files, without which the rest can still be checked. */
const ENCRYPTED: ReadonlySet<ErrorCode> = new Set([
  'VAULT_PASSWORD_MISSING',
  'VAULT_PASSWORD_SOURCE',
  'SOPS_FAILED',
]);

/** Finds all errors for which a run would refuse the playbook. Never connects, and asks for no variables. */
export async function checkPlaybook(playbook: string, options: CheckOptions): Promise<PlaybookReport> {
  const errors: Problem[] = [];
  const warnings: Problem[] = [];
  const collecting = <Value>(into: Problem[], work: Promise<Value>): Promise<Value | undefined> =>
    work.catch((thrown: unknown) => {
      if (!(thrown instanceof FleetError || thrown instanceof FleetErrors)) throw thrown;
      into.push(...asFleetErrors(thrown).map((error) => error.toFault()));
      return undefined;
    });
  const read = (sources: readonly string[], into: Problem[]): Promise<LoadedFleet | undefined> =>
    collecting(into, readInventory({ ...options.inventory, sources }, { playbook, tolerates: ENCRYPTED }));

  const { sources } = options.inventory;
  const given =
    sources.length === 0 ? undefined : await read(sources, options.isInventoryNamed ? errors : warnings);
  const fleet = given ?? (await read([`${STAND_IN_HOST},`], errors));
  const steps = await collecting(errors, projectSteps(dirname(resolve(playbook))));
  if (fleet !== undefined) {
    warnings.push(...fleet.warnings.map((warning) => warning.toFault()));
    const compiling = compilePlaybook(playbook, {
      isSyntaxCheck: true,
      fleet,
      steps: steps ?? { allSteps, stepNamed },
      searchPaths: options.inventory.playDefaults?.searchPaths,
      fleetBeside: async (folder) => {
        const other = isBundledFolder(folder) ? undefined : await collecting(errors, fleet.beside(folder));
        if (other !== undefined) learnSecrets(other, options.inventory.redactor);
        return other ?? fleet;
      },
      extraVars: Object.fromEntries(fleet.vars.names().map((name) => [name, fleet.vars.typed(name)])),
      tags: options.tags,
      skipTags: options.skipTags,
      commandLine: magicVariables(options.inventory, {}),
      // The stand-in is no host of a play: its name would be taken for the names of files.
      limit: given === undefined ? new Set(['localhost', '127.0.0.1']) : undefined,
      decrypt: decrypterFor(fleet, options.inventory, warnings),
      onWarning: (warning) => {
        if (given !== undefined || warning.code !== 'HOSTS_UNKNOWN') warnings.push(warning);
      },
    });
    await collecting(errors, compiling);
  }
  // One include may select a file that another one only matches.
  const keyOf = ({ message, where }: Problem): string => JSON.stringify([message, where]);
  const reported = new Set(errors.map(keyOf));
  return {
    playbook,
    valid: errors.length === 0,
    errors,
    warnings: warnings.filter((warning) => !reported.has(keyOf(warning))),
  };
}

/** Without a vault password or a key of sops, encrypted values and files count as empty, with one warning for each file. */
function decrypterFor({ vault }: LoadedFleet, { redactor }: InventoryOptions, warnings: Problem[]): Decrypt {
  const decrypt = decrypterOf(vault, redactor);
  const files = new Set<string | undefined>();
  const skipped = (warning: Problem): Secret => {
    if (!files.has(warning.where?.file)) warnings.push(warning);
    files.add(warning.where?.file);
    return new Secret('');
  };
  return (ciphertext, where) => {
    if (vault.passwords.length === 0 && isVaultText(ciphertext.trimStart()))
      return skipped({ ...encryptedContentNotChecked(), where, blame: 'usage' });
    try {
      return decrypt(ciphertext, where);
    } catch (error) {
      if (error instanceof FleetError && error.code === 'SOPS_FAILED') return skipped(error.toFault());
      throw error;
    }
  };
}
