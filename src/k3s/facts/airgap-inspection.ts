import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FleetError } from '../../core/errors.ts';
import { headOf } from '../../core/placeholder-file.ts';
import type { ControlFact } from '../../engine/fact.ts';
import { cachedStringsIn, localFile } from '../../engine/transfer/local-file.ts';
import type { K3sArch } from '../rules/version.ts';
import { type AirgapBundle, bundleListName, parseBundle } from './airgap-bundle.ts';
import { damageOf } from './airgap-damage.ts';
import {
  type AirgapFile,
  airgapFolder,
  baseName,
  isBinary,
  isInstallScript,
  releaseFolders,
} from './airgap-folder.ts';
import { bundleIndexUnreadable } from './error-codes.ts';

/** The content of one file in an airgap folder. */
export interface InspectedFile {
  readonly sha256: string;
  /** The published checksum, and the file that lists it. */
  readonly published?: { readonly sha256: string; readonly by: string };
  /** For binaries: the processor, `any` for a script, `undefined` if the file is not a program. */
  readonly machine?: K3sArch | 'other' | 'any';
  /**
   * For binaries: the k3s version strings in the file, one of which is the binary's version; empty for scripts. For archives: the
   * versions whose checksums list the content.
   */
  readonly releases?: readonly string[];
  /** For files other than image archives: why the content is not what the name says. */
  readonly damage?: string;
}

export interface AirgapInspection {
  /** `undefined` for a manually assembled directory. */
  readonly bundle: AirgapBundle | undefined;
  /** By name. */
  readonly files: ReadonlyMap<string, InspectedFile>;
}

export const nothingInspected: ControlFact<AirgapInspection> = {
  key: 'airgap-inspection:',
  read: async () => ({ bundle: undefined, files: new Map() }),
};

/** Reads every file that fleet could send to a node. @throws FleetError AIRGAP_DIR, AIRGAP_BUNDLE */
export function airgapInspection(folder: string): ControlFact<AirgapInspection> {
  return {
    key: `airgap-inspection:${folder}`,
    lasts: 'until-local-action',
    read: async () => {
      const files = await airgapFolder(folder).read();
      const bundle = await bundleOf(folder);
      const lists = await checksumLists(files, bundle);
      const found = new Map(
        await Promise.all(
          files
            .filter((file) => kindOf(file) !== undefined)
            .map(async (file) => [file, await inspect(file)] as const),
        ),
      );
      const inspected = [...found].map(([file, content]): [string, InspectedFile] => {
        const published = lists.flatMap(({ by, sums }) => {
          const sha256 = sums.get(file.name);
          return sha256 === undefined ? [] : [{ sha256, by }];
        });
        const releases =
          kindOf(file) === 'archive'
            ? releasesListing(content.sha256, lists, [...found.values()])
            : content.releases;
        return [file.name, { ...content, releases, published: published.at(-1) }];
      });
      return { bundle, files: new Map(inspected) };
    },
  };
}

/** The bundle index; `undefined` if the directory has none. @throws FleetError AIRGAP_BUNDLE */
export async function bundleOf(folder: string): Promise<AirgapBundle | undefined> {
  const path = join(folder, bundleListName);
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw new FleetError({
      ...bundleIndexUnreadable({ path, reason: error.message }),
      where: { file: path },
      cause: error,
    });
  });
  return text === undefined ? undefined : parseBundle(text, path);
}

