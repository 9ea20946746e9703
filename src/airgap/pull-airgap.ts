import { stat } from 'node:fs/promises';
import type { Invocation, OwnFlags } from '../cli/command.ts';
import type { Console } from '../cli/console.ts';
import { type ExitCode, exit } from '../cli/exit-codes.ts';
import { type FleetError, usageError } from '../core/errors.ts';
import { fleetFileName, platformHere } from '../core/fleet-file.ts';
import { hostsInWords } from '../core/host-names.ts';
import { readNamedFile } from '../core/readable.ts';
import { count, formatBytes } from '../core/wording.ts';
import { commaParts, listed } from '../core/words.ts';
import { Web } from '../engine/http/web.ts';
import type { WebOptions } from '../engine/http/web-retry.ts';
import type { ClusterNeeds } from '../k3s/airgap/wanted-images.ts';
import { bundleOf } from '../k3s/facts/airgap-inspection.ts';
import { variableInfo } from '../k3s/inventory/variables.ts';
import { type ImageName, imagesInList, imageText, parseImageName } from '../k3s/rules/image-name.ts';
import { type SelinuxTarget, selinuxTargets } from '../k3s/rules/selinux-source.ts';
import type { K3sArch } from '../k3s/rules/version.ts';
import { safeJson } from '../ui/json.ts';
import { PullBoard } from '../ui/pull-board.ts';
import { parseChart } from './charts.ts';
import { chartsOf, differentCharts, imagesOfClusters } from './cluster-wish.ts';
import { type InventoryWish, wishOfInventory } from './inventory-needs.ts';
import { type PullWish, pullBundle } from './pull.ts';
import { type FleetWish, parseFleet } from './pull-fleet.ts';
import type { SelinuxWish } from './pull-selinux.ts';
import { readRegistriesFile } from './registries-file.ts';
import { type Channels, needsChannels, parseChannels, wantedReleases } from './releases.ts';

/** The folder of a bundle, unless another is named. */
export const defaultFolder = 'airgap';

const knownArchitectures: readonly K3sArch[] = ['amd64', 'arm64', 'arm'];
/** Those of nearly all machines. */
const usualArchitectures: readonly K3sArch[] = ['amd64', 'arm64'];

/** Fetches releases and what else is wanted into a folder: by flags, or all that the clusters of an inventory need. */
export async function pull(invocation: Invocation): Promise<ExitCode> {
  const { flags, settings, console, typed } = invocation;
  const isLeftToAsk = ['arch', 'selinux'].some((flag) => flags.list(flag).length === 0);
  // Only a typed -i: the environment and ansible.cfg must not change what a command without it does.
  const inventory =
    typed.inventory === undefined
      ? undefined
      : await wishOfInventory(invocation, isLeftToAsk || flags.has('upgradePath'));
  const caFile = flags.text('caFile');
  const options = {
    ...(caFile === undefined ? {} : { caFiles: [caFile] }),
    fix: 'Check the address, the network and HTTPS_PROXY, then run the same command again: it continues where it stopped.',
    onRetry: (text: string) => console.note(text),
  };
  const wish = await pullWish(invocation, inventory, options);
  if (inventory !== undefined) noteSilent(inventory, wish, console);
  const unknown: Pick<ClusterNeeds, 'unknown' | 'online'>[] = [];
  const moreImages: PullWish['moreImages'] = async (files) => {
    const release = wish.versions.at(-1)?.text;
    const found = await imagesOfClusters(inventory?.clusters ?? [], wish.folder, files, release);
    unknown.push(found);
    return found;
  };
  const isNew = (await bundleOf(wish.folder)) === undefined;
  const board = new PullBoard(console, settings.quiet || settings.output === 'json');
  try {
    const bundle = await pullBundle(inventory === undefined ? wish : { ...wish, moreImages }, options, {
      onProgress: (progress) => board.show(progress),
      onNote: (text) => console.note(text),
    });
    board.end();
    const bytes = bundle.files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    console.result(
      settings.output === 'json'
        ? safeJson(bundle, 2)
        : `${wish.folder} holds ${bundle.versions.join(', ')} for ${bundle.architectures.join(', ')}: ${count(bundle.files.length, 'file')}, ${formatBytes(bytes)}`,
    );
    for (const needs of unknown) warnOfUnknown(needs, console);
    if (isNew && wish.fleet?.length === 0)
      console.note(
        'fleet itself is not in the folder, because this one needs Node: name a file without Node with --fleet.',
      );
    if (inventory !== undefined) noteRest(inventory, wish.folder, console);
    return exit.ok;
  } finally {
    board.end();
  }
}

