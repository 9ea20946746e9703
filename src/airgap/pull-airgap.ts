import { stat } from 'node:fs/promises';
import { type Problem, usageError } from '../core/errors.ts';
import { fleetFileName, localFleetPlatform } from '../core/fleet-file.ts';
import { hostsInWords } from '../core/host-names.ts';
import { readNamedFile } from '../core/readable.ts';
import { listed } from '../core/words.ts';
import type { WebOptions } from '../engine/http/web-retry.ts';
import type { ClusterNeeds } from '../k3s/airgap/desired-images.ts';
import type { AirgapBundle } from '../k3s/facts/airgap-bundle.ts';
import { bundleOf } from '../k3s/facts/airgap-inspection.ts';
import { defaultOf } from '../k3s/inventory/variables.ts';
import { note, type OperationContext, type OperationNotice } from '../k3s/operation/context.ts';
import type { LoadedCluster } from '../k3s/operation/loaded-cluster.ts';
import {
  type ImageName,
  imagesInList,
  imageText,
  parseImageName,
} from '../k3s/registries/rules/image-name.ts';
import { type SelinuxTarget, selinuxTargets } from '../k3s/rules/selinux-source.ts';
import type { K3sArch } from '../k3s/rules/version.ts';
import { k3sArchitectures } from '../k3s/rules/version.ts';
import { parseChart } from './charts.ts';
import { chartsOf, imagesOfClusters, uniqueCharts } from './cluster-content.ts';
import {
  chartImagesUnknown,
  chartNeedsInternet,
  invalidRpmRepoFlag,
  rpmRepoWithoutTarget,
  selinuxFlagMissing,
  unknownArchitecture,
  unknownSelinuxTarget,
} from './error-codes.ts';
import { type InventoryNeeds, needsOfInventory } from './inventory-needs.ts';
import { type PullRequest, pullBundle } from './pull.ts';
import type { PullProgress } from './pull-context.ts';
import { type FleetRequest, parseFleet } from './pull-fleet.ts';
import type { SelinuxRequest } from './pull-selinux.ts';
import { readRegistriesFile } from './registries-file.ts';
import { resolveVersions } from './releases.ts';

export const defaultFolder = 'airgap';

/** Assumed for unreachable hosts; covers nearly all machines. */
const defaultArchitectures: readonly K3sArch[] = ['amd64', 'arm64'];

/** Unset options come from the inventory, from the existing bundle, or from the defaults. */
export interface PullOptions {
  readonly folder?: string;
  /** Versions, minors or channels. */
  readonly versions: readonly string[];
  /** Also the newest version of each minor in between. */
  readonly upgradePath: boolean;
  readonly architectures: readonly string[];
  readonly artifactUrl?: string;
  readonly channelsUrl?: string;
  readonly installScript?: string;
  readonly caFile?: string;
  /** Image names, or files that list them. */
  readonly images: readonly string[];
  readonly registriesFile?: string;
  readonly charts: readonly string[];
  readonly manifests: readonly string[];
  /** Systems such as `el9`. */
  readonly selinux: readonly string[];
  readonly selinuxUrl?: string;
  /** As `SYSTEM=URL`. */
  readonly rpmRepositories: readonly string[];
  readonly rpmKeys: readonly string[];
  /** Paths or URLs of standalone fleet binaries. */
  readonly fleetFiles: readonly string[];
  readonly concurrency: number;
  readonly signKeyFile?: string;
  readonly onProgress?: (progress: PullProgress) => void;
}

export interface PulledBundle {
  readonly folder: string;
  readonly bundle: AirgapBundle;
  /** Missing images, and the next steps for the user. */
  readonly notices: readonly OperationNotice[];
}