function kindOf(file: AirgapFile): 'binary' | 'archive' | 'script' | 'other' | undefined {
  const base = baseName(file);
  if (file.name.startsWith('fleet/')) return undefined;
  if (/^(charts|manifests|selinux)\//.test(file.name) || base.endsWith('.rpm')) return 'other';
  if (isBinary(file)) return 'binary';
  if (/\.tar(\.\w+)?$|\.(tgz|tbz|tzst|txz|tlz)$/.test(base)) return 'archive';
  return isInstallScript(file) ? 'script' : undefined;
}

async function inspect(file: AirgapFile): Promise<InspectedFile> {
  const { sha256 } = await localFile(file.path);
  switch (kindOf(file)) {
    case 'binary': {
      const machine = await machineOf(file.path);
      return {
        sha256,
        machine,
        damage: await damageOf(file),
        releases:
          machine === 'any'
            ? []
            : await cachedStringsIn(file.path, 'releases', () => releasesNamedIn(file.path)),
      };
    }
    case 'archive':
      return { sha256 };
    default:
      return { sha256, damage: await damageOf(file) };
  }
}

/** Checksums that were published together. */
interface ChecksumList {
  /** The file that has them. */
  readonly by: string;
  /** `undefined` if only the listed binary can tell. */
  readonly release: string | undefined;
  /** By the name of the file in the folder. */
  readonly sums: ReadonlyMap<string, string>;
}

/** The checksums in the bundle index, or else in the checksum files of the releases. */
async function checksumLists(
  files: readonly AirgapFile[],
  bundle: AirgapBundle | undefined,
): Promise<readonly ChecksumList[]> {
  if (bundle !== undefined) {
    return bundle.files.map(({ path, sha256, version }) => ({
      by: bundleListName,
      release: version,
      sums: new Map([[path, sha256]]),
    }));
  }
  const lists = files.filter((file) => /^sha256sum-(amd64|arm64|arm)\.txt$/.test(baseName(file)));
  return Promise.all(
    lists.map(async (list): Promise<ChecksumList> => {
      const folder = list.name.slice(0, -baseName(list).length);
      const sums = new Map<string, string>();
      for (const line of (await readFile(list.path, 'utf8')).split('\n')) {
        const [, sha256, name] = /^([0-9a-f]{64})\s+\*?(\S+)$/.exec(line.trim()) ?? [];
        if (sha256 === undefined || name === undefined) continue;
        sums.set(`${folder}${name}`, sha256);
        // Other names for the same files, from k3s-ansible.
        if (name === 'k3s') sums.set(`${folder}k3s-amd64`, sha256);
        if (name === 'k3s-armhf') sums.set(`${folder}k3s-arm`, sha256);
      }
      return { by: list.name, release: releaseFolders([list])[0], sums };
    }),
  );
}

/** The versions that published a file with this checksum, under any name. */
function releasesListing(
  sha256: string,
  lists: readonly ChecksumList[],
  files: readonly InspectedFile[],
): readonly string[] {
  const releases = lists.flatMap(({ release, sums }) => {
    const listed = [...sums.values()];
    if (!listed.includes(sha256)) return [];
    return release ?? files.flatMap((file) => (listed.includes(file.sha256) ? (file.releases ?? []) : []));
  });
  return [...new Set(releases)];
}

/** Reads e_machine of the ELF header. @see https://refspecs.linuxfoundation.org/elf/gabi4+/ch4.eheader.html */
async function machineOf(path: string): Promise<InspectedFile['machine']> {
  const head = await headOf(path);
  if (head.toString('latin1', 0, 2) === '#!') return 'any';
  if (head.length < 20 || head.toString('latin1', 0, 4) !== '\x7fELF') return undefined;
  const machine = head[5] === 2 ? head.readUInt16BE(18) : head.readUInt16LE(18);
  return ({ 62: 'amd64', 183: 'arm64', 40: 'arm' } as const)[machine] ?? 'other';
}

/** Finds the version strings that Go links into a binary. The chunks overlap by more than the length of a version. */
async function releasesNamedIn(path: string): Promise<readonly string[]> {
  const found = new Set<string>();
  const handle = await open(path, 'r');
  const overlap = 64;
  const piece = Buffer.alloc(4 * 1024 * 1024);
  try {
    for (let at = 0; ; at += piece.length - overlap) {
      const { bytesRead } = await handle.read(piece, 0, piece.length, at);
      for (let mark = piece.indexOf('+k3s'); mark !== -1 && mark < bytesRead; ) {
        const before = piece.toString('latin1', Math.max(0, mark - 40), mark);
        const after = piece.toString('latin1', mark, Math.min(bytesRead, mark + 8));
        const [numbers] = /v1\.\d+\.\d+(?:-[0-9A-Za-z.]+)?$/.exec(before) ?? [];
        const [build] = /^\+k3s\d+/.exec(after) ?? [];
        if (numbers !== undefined && build !== undefined) found.add(`${numbers}${build}`);
        mark = piece.indexOf('+k3s', mark + 1);
      }
      if (bytesRead < piece.length) return [...found].sort();
    }
  } finally {
    await handle.close();
  }
}