/** What flags and inventory ask for. @throws FleetError for a wrong flag */
async function pullWish(
  { arguments: [, path], flags }: Invocation,
  inventory: InventoryWish | undefined,
  options: WebOptions,
): Promise<PullWish> {
  const url = (flag: string, variable: string): string =>
    flags.text(flag) ?? inventory?.text(variable) ?? String(variableInfo(variable)?.default);
  const atOnce = Number(flags.text('jobs') ?? 4);
  if (!Number.isInteger(atOnce) || atOnce < 1) throw misuse('--jobs takes a whole number from 1', '--jobs 4');
  const folder = flags.text('out') ?? path ?? inventory?.folder ?? defaultFolder;
  const before = await bundleOf(folder);
  const named = flags.list('version').flatMap(commaParts);
  const upgradePath = flags.has('upgradePath');
  const ofClusters = [...(upgradePath ? (inventory?.running ?? []) : []), ...(inventory?.versions ?? [])];
  // Without --version, an existing bundle keeps its releases.
  const wanted = [named, ofClusters, before?.versions ?? ['stable']].find((some) => some.length > 0) ?? [];
  const channelsUrl = url('channelsUrl', 'channels_url');
  const channels: Channels = needsChannels(wanted, upgradePath)
    ? parseChannels(await new Web(options).text(channelsUrl), channelsUrl)
    : new Map();
  const versions = wantedReleases(wanted, channels, upgradePath);
  const registriesFile = flags.text('registries');
  return {
    folder,
    versions,
    ...architecturesOf(flags.list('arch').flatMap(commaParts), before?.architectures, inventory),
    artifactUrl: url('artifactUrl', 'artifact_url'),
    installScript:
      flags.text('installScript') ??
      inventory?.text('k3s_install_script') ??
      url('installScript', 'k3s_install_url'),
    atOnce,
    signKeyFile: flags.text('signKey'),
    images: await imagesNamed(flags.list('images')),
    charts: differentCharts([
      ...flags.list('chart').map(parseChart),
      ...(await Promise.all(inventory?.clusters.map(chartsOf) ?? [])).flat(),
    ]),
    manifests: flags.list('manifest'),
    fleet: await fleetWishes(flags.list('fleet')),
    registries:
      registriesFile === undefined ? inventory?.registries : await readRegistriesFile(registriesFile),
    selinux: selinuxWish(flags, inventory),
  };
}

/** Says what is assumed of hosts that could not be asked. */
function noteSilent(
  { silent, becauseSilent }: InventoryWish,
  { architectures, areArchitecturesAssumed, selinux }: PullWish,
  console: Console,
): void {
  const notes = [
    ...(areArchitecturesAssumed === true
      ? [`everything is fetched for ${listed(architectures)} (choose with --arch)`]
      : []),
    ...(selinux === undefined
      ? ['no packages for SELinux are fetched (name the systems with --selinux)']
      : []),
  ];
  if (becauseSilent !== undefined && notes.length > 0)
    console.note(`${hostsInWords(silent)} could not be asked (${becauseSilent}): ${notes.join('; ')}`);
}

function warnOfUnknown(
  { unknown, online }: Pick<ClusterNeeds, 'unknown' | 'online'>,
  console: Console,
): void {
  for (const { by, because } of unknown)
    console.warn({
      code: 'AIRGAP_IMAGES',
      message: `the images of ${by} are not known: ${because}`,
      fix: because.includes('no Helm')
        ? 'Install helm and run the same command again, or name them with --images.'
        : 'Name them with --images.',
    });
  for (const { by, chart } of online)
    console.warn({
      code: 'AIRGAP_CHART_ONLINE',
      message: `${by} has k3s install ${chart}, which nodes without internet cannot reach`,
      fix: 'List the chart under charts in the inventory instead: then it is in the folder.',
    });
}

/** What is left to do for the clusters. */
function noteRest({ packages, folder: set }: InventoryWish, folder: string, console: Console): void {
  if (packages.length > 0)
    console.note(`Nodes install these from the package mirror of their system: ${packages.join(', ')}`);
  if (set === undefined) console.note(`Now set airgap_dir: ${folder} in the inventory.`);
}