/** Downloads k3s and the other artifacts that the options or the inventory require into a directory. */
export async function pullAirgap(
  loaded: LoadedCluster | undefined,
  options: PullOptions,
  context: OperationContext,
): Promise<PulledBundle> {
  const needsHosts =
    options.architectures.length === 0 || options.selinux.length === 0 || options.upgradePath;
  const inventory = loaded && (await needsOfInventory(loaded, needsHosts, context));
  const onNote = (text: string): void => note(context, text);
  const web = {
    ...(options.caFile === undefined ? {} : { caFiles: [options.caFile] }),
    fix: 'Then run the same command again: the download resumes.',
    onRetry: onNote,
  };
  const request = await pullRequest(options, inventory, web);
  const { folder } = request;
  if (inventory !== undefined) noteAssumptions(inventory, request, context);
  const notices: OperationNotice[] = [];
  const moreImages: PullRequest['moreImages'] = async (files) => {
    const found = await imagesOfClusters(
      inventory?.clusters ?? [],
      folder,
      files,
      request.versions.at(-1)?.text,
    );
    notices.push(...missingImages(found).map((warning) => ({ kind: 'notice', warning }) as const));
    return found;
  };
  const isNew = (await bundleOf(folder)) === undefined;
  const bundle = await pullBundle(inventory === undefined ? request : { ...request, moreImages }, web, {
    onProgress: options.onProgress,
    onNote,
  });
  const advise = (message: string): void => void notices.push({ kind: 'note', message });
  if (isNew && request.fleet?.length === 0)
    advise(
      'The bundle does not include fleet itself, because this installation needs Node: add a standalone binary with --fleet.',
    );
  if (inventory !== undefined && inventory.packages.length > 0)
    advise(`Nodes install these packages from their distribution's mirror: ${inventory.packages.join(', ')}`);
  if (inventory !== undefined && inventory.folder === undefined)
    advise(`Now set airgap_dir: ${folder} in the inventory.`);
  return { folder, bundle, notices };
}

async function pullRequest(
  options: PullOptions,
  inventory: InventoryNeeds | undefined,
  web: WebOptions,
): Promise<PullRequest> {
  const { upgradePath, registriesFile } = options;
  const url = (variable: 'channels_url' | 'artifact_url' | 'k3s_install_url'): string =>
    inventory?.text(variable) ?? defaultOf(variable);
  const folder = options.folder ?? inventory?.folder ?? defaultFolder;
  const before = await bundleOf(folder);

  const ofClusters = [...(upgradePath ? (inventory?.running ?? []) : []), ...(inventory?.versions ?? [])];
  // Otherwise an existing bundle keeps its versions.
  const requested =
    [options.versions, ofClusters, before?.versions ?? ['stable']].find((some) => some.length > 0) ?? [];
  const channelsUrl = options.channelsUrl ?? url('channels_url');
  const versions = await resolveVersions(requested, upgradePath, channelsUrl, web);
  return {
    folder,
    versions,
    ...architecturesOf(options.architectures, before?.architectures, inventory),
    artifactUrl: options.artifactUrl ?? url('artifact_url'),
    installScript: options.installScript ?? inventory?.text('k3s_install_script') ?? url('k3s_install_url'),
    atOnce: options.concurrency,
    signKeyFile: options.signKeyFile,
    images: await imagesNamed(options.images),
    charts: uniqueCharts([
      ...options.charts.map(parseChart),
      ...(await Promise.all(inventory?.clusters.map(chartsOf) ?? [])).flat(),
    ]),
    manifests: options.manifests,
    fleet: await fleetFiles(options.fleetFiles),
    registries:
      registriesFile === undefined ? inventory?.registries : await readRegistriesFile(registriesFile),
    selinux: selinuxRequest(options, inventory),
  };
}

/** Reports the assumptions about unreachable hosts. */
function noteAssumptions(
  { unreachable, unreachableReason }: InventoryNeeds,
  { architectures, areArchitecturesAssumed, selinux }: PullRequest,
  context: OperationContext,
): void {
  const notes = [
    ...(areArchitecturesAssumed === true
      ? [`everything is fetched for ${listed(architectures)} (choose with --arch)`]
      : []),
    ...(selinux === undefined
      ? ['no SELinux packages are fetched (specify the systems with --selinux)']
      : []),
  ];
  if (unreachableReason !== undefined && notes.length > 0)
    note(
      context,
      `${hostsInWords(unreachable)} could not be queried (${unreachableReason}): ${notes.join('; ')}`,
    );
}

