import { sha256Of } from '../../ansible/facts/file.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Action, Origin } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { change, type HostView, type Refuse, refuse, refuseWith, unchanged } from '../../engine/step.ts';
import { downloadCommand } from '../../engine/transfer/download-script.ts';
import { type AirgapFile, binaryIn } from '../facts/airgap-folder.ts';
import {
  type InstalledBinary,
  installedBinary,
  type StagedBinaries,
  stagedBinaries,
} from '../facts/binary.ts';
import { withPlannedInputs } from '../facts/in-use.ts';
import { isBlank, type ServerData } from '../facts/server-data.ts';
import { replacesData } from '../inventory/operation-inputs.ts';
import { k3sNode } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askAirgapFolder, askRelease, askServerData, askService } from '../node-view/queries.ts';
import { binaryPath, stagedFolder } from '../rules/paths.ts';
import {
  archOf,
  binaryName,
  compareVersions,
  type K3sArch,
  type K3sVersion,
  upgradeProblem,
} from '../rules/version.ts';
import { versionFilter } from '../rules/version-line.ts';
import { restoreLabels } from './selinux-labels.ts';
import { releaseOptions, transferOptions } from './upload-options.ts';

/** The installed and desired versions, and the sources of the binary. */
export interface ObservedBinary {
  readonly installed: InstalledBinary;
  readonly staged: StagedBinaries;
  readonly wanted: K3sVersion;
  readonly airgap: readonly AirgapFile[];
  readonly data: ServerData;
}

/** A rename replaces the file, so that a running k3s continues with the old one until its restart. */
export const k3sBinaryStep = nodeStep({
  name: 'k3s_binary',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'wave', errorsFrom: 'version' } },
  onlyFiles: true,
  summary:
    '/usr/local/bin/k3s is the version in k3s_version for the architecture of the host. It is verified with the published sha256, or comes from airgap_dir.',
  does: 'install k3s',
  look: (node, _host) => ({ ...binaryQueries(node), inUse: askService(node) }),
  plan(observed, node, host) {
    const { installed, wanted } = observed;
    if (isRelease(installed, wanted)) return unchanged(`${wanted.text} is installed`);
    const transfer = binaryTransfer(host, observed);
    if ('verdict' in transfer) return transfer;
    const { stagedFile } = transfer;
    const action = isStaged(stagedFile, observed) ? swap(stagedFile, node) : transfer.to(binaryPath);
    return change(becauseOf(installed, wanted), [action], {
      does: [installationPhrase(installed.version, wanted)],
      diff: [{ subject: binaryPath, before: installed.version?.text, after: wanted.text }],
      ...(installed.version !== undefined && compareVersions(installed.version, wanted) > 0
        ? { dangers: [downgrade(installed.version, wanted)] }
        : {}),
      after: {
        installed: { machine: installed.machine, version: wanted },
        staged: new Map(),
        inUse: withPlannedInputs(observed.inUse, {
          [binaryPath]: [installed.version === undefined ? 'binary' : 'version'],
        }),
      },
    });
  },
});

/**
 * Uses a rename, and a new timestamp that shows that k3s must restart. A rename keeps the SELinux label of the old
 * path, with which k3s would run in the wrong domain.
 */
function swap(stagedFile: string, node: K3sNodeView): Action {
  return {
    kind: 'run',
    what: `replace ${binaryPath} with the staged binary`,
    danger: 'none',
    script: sh`touch ${stagedFile} && mv -f ${stagedFile} ${binaryPath} && rm -rf ${stagedFolder} || exit 1
${restoreLabels(node.settings)}`,
  };
}

/**
 * The path of a staged binary depends on its source, because files with the same version may differ.
 * @param source a URL, or the result of `fileSource`
 */
export function stagedFrom(source: string): string {
  return `${stagedFolder}/${sha256Of(source).slice(0, 16)}`;
}

export function fileSource({ path, sizeBytes }: Pick<AirgapFile, 'path' | 'sizeBytes'>): string {
  return `${path} ${sizeBytes}`;
}

export function isStaged(stagedFile: string, { staged, wanted }: ObservedBinary): boolean {
  const version = staged.get(stagedFile.slice(stagedFolder.length + 1));
  return version !== undefined && compareVersions(version, wanted) === 0;
}

export function binaryQueries(node: K3sNodeView) {
  return {
    installed: ask(installedBinary),
    staged: ask(stagedBinaries),
    wanted: askRelease(node),
    airgap: askAirgapFolder(node),
    data: askServerData(node),
  };
}

export function isRelease({ version }: InstalledBinary, desired: K3sVersion): boolean {
  return version !== undefined && compareVersions(version, desired) === 0;
}

/** Refuses a version that a server with data cannot run. Damaged data counts: it may be repaired, and may be the last copy. */
export function whyNotRelease(
  host: HostView,
  { installed, wanted, data }: ObservedBinary,
): Refuse | undefined {
  const isMember = k3sNode(host).role === 'server' && !isBlank(data) && !replacesData(host);
  const problem =
    isMember && installed.version !== undefined ? upgradeProblem(installed.version, wanted) : undefined;
  return problem && refuseWith(problem);
}