/** Names of images, or files that list them. */
async function imagesNamed(named: readonly string[]): Promise<readonly ImageName[]> {
  const texts = await Promise.all(
    named.flatMap(commaParts).map(async (name) => {
      const isFile = (await stat(name).catch(() => undefined))?.isFile() === true;
      return isFile ? imagesInList(await readNamedFile(name)) : [name];
    }),
  );
  const images = texts.flat().map(parseImageName);
  return [...new Map(images.map((image) => [imageText(image), image])).values()];
}

/** fleet itself for other machines: the named files, and this very one if it runs without Node. */
async function fleetWishes(named: readonly string[]): Promise<readonly FleetWish[]> {
  const wishes = named.map(parseFleet);
  const { isSea } = await import('node:sea');
  const platform = isSea() ? platformHere() : undefined;
  if (platform === undefined || wishes.some((wish) => wish.platform === platform)) return wishes;
  return [{ source: process.execPath, name: fleetFileName(platform), platform }, ...wishes];
}

/** The systems of hosts with SELinux count if no flag names others. */
function selinuxWish(flags: OwnFlags, wish: InventoryWish | undefined): SelinuxWish | undefined {
  const named = flags.list('selinux').flatMap(commaParts).map(targetNamed);
  const targets = named.length > 0 ? named : (wish?.selinux ?? []);
  const repository = wish?.text('selinux_repo_url');
  const distribution = new Map<SelinuxTarget, readonly string[]>();
  for (const text of flags.list('rpmRepo')) {
    const [, system = '', repository = ''] = /^([^=]+)=(https?:\/\/.+)$/.exec(text) ?? [];
    if (repository === '')
      throw misuse(
        `--rpm-repo takes a system and the address of a repository, not ${JSON.stringify(text)}`,
        '--rpm-repo el9=https://mirror.example.org/rocky/9/AppStream/x86_64/os',
      );
    const target = targetNamed(system);
    distribution.set(target, [...(distribution.get(target) ?? []), repository]);
  }
  const without = [...distribution.keys()].find((target) => !targets.includes(target));
  if (without !== undefined)
    throw misuse(`--rpm-repo names ${without}, and --selinux does not`, `--selinux ${without}`);
  if (targets.length === 0) {
    if (flags.text('selinuxUrl') === undefined && flags.list('rpmKey').length === 0) return undefined;
    throw misuse('--selinux-url and --rpm-key say how, and --selinux is missing', '--selinux el9');
  }
  return {
    targets: [...new Set(targets)],
    policyUrl: flags.text('selinuxUrl'),
    policy:
      repository === undefined || flags.text('selinuxUrl') !== undefined
        ? undefined
        : { repository, key: wish?.text('selinux_repo_key') },
    distribution,
    keys: flags.list('rpmKey'),
  };
}

function targetNamed(name: string): SelinuxTarget {
  const target = selinuxTargets.find((each) => each === name);
  if (target !== undefined) return target;
  throw misuse(
    `k3s has no SELinux policy for ${JSON.stringify(name)}, but for ${selinuxTargets.join(', ')}`,
    '--selinux el9,slemicro',
  );
}

function architecturesOf(
  named: readonly string[],
  before: readonly K3sArch[] | undefined,
  inventory: InventoryWish | undefined,
): Pick<PullWish, 'architectures' | 'areArchitecturesAssumed'> {
  const chosen = named.map((name) => {
    const arch = knownArchitectures.find((each) => each === name);
    if (arch === undefined)
      throw misuse(`k3s publishes nothing for ${JSON.stringify(name)}`, '--arch amd64,arm64,arm');
    return arch;
  });
  if (chosen.length > 0) return { architectures: [...new Set(chosen)] };
  const earlier = before === undefined || before.length === 0 ? undefined : before;
  if (inventory === undefined) return { architectures: earlier ?? ['amd64'] };
  const { silent, architectures } = inventory;
  if (silent.length === 0 && architectures.length > 0) return { architectures };
  return {
    architectures: [...new Set([...architectures, ...(earlier ?? usualArchitectures)])],
    areArchitecturesAssumed: true,
  };
}

/** An error in a flag. */
export function misuse(message: string, example: string): FleetError {
  return usageError({
    code: 'FLAG_VALUE',
    message,
    fix: `Write for example ${example}.`,
  });
}