function missingImages({ unknown, online }: Pick<ClusterNeeds, 'unknown' | 'online'>): readonly Problem[] {
  return [
    ...unknown.map(({ by, because, isHelmMissing = false }) =>
      chartImagesUnknown({ by, because, isHelmMissing }),
    ),
    ...online.map(({ by, chart }) => chartNeedsInternet({ by, chart })),
  ];
}

/** Names of images, or files that list them. */
async function imagesNamed(named: readonly string[]): Promise<readonly ImageName[]> {
  const texts = await Promise.all(
    named.map(async (name) => {
      const isFile = (await stat(name).catch(() => undefined))?.isFile() === true;
      return isFile ? imagesInList(await readNamedFile(name)) : [name];
    }),
  );
  const images = texts.flat().map(parseImageName);
  return [...new Map(images.map((image) => [imageText(image), image])).values()];
}

/** The fleet binaries for the bundle: the named files, and the running executable if it is standalone. */
async function fleetFiles(named: readonly string[]): Promise<readonly FleetRequest[]> {
  const files = named.map(parseFleet);
  const { isSea } = await import('node:sea');
  const platform = isSea() ? localFleetPlatform() : undefined;
  if (platform === undefined || files.some((given) => given.platform === platform)) return files;
  return [{ source: process.execPath, name: fleetFileName(platform), platform }, ...files];
}

/** The target systems default to those of the hosts with SELinux. */
function selinuxRequest(options: PullOptions, given: InventoryNeeds | undefined): SelinuxRequest | undefined {
  const named = options.selinux.map(targetNamed);
  const targets = named.length > 0 ? named : (given?.selinux ?? []);
  const repository = given?.text('selinux_repo_url');
  const distribution = new Map<SelinuxTarget, readonly string[]>();
  for (const text of options.rpmRepositories) {
    const [, system = '', repository = ''] = /^([^=]+)=(https?:\/\/.+)$/.exec(text) ?? [];
    if (repository === '') throw usageError(invalidRpmRepoFlag({ value: text }));
    const target = targetNamed(system);
    distribution.set(target, [...(distribution.get(target) ?? []), repository]);
  }
  const without = [...distribution.keys()].find((target) => !targets.includes(target));
  if (without !== undefined) throw usageError(rpmRepoWithoutTarget({ target: without }));
  if (targets.length === 0) {
    if (options.selinuxUrl === undefined && options.rpmKeys.length === 0) return undefined;
    throw usageError(selinuxFlagMissing());
  }
  return {
    targets: [...new Set(targets)],
    policyUrl: options.selinuxUrl,
    policy:
      repository === undefined || options.selinuxUrl !== undefined
        ? undefined
        : { repository, key: given?.text('selinux_repo_key') },
    distribution,
    keys: options.rpmKeys,
  };
}

function targetNamed(name: string): SelinuxTarget {
  const target = selinuxTargets.find((each) => each === name);
  if (target !== undefined) return target;
  throw usageError(unknownSelinuxTarget({ name }));
}

function architecturesOf(
  named: readonly string[],
  before: readonly K3sArch[] | undefined,
  inventory: InventoryNeeds | undefined,
): Pick<PullRequest, 'architectures' | 'areArchitecturesAssumed'> {
  const chosen = named.map((name) => {
    const arch = k3sArchitectures.find((each) => each === name);
    if (arch === undefined) throw usageError(unknownArchitecture({ name }));
    return arch;
  });
  if (chosen.length > 0) return { architectures: [...new Set(chosen)] };
  const earlier = before === undefined || before.length === 0 ? undefined : before;
  if (inventory === undefined) return { architectures: earlier ?? ['amd64'] };
  const { unreachable, architectures } = inventory;
  if (unreachable.length === 0 && architectures.length > 0) return { architectures };
  return {
    architectures: [...new Set([...architectures, ...(earlier ?? defaultArchitectures)])],
    areArchitecturesAssumed: true,
  };
}
