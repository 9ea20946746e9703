import { basename, isAbsolute, resolve } from 'node:path';
import { candidatesFor } from '../../../ansible/facts/control-file.ts';
import { sha256Of } from '../../../ansible/facts/file.ts';
import { isFolder, stateOf } from '../../../ansible/inventory/control-machine.ts';
import { type Encryption, lookAlikesIn, placeIn } from '../../../ansible/inventory/encrypted-file.ts';
import { withKnownCause } from '../../../ansible/jinja/yaml-finding.ts';
import { type FleetError, usageError } from '../../../core/errors.ts';
import { explainedError } from '../../../core/look-alikes.ts';
import { type FileKind, readRegularFile, userFile } from '../../../core/readable.ts';
import { reveal, Secret } from '../../../core/secrets/secret.ts';
import { SourceText } from '../../../core/source-text.ts';
import { withoutComments } from '../../../core/user-text.ts';
import type { ControlFact } from '../../../engine/fact.ts';
import type { HostView } from '../../../engine/step.ts';
import { airgapFolder, manifestsIn } from '../../facts/airgap-folder.ts';
import { isManifest } from '../../rules/addons.ts';
import { localYamlFile } from '../../rules/local-text.ts';
import {
  manifestInvalid,
  manifestIsDirectory,
  manifestNotFound,
  manifestUnreadable,
} from '../error-codes.ts';
import { parseManifest } from '../rules/manifest-objects.ts';

export interface LocalManifest {
  readonly path: string;
  /** A Secret if the file is encrypted. */
  readonly content: string | Secret;
  readonly encryption?: Encryption;
  readonly sha256: string;
}

export type LocalManifests = readonly LocalManifest[];

type SearchContext = Pick<HostView, 'vars' | 'searchPath' | 'decrypt'>;

/**
 * Files on the control node.
 * @throws FleetError FILE_UNREADABLE
 */
export function localManifests(paths: readonly string[], host: SearchContext): ControlFact<LocalManifests> {
  const searched = paths.map((path) => manifestCandidates(path, host));
  return {
    key: `manifests:${JSON.stringify(searched)}`,
    read: () => Promise.all(paths.map((path, index) => readManifest(path, searched[index] ?? [], host))),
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
export function airgapManifests(
  folder: string | undefined,
  host: Pick<HostView, 'decrypt'>,
): ControlFact<LocalManifests> {
  return {
    key: `manifests-of:${folder ?? ''}`,
    read: async () => {
      const files = folder === undefined ? [] : manifestsIn(await airgapFolder(folder).read());
      return Promise.all(files.map(({ path }) => readManifest(path, [path], host)));
    },
  };
}

/** Why k3s could not parse a manifest. Empty for a file that k3s ignores because of its name. */
export function manifestErrors({ path, content, encryption }: LocalManifest): readonly FleetError[] {
  if (!isManifest(basename(path))) return [];
  const source = new SourceText(path, reveal(content).replace(/^\ufeff/, ''));
  const problems = parseManifest(source.text).problems.filter(
    ({ finding }) => finding?.kind !== 'look-alike' || lookAlikesIn(encryption) !== 'ignored',
  );
  return problems.map(({ because, offset, finding }) => {
    const error = usageError({
      ...withKnownCause(manifestInvalid({ name: basename(path), reason: because }), finding),
      where: placeIn({ source, encryption }, offset),
    });
    return finding === undefined ? explainedError(error, source) : error;
  });
}

/** k3s accepts a byte order mark before an object. The mark is kept, so that a file already on the servers does not count as changed. */
function withMarkOf(bytes: Buffer, text: string): string {
  if (bytes.toString('utf8', 0, 3) !== '\ufeff') return text;
  const [firstDocument = ''] = text.split(/^---/m, 1);
  return firstDocument === '' || withoutComments(firstDocument).trim() !== '' ? `\ufeff${text}` : text;
}

const manifestFile: FileKind = { ...userFile, unreadable: manifestUnreadable };

async function readManifest(
  named: string,
  candidates: readonly string[],
  { decrypt }: Pick<HostView, 'decrypt'>,
): Promise<LocalManifest> {
  const path = candidates.find((candidate) => ['file', 'other'].includes(stateOf(candidate).kind));
  if (path === undefined) {
    if (candidates.some(isFolder)) throw usageError(manifestIsDirectory({ path: named }));
    throw usageError(manifestNotFound({ path: named, searched: candidates }));
  }
  const bytes = readRegularFile(path, manifestFile);
  const { source, encryption, secret } = localYamlFile(bytes, path, decrypt);
  const content =
    secret === undefined ? withMarkOf(bytes, source.text) : new Secret(source.text, { parts: secret.parts });
  return { path, content, encryption, sha256: sha256Of(reveal(content)) };
}
