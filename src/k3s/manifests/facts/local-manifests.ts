import { readFile } from 'node:fs/promises';
import { basename, isAbsolute, resolve } from 'node:path';
import { candidatesFor } from '../../../ansible/facts/control-file.ts';
import { sha256Of } from '../../../ansible/facts/file.ts';
import { isFile, isFolder } from '../../../ansible/inventory/control-machine.ts';
import { type FleetError, usageError } from '../../../core/errors.ts';
import { explainedError } from '../../../core/look-alikes.ts';
import { SourceText } from '../../../core/source-text.ts';
import { whyFailed } from '../../../core/system-failure.ts';
import { withoutComments } from '../../../core/user-text.ts';
import type { ControlFact } from '../../../engine/fact.ts';
import type { HostView } from '../../../engine/step.ts';
import { airgapFolder, manifestsIn } from '../../facts/airgap-folder.ts';
import { isManifest } from '../../rules/addons.ts';
import { yamlTextOf } from '../../rules/local-text.ts';
import {
  manifestInvalid,
  manifestIsDirectory,
  manifestNotFound,
  manifestUnreadable,
} from '../error-codes.ts';
import { parseManifest } from '../rules/manifest-objects.ts';

export interface LocalManifest {
  readonly path: string;
  readonly content: string;
  readonly sha256: string;
}

export type LocalManifests = readonly LocalManifest[];

type SearchContext = Pick<HostView, 'vars' | 'searchPath'>;

/**
 * Files on the control node.
 * @throws FleetError FILE_UNREADABLE
 */
export function localManifests(paths: readonly string[], host: SearchContext): ControlFact<LocalManifests> {
  const searched = paths.map((path) => manifestCandidates(path, host));
  return {
    key: `manifests:${JSON.stringify(searched)}`,
    read: () => Promise.all(paths.map((path, index) => readManifest(path, searched[index] ?? []))),
  };
}

/** Where a manifest is searched. A relative path means a file beside the inventory, or else one on the search path of the playbook. */
export function manifestCandidates(path: string, { vars, searchPath }: SearchContext): readonly string[] {
  if (!isRelative(path)) return candidatesFor(path, [], undefined);
  const folder = vars.get('inventory_dir');
  const places = candidatesFor(path, searchPath, 'files');
  return [...new Set([...(typeof folder === 'string' ? [resolve(folder, path)] : []), ...places])];
}

function isRelative(path: string): boolean {
  return !isAbsolute(path) && !path.startsWith('~/');
}

/** @throws FleetError AIRGAP_DIR, FILE_UNREADABLE */
export function airgapManifests(folder: string | undefined): ControlFact<LocalManifests> {
  return {
    key: `manifests-of:${folder ?? ''}`,
    read: async () => {
      const files = folder === undefined ? [] : manifestsIn(await airgapFolder(folder).read());
      return Promise.all(files.map(({ path }) => readManifest(path, [path])));
    },
  };
}

/** Why k3s could not parse a manifest. Empty for a file that k3s ignores because of its name. */
export function manifestErrors({ path, content }: LocalManifest): readonly FleetError[] {
  if (!isManifest(basename(path))) return [];
  const text = content.replace(/^\ufeff/, '');
  const source = new SourceText(path, text);
  const errors = parseManifest(text).problems.map(({ because, offset }) =>
    usageError({
      ...manifestInvalid({ name: basename(path), reason: because }),
      where: source.place(offset),
    }),
  );
  return errors.map((error) => explainedError(error, source));
}

/** k3s accepts a byte order mark before an object. The mark is kept, so that a file already on the servers does not count as changed. */
function contentOf(bytes: Buffer, path: string): string {
  const text = yamlTextOf(bytes, path);
  const hasMark = bytes.toString('utf8', 0, 3) === '\ufeff';
  const [firstDocument = ''] = text.split(/^---/m, 1);
  return hasMark && (firstDocument === '' || withoutComments(firstDocument).trim() !== '')
    ? `\ufeff${text}`
    : text;
}

async function readManifest(named: string, candidates: readonly string[]): Promise<LocalManifest> {
  for (const path of candidates) {
    if (!isFile(path)) continue;
    const bytes = await readFile(path).catch((cause: unknown) => {
      throw usageError({ ...manifestUnreadable({ path, reason: whyFailed(cause) }), cause });
    });
    const content = contentOf(bytes, path);
    return { path, content, sha256: sha256Of(content) };
  }
  if (candidates.some(isFolder)) throw usageError(manifestIsDirectory({ path: named }));
  throw usageError(manifestNotFound({ path: named, searched: candidates }));
}
