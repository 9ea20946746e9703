import { basename, extname, resolve } from 'node:path';
import pLimit from 'p-limit';
import { folderEntries, wavesFileNames } from '../ansible/inventory/folder-entries.ts';
import { type InventoryFiles, realFiles } from '../ansible/inventory/inventory-files.ts';
import type { LoadedFleet } from '../ansible/inventory/loaded-fleet.ts';
import type { ErrorCode } from '../core/declare-error.ts';
import { asFleetErrors, FleetError, FleetErrors, type Problem, usageError } from '../core/errors.ts';
import { expandHome } from '../core/local-system.ts';
import { kept } from '../core/once-per.ts';
import { ifReadable } from '../core/or-else.ts';
import type { Host } from '../engine/fleet.ts';
import { type Cluster, clustersOf } from '../k3s/inventory/cluster.ts';
import { noCluster } from '../k3s/inventory/no-cluster.ts';
import { validateFleet } from '../k3s/inventory/validate.ts';
import { settingOf } from '../k3s/inventory/variables.ts';
import { confined, readInventory } from '../k3s/load/read-inventory.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import { maskProblem } from '../k3s/operation/quoted-secrets.ts';
import { clusterNameTwice, directoryWithoutInventory } from './error-codes.ts';
import { inputsOf } from './inputs.ts';
import { inventoryOfMember, type Member } from './member.ts';
import { type Claim, claimsOf, sharedClaims } from './shared-addresses.ts';
import { type Machine, Machines, machineOf } from './shared-machines.ts';

/** Concurrent loads: some inventories are programs that query a server. */
const LOADED_AT_ONCE = 8;

/** The validation and hashing to do for each cluster before the first operation starts. */
export interface ReadOptions {
  /** Whether settings are checked too, as for a command that changes clusters. */
  readonly checks: boolean;
  /** Codes of errors that a command for existing clusters accepts. */
  readonly tolerates: readonly ErrorCode[];
  /** Whether addresses and names are compared between the clusters. */
  readonly compares?: boolean;
  /** The waves file in use, which must not be read as an inventory. */
  readonly wavesFile?: string;
  /** The options that affect the result, for `Member.inputs`. Absent if no record is kept. */
  readonly fingerprint?: unknown;
  /** Finds a changed file that a cluster may use. */
  readonly changedFileOf?: (fleet: LoadedFleet, cluster: Cluster) => Promise<string | undefined>;
}

/**
 * Every cluster of `-i … --all`. Each file and subdirectory of a directory is one inventory, which may hold several clusters.
 * @throws FleetErrors if two clusters have the same name
 */
export async function readMembers(
  options: InventoryOptions,
  reading: ReadOptions,
): Promise<readonly Member[]> {
  const isInventory = ({ path }: Inventory): boolean =>
    reading.wavesFile === undefined || resolve(path) !== resolve(reading.wavesFile);
  const files = options.noPrograms ? confined(options.sources).files : realFiles;
  const found = await Promise.all(options.sources.map((source) => inventoriesIn(source, files)));
  const inventories = found.flat().filter(isInventory);
  const limit = pLimit(LOADED_AT_ONCE);
  const read = await Promise.all(inventories.map((path) => limit(() => membersIn(options, path, reading))));
  const known = new Machines();
  const checked = read
    .flat()
    .map(({ machines, ...member }) => ({ member, twice: known.add(member.name, machines) }));
  const warnings = new Map<string, Problem[]>();
  for (const { clusters, warning } of sharedClaims(read.flat()))
    for (const name of clusters) kept(warnings, name, () => []).push(warning);
  const all = checked.map(({ member: { claims: _claims, ...member }, twice }) => ({
    ...member,
    errors: [...member.errors, ...twice],
    conflicts: {
      errors: [...twice, ...(known.ofEarlier.get(member.name) ?? [])],
      warnings: warnings.get(member.name) ?? [],
    },
  }));
  // A wrong path on the command line fails the whole command, unlike a broken inventory.
  const errors = all.flatMap((member) => member.errors);
  FleetErrors.throwIfAny(errors.filter(({ code }) => code === 'INVENTORY_NOT_FOUND'));
  refuseSharedNames(all);
  return all;
}

export interface Inventory {
  readonly path: string;
  /** The name of its cluster, if it has only one: `shop-01` for `clusters/shop-01.yml`. */
  readonly name: string;
}

