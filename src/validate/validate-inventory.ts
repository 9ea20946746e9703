import { Confinement } from '../ansible/inventory/confinement.ts';
import type { LoadedFleet } from '../ansible/inventory/loaded-fleet.ts';
import type { Member } from '../clusters/member.ts';
import { claimsOf, sharedClaims } from '../clusters/shared-addresses.ts';
import { Machines, machineOf } from '../clusters/shared-machines.ts';
import type { ErrorCode } from '../core/declare-error.ts';
import { asFleetErrors, type FleetError, type Problem, usageError } from '../core/errors.ts';
import { ifReadable } from '../core/or-else.ts';
import type { Fleet } from '../engine/fleet.ts';
import { type Cluster, clusterOf, clustersOf } from '../k3s/inventory/cluster.ts';
import { validateFleet } from '../k3s/inventory/validate.ts';
import { decrypterOf, readInventory } from '../k3s/load/read-inventory.ts';
import { playbookFolder } from '../k3s/load/vars-nearby.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import { maskProblem } from '../k3s/operation/quoted-secrets.ts';
import { checkLocalFiles } from './local-files.ts';
import { type Checked, checkedOf } from './not-checked.ts';
import { unsetEnvironmentWarnings } from './unset-environment.ts';

/** The document of `fleet validate --output json`. Secrets are masked. */
export interface ValidationReport {
  readonly valid: boolean;
  readonly errors: readonly Problem[];
  readonly warnings: readonly Problem[];
  /** Parts that `noPrograms` kept from being read, then settings that need facts of the hosts. */
  readonly notChecked: readonly Problem[];
}

export interface Validation {
  readonly report: ValidationReport;
  /** `undefined` if the inventory could not be read. */
  readonly fleet: LoadedFleet | undefined;
  /** How many entries of `notChecked` are due to `noPrograms`. */
  readonly unread: number;
}

/** Errors after which the clusters of the inventory are not checked further. */
const refusingCodes: ReadonlySet<ErrorCode> = new Set(['CLUSTERS_MERGED', 'INVENTORY_TOO_LARGE']);

/**
 * Finds all errors of an inventory and of the local files that it names, without connecting.
 * @param conflicts with the clusters of other inventories, if those were compared
 */
export async function validateInventory(
  options: InventoryOptions,
  conflicts?: Member['conflicts'],
): Promise<Validation> {
  const masked = (all: readonly FleetError[]): readonly Problem[] =>
    all.map((one) => maskProblem(one.toFault(), options.redactor));
  const reportOf = ({ errors, warnings, notChecked }: Checked): ValidationReport => ({
    valid: errors.length === 0,
    errors: masked(errors),
    warnings: masked(warnings),
    notChecked: masked(notChecked),
  });
  let warnings: readonly FleetError[] = [];
  try {
    const fleet = await readInventory(options, {
      onUnreadable: (found) => {
        warnings = found;
      },
    });
    const { cluster } = options;
    const found = validateFleet(fleet, cluster === undefined ? {} : { cluster });
    const isRefused = found.errors.some(({ code }) => refusingCodes.has(code));
    const chosen = isRefused
      ? []
      : (ifReadable(() => (cluster === undefined ? clustersOf(fleet) : [clusterOf(fleet, cluster)])) ?? []);
    const projects = [...fleet.sources, ...[playbookFolder(options, undefined) ?? []].flat()];
    const files = await checkLocalFiles(fleet, chosen, {
      confinement: options.noPrograms ? new Confinement(projects, process.cwd()) : undefined,
      decrypt: decrypterOf(fleet.vault, options.redactor),
    });
    const unset = unsetEnvironmentWarnings(chosen.flatMap(({ nodes }) => nodes));
    const shared = conflicts ?? conflictsIn(chosen, fleet);
    const checked = checkedOf(
      {
        errors: [...found.errors, ...files.errors, ...shared.errors],
        warnings: [
          ...unset,
          ...found.warnings,
          ...files.warnings,
          ...shared.warnings.map((one) => usageError(one)),
        ],
      },
      fleet,
    );
    const report = reportOf({ ...checked, notChecked: [...checked.notChecked, ...found.unasked] });
    return { report, fleet, unread: checked.notChecked.length };
  } catch (thrown) {
    const errors = asFleetErrors(thrown);
    if (errors.some(({ blame }) => blame === 'fleet')) throw thrown;
    return { report: reportOf({ errors, warnings, notChecked: [] }), fleet: undefined, unread: 0 };
  }
}

function conflictsIn(
  clusters: readonly Cluster[],
  { sources: [inventory = ''] }: Fleet,
): NonNullable<Member['conflicts']> {
  if (clusters.length < 2) return { errors: [], warnings: [] };
  const machines = new Machines();
  const claims = clusters.map((cluster) => ({ name: cluster.name, claims: claimsOf(cluster, inventory) }));
  return {
    errors: clusters.flatMap(({ name, nodes }) =>
      machines.add(
        name,
        nodes.flatMap((host) => machineOf(host, inventory)),
      ),
    ),
    warnings: sharedClaims(claims).map(({ warning }) => warning),
  };
}