/** How the desired binary gets to the host. */
interface BinaryTransfer {
  readonly stagedFile: string;
  /** Unknown before a download. */
  readonly sizeBytes?: number;
  /** @param did describes the way that a release has taken, if the run chooses it */
  to(path: string, did?: (origin: Origin) => string): Action;
}

export function binaryTransfer(host: HostView, observed: ObservedBinary): BinaryTransfer | Refuse {
  const { installed } = observed;
  const arch = archOf(installed.machine);
  if (arch === undefined) {
    return refuse(
      `k3s publishes no binary for ${installed.machine}`,
      'Use an x86_64, aarch64 or armv7 host.',
    );
  }
  return whyNotRelease(host, observed) ?? transferFor(host, observed, arch);
}

function downgrade(installed: K3sVersion, desired: K3sVersion): KnownDanger {
  return {
    kind: 'downgrades',
    subject: dangerSubject('k3s-downgrade', installed.text, desired.text),
    what: `replace k3s ${installed.text} with the older ${desired.text}`,
  };
}

function installationPhrase(installed: K3sVersion | undefined, desired: K3sVersion): string {
  if (installed === undefined) return `install k3s ${desired.text}`;
  // The old version runs until the restart.
  return `replace the binary of k3s ${installed.text} with ${desired.text}`;
}

function becauseOf(installed: InstalledBinary, desired: K3sVersion): string {
  if (installed.version !== undefined)
    return `${installed.version.text} is installed, the desired version is ${desired.text}`;
  return installed.broken === undefined
    ? `k3s is not installed, the desired version is ${desired.text}`
    : `the installed k3s does not run (${installed.broken})`;
}

function transferFor(host: HostView, observed: ObservedBinary, arch: K3sArch): BinaryTransfer | Refuse {
  const node = k3sNode(host);
  const { settings } = node;
  const attributes = { mode: '0755', owner: 'root', group: 'root' } as const;
  if (settings.airgapDir !== undefined) {
    const file = binaryIn(observed.airgap, arch, observed.wanted.text);
    if (file === undefined)
      return refuse(
        `airgap_dir ${settings.airgapDir} contains no k3s binary for ${arch} of ${observed.wanted.text}`,
        'Add the file to airgap_dir, or remove airgap_dir to download it.',
      );
    return {
      stagedFile: stagedFrom(fileSource(file)),
      sizeBytes: file.sizeBytes,
      to: (path) => ({
        kind: 'upload',
        source: { from: 'file', path: file.path },
        path,
        ...attributes,
        ...transferOptions(node, host),
        validate: (staged) => isReleaseScript(staged, observed.wanted),
      }),
    };
  }
  const base = `${settings.artifactUrl.replace(/\/+$/, '')}/${encodeURIComponent(observed.wanted.text)}`;
  const url = `${base}/${binaryName(arch)}`;
  const sums = { url: `${base}/sha256sum-${arch}.txt`, name: binaryName(arch) };
  return {
    stagedFile: stagedFrom(url),
    to: (path, did) =>
      settings.binarySource === 'node'
        ? downloadOnNode(url, sums, path, settings.downloadTimeoutS)
        : {
            kind: 'upload',
            source: { from: 'release', url, sums },
            path,
            ...attributes,
            ...releaseOptions(node, host, url, did),
          },
  };
}

/** The file name in `airgap_dir` may not match the content, so the binary's `--version` is checked. */
function isReleaseScript(staged: string, desired: K3sVersion): ShellScript {
  return sh`said=$(${staged} --version 2>&1) || { echo "it does not run: $said"; exit 1; }
[ "$(printf '%s\\n' "$said" | ${versionFilter})" = ${desired.text} ] || { echo ${`it is not ${desired.text}`}", it says $said"; exit 1; }`;
}

/** For hosts with a fast connection: they download the binary and verify it with the published checksums. */
function downloadOnNode(
  url: string,
  sums: { readonly url: string; readonly name: string },
  path: string,
  timeoutS: number,
): Action {
  const retries = 4;
  return {
    kind: 'run',
    what: `fetch ${url} on the host and verify it`,
    danger: 'none',
    survives: true,
    deadlineMs: timeoutS * 1000,
    script: sh`set -e; umask 077
temporary=${`${path}.fleet-download~`}; trap 'rm -f "$temporary" "$temporary.sums"' EXIT
( ${downloadCommand(sums.url, sh`"$temporary.sums"`, retries)} )
sum=$(awk -v name=${sums.name} '$2 == name || $2 == "*" name { print $1 }' "$temporary.sums")
[ -n "$sum" ] || { echo ${`${sums.url} holds no sha256 for ${sums.name}`} >&2; exit 1; }
( ${downloadCommand(url, sh`"$temporary"`, retries)} )
if command -v openssl > /dev/null; then got=$(openssl dgst -sha256 -r "$temporary"); else got=$(sha256sum "$temporary"); fi
[ "\${got%% *}" = "$sum" ] || { echo ${`${url} has another sha256 than published`}": \${got%% *}" >&2; exit 1; }
chown root:root "$temporary"; chmod 0755 "$temporary"; sync "$temporary" 2> /dev/null || sync
mv -f "$temporary" ${path}`,
  };
}
