import { existsSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import type { StageView } from '../airgap/stage-view.ts';
import { usageError } from '../core/errors.ts';
import { readNamedFile } from '../core/readable.ts';
import { sh } from '../core/shell.ts';
import { count } from '../core/wording.ts';
import { saveFile, writeWhole } from '../engine/actions/save.ts';
import { serverCountProblem } from '../k3s/inventory/first-inventory.ts';
import { loadCluster } from '../k3s/load/load-cluster.ts';
import { note, type OperationContext } from '../k3s/operation/context.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import type { K3sArch } from '../k3s/rules/version.ts';
import { applyCluster } from '../k3s/up/up.ts';
import type { UpOutcome } from '../k3s/up/usable-cluster.ts';
import { clusterFiles, ensureKeyPair } from './cluster-folder.ts';
import {
  containerName,
  inOrder,
  listMachineContainers,
  type Machine,
  makeMachines,
  networkOf,
  openMachines,
  planMachines,
  portsOf,
  startMachines,
} from './containers.ts';
import { checkEngine, findDocker, k3sArchOf } from './engine.ts';
import { clusterCannotShrink, invalidServerCount, inventoryNotOfTry } from './error-codes.ts';
import { machineImage } from './image.ts';
import { inotifyParameter, raiseInotifyLimit } from './inotify-limit.ts';
import { inventoryOf, isTryInventory, machinesIn, releaseIn, withMachines } from './inventory.ts';
import { inotifyInstances } from './machine-container.ts';
import { cachedRelease, type Release, releaseFrom } from './release.ts';
import { supplyScript } from './supply.ts';

export interface TryOptions {
  readonly name: string;
  /** Default: the current number, at least one. */
  readonly servers?: number;
  readonly agents?: number;
  /** A version or channel. */
  readonly k3sVersion?: string;
  /** An airgap bundle to take k3s from. */
  readonly from?: string;
  readonly image?: string;
  /** For the inventory that is written. Its connection timeout also limits the boot of a machine. */
  readonly inventory: Omit<InventoryOptions, 'sources'>;
  readonly view: StageView;
}

export interface TryOutcome extends UpOutcome {
  /** Relative to the working directory. */
  readonly inventoryPath: string;
  /** The machine whose failure does the least harm. */
  readonly lastMachine: string;
}

/** Creates or starts the containers of a cluster, writes their inventory, and applies it. */
export async function startTryCluster(options: TryOptions, context: OperationContext): Promise<TryOutcome> {
  const cluster = options.name;
  const engine = await findDocker();
  const arch = k3sArchOf(engine);
  const all = await listMachineContainers();
  const existing = all.filter((machine) => machine.cluster === cluster);
  // A cluster created by an older fleet version may work on an unsupported engine.
  if (existing.length === 0) await checkEngine(engine);
  const folder = existing[0]?.folder ?? resolve(cluster);
  const path = join(folder, clusterFiles.inventory);
  const before = existsSync(path) ? await readNamedFile(path) : undefined;
  if (before !== undefined && !isTryInventory(before)) throw usageError(inventoryNotOfTry({ path }));
  const known = before === undefined ? existing : machinesIn(before);
  const counts = machineCounts(options, known);
  const release = await releaseFor(options, arch, before, context);
  const others = all.filter((machine) => machine.cluster !== cluster).flatMap(portsOf);
  const machines = [...known, ...(await planMachines(counts, known, await networkOf(cluster), others))];

  // Written before the containers are created: after an interruption, the next fleet try continues with the same addresses and ports.
  const publicKey = await ensureKeyPair(folder);
  const text =
    before === undefined ? inventoryOf(cluster, machines, release) : withMachines(before, machines, release);
  if (text !== before) await writeWhole(path, '0600', (file) => file.writeFile(text), { keepsAccess: true });

  const missing = machines.filter(({ name }) => !existing.some((machine) => machine.name === name));
  const stopped = existing.filter(({ isRunning }) => !isRunning);
  const start = async (): Promise<readonly string[]> => {
    const image =
      missing.length === 0 ? '' : (options.image ?? (await machineImage((text) => note(context, text))));
    await makeMachines(missing, { cluster, image, folder, releases: release?.folder });
    await startMachines(cluster, stopped);
    const supply = release === undefined ? sh`` : await supplyScript(release, arch);
    return openMachines(cluster, machines, publicKey, supply, options.inventory.connection?.timeoutMs);
  };
  const starting = count(missing.length + stopped.length, 'machine');
  const hostKeys = await (missing.length + stopped.length === 0
    ? start()
    : options.view.stage({ running: `Starting ${starting}`, done: `Started ${starting}` }, start));
  await ensureInotifyLimit(cluster, machines, context);
  await saveFile({
    kind: 'save',
    path: join(folder, clusterFiles.knownHosts),
    content: `${hostKeys.join('\n')}\n`,
    mode: '0600',
  });
  const inventoryPath = relative(process.cwd(), path);
  const loaded = await loadCluster({ ...options.inventory, sources: [inventoryPath] }, context);
  // The machines serve nothing else, so no confirmation is needed and new nodes start together.
  const outcome = await applyCluster(loaded, { approved: true, joinsTogether: true }, context);
  return { ...outcome, inventoryPath, lastMachine: inOrder(machines).at(-1)?.name ?? '' };
}

/** One machine fits into the kernel's default limit for inotify instances; several k3s nodes do not. */
async function ensureInotifyLimit(
  cluster: string,
  [first, second]: readonly Machine[],
  context: OperationContext,
): Promise<void> {
  if (first === undefined || second === undefined) return;
  const before = await raiseInotifyLimit(containerName(cluster, first));
  if (before !== undefined)
    note(
      context,
      `${inotifyParameter} of this machine is now ${inotifyInstances.enough} (was ${before}; fleet try down restores it): the default is too low for several k3s nodes`,
    );
}

/** @throws FleetError TOO_MANY_MACHINES, SERVER_COUNT */
function machineCounts(
  options: TryOptions,
  known: readonly Machine[],
): Readonly<Record<Machine['role'], number>> {
  const numberOf = (role: Machine['role'], byDefault: number): number => {
    const existing = known.filter((machine) => machine.role === role).length;
    const requested = options[`${role}s`] ?? Math.max(existing, byDefault);
    if (requested >= existing) return requested;
    throw usageError(clusterCannotShrink({ role, existing, requested }));
  };
  const counts = { server: numberOf('server', 1), agent: numberOf('agent', 0) };
  const problem = serverCountProblem(counts.server);
  if (problem === undefined) return counts;
  throw usageError(invalidServerCount({ reason: problem }));
}

/** The version in the options, or else the one in the inventory. */
async function releaseFor(
  { from, k3sVersion: version, view }: TryOptions,
  arch: K3sArch,
  inventory: string | undefined,
  context: OperationContext,
): Promise<Release | undefined> {
  if (from !== undefined) return releaseFrom(from, version);
  if (inventory !== undefined && version === undefined) return releaseIn(inventory);

  return view.downloads((onProgress) =>
    cachedRelease(version ?? 'stable', arch, { onProgress, onNote: (text) => note(context, text) }),
  );
}
