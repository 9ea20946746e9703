import { join } from 'node:path';
import { writeAtomically } from '../core/atomic-write.ts';
import { usageError } from '../core/errors.ts';
import { partOf } from '../engine/http/web.ts';
import { type AirgapBundle, type BundleFile, bundleListName } from '../k3s/facts/airgap-bundle.ts';
import { bundleOf } from '../k3s/facts/airgap-inspection.ts';
import { compareVersions, type K3sArch, mustParseVersion } from '../k3s/rules/version.ts';
import { bundleListMissing } from './error-codes.ts';

/** Writes a file so that it is complete or absent, also after a power cut. */
export async function writeWhole(path: string, content: string | Buffer, mode = 0o644): Promise<void> {
  await writeAtomically(path, content, mode, partOf(path));
}

/** The bundle.json for these files, with their versions and architectures. */
export function listOf(files: readonly BundleFile[], origin: string, madeAt: Date): AirgapBundle {
  const named = new Set(files.flatMap(({ version }) => (version === undefined ? [] : [version])));
  const versions = [...named].map(mustParseVersion).sort(compareVersions);
  const architectures = new Set(files.flatMap(({ arch }) => (arch === undefined ? [] : [arch as K3sArch])));
  return {
    format: 2,
    madeAt: madeAt.toISOString(),
    origin,
    versions: versions.map(({ text }) => text),
    architectures: [...architectures].sort(),
    files: [...files].sort((a, b) => (a.path < b.path ? -1 : 1)),
  };
}

/** @returns the text that was written */
export async function writeList(folder: string, bundle: AirgapBundle): Promise<string> {
  const text = `${JSON.stringify(bundle, undefined, 2)}\n`;
  await writeWhole(join(folder, bundleListName), text);
  return text;
}

/** Reads bundle.json. @throws FleetError NO_BUNDLE, AIRGAP_BUNDLE */
export async function requireBundleList(folder: string): Promise<AirgapBundle> {
  const bundle = await bundleOf(folder);
  if (bundle !== undefined) return bundle;
  throw usageError({ ...bundleListMissing({ folder }), where: { file: folder } });
}
