import { existsSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { formatDuration } from '../../core/duration-text.ts';
import { usageError } from '../../core/errors.ts';
import { readNamedFile } from '../../core/readable.ts';
import { quote, sh } from '../../core/shell.ts';
import { count } from '../../core/wording.ts';
import { saveFile } from '../../engine/actions/save.ts';
import { serverCountFault } from '../../k3s/inventory/first-inventory.ts';
import { clusterRun } from '../../k3s/operation/cluster-run.ts';
import { driveApply } from '../../k3s/operation/run.ts';
import type { K3sArch } from '../../k3s/rules/version.ts';
import { clusterFiles, forgetContext, forgetFolder, keyIn } from '../../try/cluster-folder.ts';
import {
  containedMachines,
  containerName,
  inOrder,
  type Machine,
  makeMachines,
  networkOf,
  openMachines,
  planMachines,
  portsOf,
  removeCluster,
  startMachines,
} from '../../try/containers.ts';
import { checkEngine, findDocker, k3sArchOf } from '../../try/engine.ts';
import { machineImage } from '../../try/image.ts';
import { inotifyParameter, raiseInotifyLimit, restoreInotifyLimit } from '../../try/inotify-limit.ts';
import { inventoryOf, isOfTry, machinesIn, releaseIn, withMachines } from '../../try/inventory.ts';
import { inotifyInstances } from '../../try/machine-container.ts';
import { cachedRelease, type Release, releaseFrom } from '../../try/release.ts';
import { supplyScript } from '../../try/supply.ts';
import { PullBoard } from '../../ui/pull-board.ts';
import { type Invocation, OwnFlags, type RunCommand } from '../command.ts';
import type { Console } from '../console.ts';
import { type ExitCode, exit } from '../exit-codes.ts';

const defaultName = 'fleet-try';

/** Makes a cluster of containers on this machine, or removes it. */
export const tryOut: RunCommand = async (invocation) => {
  const [action] = invocation.arguments;
  const cluster = nameFrom(invocation.flags);
  if (action === undefined) return bringUp(invocation, cluster);
  if (action === 'down') return takeDown(invocation, cluster);
  throw usageError({
    code: 'UNKNOWN_ACTION',
    message: `fleet try cannot ${JSON.stringify(action)}`,
    fix: 'It makes a cluster without a word after it, and removes it with: fleet try down',
  });
};

async function bringUp(invocation: Invocation, cluster: string): Promise<ExitCode> {
  const { flags, console, settings } = invocation;
  const engine = await findDocker();
  const arch = k3sArchOf(engine);
  const all = await containedMachines();
  const there = all.filter((machine) => machine.cluster === cluster);
  // A cluster that an older release made may work on such an engine.
  if (there.length === 0) await checkEngine(engine);
  const folder = there[0]?.folder ?? resolve(cluster);
  const path = join(folder, clusterFiles.inventory);
  const before = existsSync(path) ? await readNamedFile(path) : undefined;
  if (before !== undefined && !isOfTry(before))
    throw usageError({
      code: 'FILE_EXISTS',
      message: `${path} is an inventory that fleet try has not written`,
      fix: 'Choose another name with --name, or run it in another folder.',
    });
  const known = before === undefined ? there : machinesIn(before);
  const wanted = wantedNumbers(flags, known);
  const release = await releaseFor(invocation, arch, before);
  const others = all.filter((machine) => machine.cluster !== cluster).flatMap(portsOf);
  const machines = [...known, ...(await planMachines(wanted, known, await networkOf(cluster), others))];

  // Written before there are containers: whatever interrupts this, the next fleet try continues with the same addresses and ports.
  const publicKey = await keyIn(folder);
  const text =
    before === undefined ? inventoryOf(cluster, machines, release) : withMachines(before, machines, release);
  if (text !== before) await saveFile({ kind: 'save', path, content: text, mode: '0600' });

  const missing = machines.filter(({ name }) => !there.some((machine) => machine.name === name));
  const stopped = there.filter(({ isRunning }) => !isRunning);
  const image =
    missing.length === 0 ? '' : (flags.text('image') ?? (await machineImage((text) => console.note(text))));
  const begun = performance.now();
  const starting = count(missing.length + stopped.length, 'machine');
  if (missing.length + stopped.length > 0) console.note(`Starting ${starting}`);
  await makeMachines(missing, { cluster, image, folder, releases: release?.folder });
  await startMachines(cluster, stopped);
  const supply = release === undefined ? sh`` : await supplyScript(release, arch);
  const hostKeys = await openMachines(cluster, machines, publicKey, supply, settings.timeoutMs);
  await makeRoom(cluster, machines, console);
  if (missing.length + stopped.length > 0)
    console.note(`${starting} started in ${formatDuration(performance.now() - begun)}`);
  await saveFile({
    kind: 'save',
    path: join(folder, clusterFiles.knownHosts),
    content: `${hostKeys.join('\n')}\n`,
    mode: '0600',
  });
  return build(invocation, cluster, relative(process.cwd(), path), inOrder(machines).at(-1)?.name ?? '');
}

/** One machine fits into the kernel's default limit for inotify instances; several k3s do not. */
async function makeRoom(
  cluster: string,
  [first, second]: readonly Machine[],
  console: Console,
): Promise<void> {
  if (first === undefined || second === undefined) return;
  const before = await raiseInotifyLimit(containerName(cluster, first));
  if (before !== undefined)
    console.note(
      `${inotifyParameter} of this machine is now ${inotifyInstances.enough} (was ${before}; fleet try down restores it): several k3s need more`,
    );
}

/** Does what `fleet up` does, without its question and with new nodes side by side: the machines are there for nothing else. */
async function build(
  invocation: Invocation,
  cluster: string,
  inventory: string,
  last: string,
): Promise<ExitCode> {
  const up: Invocation = {
    ...invocation,
    arguments: [],
    flags: new OwnFlags({}),
    settings: { ...invocation.settings, inventory: [inventory], yes: true },
  };
  const code = await driveApply(
    up,
    await clusterRun(up, { command: 'up', playbook: 'site', joinsTogether: true }),
  );
  if (code === exit.ok) invocation.console.note(whatNext(cluster, inventory, last));
  return code;
}

/** The first commands to try. @param last the machine whose failure does the least harm */
function whatNext(cluster: string, inventory: string, last: string): string {
  const again = cluster === defaultName ? 'fleet try' : `fleet try --name ${cluster}`;
  const commands = [
    [`kubectl --context ${cluster} get nodes`, ''],
    [`fleet status -i ${quote(inventory)}`, ''],
    [`docker kill ${cluster}-${last}`, 'a machine fails'],
    [again, 'starts it again'],
    [`${again} --k3s-version latest`, 'upgrades k3s'],
    [`${again} down`, 'removes all of it'],
  ] as const;
  const width = Math.max(...commands.map(([command]) => command.length)) + 2;
  const lines = commands.map(([command, what]) => `  ${command.padEnd(width)}${what}`.trimEnd());
  return ['', 'The cluster is yours to try things on:', ...lines].join('\n');
}

async function takeDown({ console }: Invocation, cluster: string): Promise<ExitCode> {
  await findDocker();
  const all = await containedMachines();
  const machines = all.filter((machine) => machine.cluster === cluster);
  const { networkStays } = await removeCluster(cluster);
  const folder = machines[0]?.folder ?? resolve(cluster);
  await forgetContext(cluster, machines.flatMap(portsOf));
  const path = join(folder, clusterFiles.inventory);
  if (existsSync(path) && isOfTry(await readNamedFile(path))) await forgetFolder(folder);
  console.note(
    machines.length === 0
      ? `There is no cluster ${cluster}.`
      : `Removed ${cluster}: ${count(machines.length, 'machine')} with their data, ${folder}, and the context of kubectl.`,
  );
  const inotifyNote = all.length === machines.length ? await restoreInotifyLimit() : undefined;
  if (inotifyNote !== undefined) console.note(inotifyNote);
  if (networkStays)
    console.note(
      `The network ${cluster} stays, because Docker says that it is in use; the next fleet try takes it again. To remove it, disconnect your containers from it, or restart Docker if there are none, then: docker network rm ${cluster}`,
    );
  return exit.ok;
}

/** As typed, or else as many machines as there are. @throws FleetError for numbers that make no cluster */
function wantedNumbers(
  flags: OwnFlags,
  known: readonly Machine[],
): Readonly<Record<Machine['role'], number>> {
  const numberOf = (role: Machine['role'], byDefault: number): number => {
    const there = known.filter((machine) => machine.role === role).length;
    const flag = `--${role}s`;
    const typed = flags.text(`${role}s`);
    if (typed === undefined) return Math.max(there, byDefault);
    if (!/^\d{1,2}$/.test(typed))
      throw usageError({
        code: 'FLAG_VALUE',
        message: `${flag} takes a number of machines, not ${JSON.stringify(typed)}`,
        fix: `Write for example ${flag} 3.`,
      });
    if (Number(typed) >= there) return Number(typed);
    throw usageError({
      code: 'TOO_MANY_MACHINES',
      message: `the cluster has ${count(there, role)} already, not ${typed}`,
      fix: 'Begin anew: fleet try down, then fleet try.',
    });
  };
  const wanted = { server: numberOf('server', 1), agent: numberOf('agent', 0) };
  const fault = serverCountFault(wanted.server);
  if (fault === undefined) return wanted;
  throw usageError({ code: 'SERVER_COUNT', message: fault, fix: 'Choose 1, 3 or 5 with --servers.' });
}

/** The release that the flags name, or else that of the inventory. */
async function releaseFor(
  { flags, console, settings }: Invocation,
  arch: K3sArch,
  inventory: string | undefined,
): Promise<Release | undefined> {
  const [from, version] = [flags.text('from'), flags.text('k3sVersion')];
  if (from !== undefined) return releaseFrom(from, version);
  if (inventory !== undefined && version === undefined) return releaseIn(inventory);
  const board = new PullBoard(console, settings.quiet || settings.output === 'json');
  return cachedRelease(version ?? 'stable', arch, {
    onProgress: (progress) => board.show(progress),
    onNote: (text) => console.note(text),
  }).finally(() => board.end());
}

/** Docker names containers, a network and volumes after the cluster, and the folder has its name too. */
function nameFrom(flags: OwnFlags): string {
  const name = flags.text('name') ?? defaultName;
  if (/^[a-z0-9][a-z0-9-]{0,39}$/.test(name)) return name;
  throw usageError({
    code: 'FLAG_VALUE',
    message: `--name takes up to 40 small letters, digits and hyphens, not ${JSON.stringify(name)}`,
    fix: 'Write for example --name lab.',
  });
}
