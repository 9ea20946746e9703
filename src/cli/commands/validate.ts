import { Confinement } from '../../ansible/inventory/confinement.ts';
import type { Member } from '../../clusters/member.ts';
import { claimsOf, sharedClaims } from '../../clusters/shared-addresses.ts';
import { Machines, machineOf } from '../../clusters/shared-machines.ts';
import { asFleetErrors, type FleetError, FleetErrors, usageError } from '../../core/errors.ts';
import { count } from '../../core/wording.ts';
import type { Fleet } from '../../engine/fleet.ts';
import { type Cluster, clusterOf, clustersOf } from '../../k3s/inventory/cluster.ts';
import { validateFleet } from '../../k3s/inventory/validate.ts';
import { ifReadable } from '../../k3s/inventory/variable-fault.ts';
import { loadInventory } from '../../k3s/load/load-cluster.ts';
import { noteVarsNearby, playbookFolder } from '../../k3s/load/vars-nearby.ts';
import { faultView, sortFaults } from '../../ui/fault-view.ts';
import { safeJson } from '../../ui/json.ts';
import { checkLocalFiles } from '../../validate/local-files.ts';
import { checkedOf } from '../../validate/not-checked.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import type { Settings } from '../settings.ts';

/** Reports all errors of the inventory and of the files that it names at once, without connecting. */
export const validate: RunCommand = async (invocation, member?: Member) => {
  const { settings, console } = invocation;
  const isJson = settings.output === 'json';
  const shown = (faults: readonly FleetError[]) => faults.map((one) => console.withoutSecrets(one.toFault()));
  let doubts: readonly FleetError[] = [];
  let unknown: readonly FleetError[] = [];
  try {
    const fleet = await loadInventory(invocation, undefined, (warnings) => {
      doubts = warnings;
      if (!isJson) for (const warning of warnings) console.warn(warning.toFault());
    });
    const { cluster } = settings;
    const found = validateFleet(fleet, cluster === undefined ? {} : { cluster });
    const all = ifReadable(() => clustersOf(fleet)) ?? [];
    const chosen = cluster === undefined ? all : (ifReadable(() => [clusterOf(fleet, cluster)]) ?? []);
    const isRefused = found.errors.some(({ code }) =>
      ['CLUSTERS_MERGED', 'INVENTORY_TOO_LARGE'].includes(code),
    );
    const files = await checkLocalFiles(fleet, isRefused ? [] : chosen, {
      confinement: settings.noPrograms
        ? new Confinement(projectPaths(fleet, settings), process.cwd())
        : undefined,
      decrypt: (text, where) => {
        const opened = fleet.vault.decrypt(text, where);
        console.redactor.add(opened);
        return opened;
      },
    });
    // With --all, the clusters of all inventories were compared before.
    const conflicts = member?.conflicts ?? conflictsIn(cluster === undefined && !isRefused ? all : [], fleet);
    const { errors, warnings, notChecked } = checkedOf(
      {
        errors: [...found.errors, ...files.errors, ...conflicts.errors],
        warnings: [...found.warnings, ...files.warnings, ...conflicts.warnings.map((one) => usageError(one))],
      },
      fleet,
    );
    doubts = warnings;
    unknown = [...notChecked, ...found.unasked];
    if (!isJson) for (const warning of warnings) console.warn(warning.toFault());
    FleetErrors.throwIfAny(errors);
    if (isJson) {
      const answer = { valid: true, errors: [], warnings: shown(warnings), notChecked: shown(unknown) };
      console.asIs(safeJson(answer, 2));
    } else {
      for (const { fix: _forOwner, ...fault } of shown(notChecked))
        console.note(faultView(fault, console.errPalette, 'not checked'));
      if (notChecked.length > 0)
        console.note('To check these too, leave out --no-programs where you trust the inventory.');
      console.result(summary(fleet, notChecked.length));
      if (fleet.hasVarsBesidePlaybook) noteVarsNearby(console, fleet.playbookFolder);
      const [first] = found.unasked;
      if (first !== undefined)
        console.note(`Not checked, because it needs facts of the hosts: ${first.message}`);
    }
    return exit.ok;
  } catch (thrown) {
    const errors = asFleetErrors(thrown);
    if (!isJson || errors.some(({ blame }) => blame === 'fleet')) throw thrown;
    const answer = {
      valid: false,
      errors: sortFaults(shown(errors)),
      warnings: shown(doubts),
      notChecked: shown(unknown),
    };
    console.asIs(safeJson(answer, 2));
    return exit.usage;
  }
};

/** The paths of the command line, whose projects may be read. */
function projectPaths({ sources }: Fleet, settings: Settings): readonly string[] {
  return [...sources, ...[playbookFolder(settings, undefined) ?? []].flat()];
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

function summary(fleet: Fleet, unchecked: number): string {
  const clusters = (ifReadable(() => clustersOf(fleet)) ?? []).map(
    ({ name, servers, agents }) =>
      `cluster ${name}: ${count(servers.length, 'server')}, ${count(agents.length, 'agent')}`,
  );
  const exception = unchecked === 0 ? '' : `, as far as it was checked (${count(unchecked, 'exception')})`;
  return [
    `${fleet.sources.join(', ')} is valid${exception}: ${count(fleet.hosts.size, 'host')}`,
    ...clusters.map((line) => `  ${line}`),
  ].join('\n');
}