/** @throws FleetError CLUSTERS_NONE */
export async function inventoriesIn(
  source: string,
  files: InventoryFiles = realFiles,
): Promise<readonly Inventory[]> {
  const path = expandHome(source);
  if ((await files.kind(path)) !== 'folder') return [{ path: source, name: withoutExtension(source) }];
  const found: Inventory[] = [];
  for await (const { name, path: at, kind } of folderEntries(path, files))
    if (kind !== 'skipped' && !wavesFileNames.includes(name))
      found.push({ path: at, name: kind === 'folder' ? name : withoutExtension(name) });
  if (found.length > 0) return found;
  throw usageError({ ...directoryWithoutInventory({ directory: source }), where: { file: path } });
}

function withoutExtension(path: string): string {
  const name = basename(path);
  return basename(name, extname(name));
}

interface ReadMember extends Member {
  readonly machines: readonly Machine[];
  readonly claims: readonly Claim[];
}

/** The clusters of one inventory; one unread member if it has errors. */
export async function membersIn(
  options: InventoryOptions,
  { path: inventory, name }: Inventory,
  reading: ReadOptions,
): Promise<readonly ReadMember[]> {
  const memberOptions = inventoryOfMember(options, { inventory });
  // Only this redactor knows the secrets of the inventory, which errors may quote.
  const masked = (error: FleetError): FleetError =>
    new FleetError(
      maskProblem(error.within({ where: { file: inventory } }).toFault(), memberOptions.redactor),
    );
  try {
    const fleet = await readInventory(memberOptions);
    const clusters = clustersOf(fleet);
    if (clusters.length === 0) throw noCluster(fleet);

    const changedFiles = await Promise.all(
      clusters.map((cluster) => reading.changedFileOf?.(fleet, cluster)),
    );
    const isOnly = clusters.length === 1 && !inventory.includes(',');
    return clusters.map((cluster, index) => {
      const changedFile = changedFiles[index];
      const errors = reading.checks ? errorsOf(fleet, cluster, reading.tolerates).map(masked) : [];
      const machines = cluster.nodes.flatMap((host) => machineOf(host, inventory));
      const member = {
        ...memberOf(fleet, inventory, cluster, reading),
        ...(changedFile === undefined ? {} : { changedFile }),
        errors,
        machines,
        claims: reading.compares === true ? structuredClone(claimsOf(cluster, inventory)) : [],
      };
      if (!isOnly) return { ...member, cluster: member.name };
      const hasContext = cluster.servers.some(({ vars }) => vars.has('cluster_context'));
      return { ...member, name, where: { file: inventory }, ...(hasContext ? {} : { context: name }) };
    });
  } catch (error) {
    const errors = asFleetErrors(error).map(masked);
    return [
      {
        name,
        labels: {},
        inventory,
        otherNames: [],
        where: { file: inventory },
        errors,
        machines: [],
        claims: [],
        isUnread: true,
      },
    ];
  }
}

function memberOf(
  fleet: LoadedFleet,
  inventory: string,
  cluster: Cluster,
  reading: ReadOptions,
): Omit<Member, 'errors'> {
  const [first] = cluster.nodes;
  const { where = { file: inventory } } = fleet.groups.get(cluster.name) ?? {};
  const plain = {
    name: cluster.name,
    labels: (first && ifReadable(() => settingOf(first, 'cluster_labels'))) ?? {},
    inventory,
    otherNames: first === undefined ? [] : otherNamesOf(first),
    where,
    ...(reading.fingerprint === undefined
      ? {}
      : { inputs: inputsOf(cluster, fleet.folders.at(-1) ?? '.', reading.fingerprint) }),
  };
  // Substrings keep their whole file in memory, so they are copied.
  return JSON.parse(JSON.stringify(plain)) as typeof plain;
}

function otherNamesOf(server: Host): readonly string[] {
  const context = ifReadable(() => server.vars.get('cluster_context'));
  return [...(typeof context === 'string' ? [context] : []), ...server.groups];
}

function errorsOf(
  fleet: LoadedFleet,
  cluster: Cluster,
  tolerates: readonly ErrorCode[],
): readonly FleetError[] {
  const { errors } = validateFleet(fleet, { cluster: cluster.name, asksHosts: true });
  return errors.filter(({ code }) => !tolerates.includes(code));
}

function refuseSharedNames(members: readonly Member[]): void {
  const known = new Map<string, Member>();
  const errors: FleetError[] = [];
  for (const member of members) {
    const other = known.get(member.name);
    if (other === undefined) known.set(member.name, member);
    else
      errors.push(
        usageError({
          ...clusterNameTwice({ name: member.name, first: other.where, second: member.where }),
          where: member.where,
        }),
      );
  }
  FleetErrors.throwIfAny(errors);
}
