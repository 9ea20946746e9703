import { extname, join } from 'node:path';
import type { FleetError } from '../../core/errors.ts';
import { invisibleCharacterIn } from '../../core/look-alikes.ts';
import { SourceText } from '../../core/source-text.ts';
import type { WrittenValue } from '../../engine/written-value.ts';
import { asSecrets } from '../jinja/secretly.ts';
import { varsFileEndsInTxt, varsFolderIsFile, varsNameWithLookAlike, varsNotDict } from './error-codes.ts';
import { type InventoryReader, writtenValue } from './inventory-reader.ts';

export const YAML_EXTENSIONS = ['.yml', '.yaml', '.json'];

export type VarLayer = ReadonlyMap<string, WrittenValue>;

/** The variables in the `group_vars` and `host_vars` of a folder, by group and by host. */
export interface VarsOfFolder {
  readonly groups: ReadonlyMap<string, VarLayer>;
  readonly hosts: ReadonlyMap<string, VarLayer>;
  /** What is wrong in the files of the implicit localhost, such as a missing vault password. It matters only if that host is used. */
  readonly localhostErrors: readonly FleetError[];
}

/**
 * Reads a `group_vars` or `host_vars` directory, by group or host name. As in Ansible, the first that exists is used: `NAME` (a
 * file, or a directory of files), `NAME.yml`, `NAME.yaml` or `NAME.json`.
 */
export async function readVarsFolder(
  reader: InventoryReader,
  folder: string,
  names: Iterable<string>,
): Promise<ReadonlyMap<string, VarLayer>> {
  const layers = new Map<string, VarLayer>();
  const kind = await reader.files.kind(folder);
  if (kind === 'file') {
    reader.findings.warn({ ...varsFolderIsFile({ path: folder }), where: { file: folder } });
  }
  if (kind !== 'folder') return layers;
  // Older macOS versions store file names decomposed (NFD), and git preserves that.
  const entries = new Map((await listed(reader, folder)).map((entry) => [entry.normalize(), entry]));
  for (const name of names) {
    // A name with a slash, such as the path of a chroot, must not lead out of the folder.
    if (name.includes('/') || name === '.' || name === '..') continue;
    const found = ['', ...YAML_EXTENSIONS]
      .map((extension) => entries.get((name + extension).normalize()))
      .find((entry) => entry !== undefined);
    if (found === undefined) {
      const hidden = YAML_EXTENSIONS.map((extension) => `${name}${extension}.txt`).find((entry) =>
        entries.has(entry),
      );
      if (hidden !== undefined) refuseHidden(reader, join(folder, hidden));
      continue;
    }
    const layer = new Map<string, WrittenValue>();
    for (const file of await varsFiles(reader, join(folder, found))) {
      for (const [key, value] of await readVarsFile(reader, file)) layer.set(key, value);
    }
    layers.set(name, layer);
  }
  return layers;
}

/** Windows editors append `.txt`, and Explorer hides it. */
function refuseHidden(reader: InventoryReader, path: string): void {
  reader.findings.error({ ...varsFileEndsInTxt({ path }), where: { file: path } });
}

/**
 * Whether Ansible reads an entry of a folder of variables (`group_vars/NAME/`, `vars/main/` of a role): files with these extensions
 * or none, and folders without one. Hidden and backup files are left out.
 */
export function mayHoldVariables(entry: string, isFolder: boolean): boolean {
  if (entry.startsWith('.') || entry.endsWith('~')) return false;
  const extension = extname(entry);
  return extension === '' || (!isFolder && YAML_EXTENSIONS.includes(extension));
}

async function listed({ files, findings }: InventoryReader, folder: string): Promise<readonly string[]> {
  return (await findings.gatherFrom(files.list(folder))) ?? [];
}

/** The file at a path, or the files of variables in a folder and its subfolders, in the order of their names. */
async function varsFiles(reader: InventoryReader, path: string, depth = 0): Promise<readonly string[]> {
  if ((await reader.files.kind(path)) !== 'folder') return [path];
  if (depth > 20) return [];
  const files: string[] = [];
  for (const entry of await listed(reader, path)) {
    const full = join(path, entry);
    if (mayHoldVariables(entry, (await reader.files.kind(full)) === 'folder'))
      files.push(...(await varsFiles(reader, full, depth + 1)));
  }
  return files;
}

/** The variables of a YAML or JSON file, which ansible-vault or sops may have encrypted. */
export async function readVarsFile(reader: InventoryReader, path: string): Promise<VarLayer> {
  const read = await reader.text(path);
  if (read === undefined) return new Map();
  const source = new SourceText(path, read.text);
  const { entries, value = null } = reader.explaining(source, () => reader.yaml(source)) ?? {};
  if (entries === undefined && value !== null) {
    reader.findings.error({ ...varsNotDict({ path }), where: { file: path, line: 1 } });
  }
  if (entries?.some(({ key, node }) => key === 'sops' && isSopsBlock(node.value))) {
    const plain = await reader.sops(path);
    const file = plain === undefined ? undefined : reader.yaml(new SourceText(path, plain));
    // The lines of the decrypted text differ from those of the file.
    return new Map(
      file?.entries?.map(({ key, node }) => [key, { value: asSecrets(node.value), where: { file: path } }]),
    );
  }
  for (const { key, keyPlace } of entries ?? []) {
    const invisible = invisibleCharacterIn(key);
    if (invisible !== undefined) {
      reader.findings.error({
        ...varsNameWithLookAlike({ name: key, lookAlike: invisible }),
        where: keyPlace,
      });
    }
  }
  return new Map(
    entries?.map((entry) => {
      const written = writtenValue(entry);
      return [entry.key, read.encrypted ? { ...written, value: asSecrets(written.value) } : written];
    }),
  );
}

function isSopsBlock(value: unknown): boolean {
  return value !== null && typeof value === 'object' && 'mac' in value && 'version' in value;
}
