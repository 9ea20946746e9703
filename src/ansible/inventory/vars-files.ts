import { extname, join } from 'node:path';
import type { FleetError } from '../../core/errors.ts';
import { invisibleCharacterIn } from '../../core/look-alikes.ts';
import type { WrittenValue } from '../../engine/written-value.ts';
import type { YamlEntry } from '../jinja/yaml-node.ts';
import { realPath, stateOf } from './control-machine.ts';
import { hasOwnLines, type PlainFile, withDecryptedSecrets } from './encrypted-file.ts';
import { varsFileEndsInTxt, varsFolderIsFile, varsNameWithLookAlike, varsNotDict } from './error-codes.ts';
import { firstVisits } from './first-visits.ts';
import { inventoryFile } from './inventory-files.ts';
import { type InventoryReader, writtenValue } from './inventory-reader.ts';

export const YAML_EXTENSIONS = ['.yml', '.yaml', '.json'];
/** In the order in which Ansible's vars plugin community.sops tries them. */
export const SOPS_EXTENSIONS = ['.sops.yaml', '.sops.yml', '.sops.json'];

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
 * file, or a directory of files), `NAME.yml`, `NAME.yaml` or `NAME.json`. As with the plugin community.sops, the first `NAME.sops.*`
 * overrides these, and the `*.sops.*` files in the directory override all.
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
    const firstWith = (extensions: readonly string[]): string | undefined =>
      extensions
        .map((extension) => entries.get((name + extension).normalize()))
        .find((entry) => entry !== undefined);
    const [plain, ofSops] = [firstWith(['', ...YAML_EXTENSIONS]), firstWith(SOPS_EXTENSIONS)];
    for (const extensions of [...(plain ? [] : [YAML_EXTENSIONS]), ...(ofSops ? [] : [SOPS_EXTENSIONS])]) {
      const hidden = firstWith(extensions.map((extension) => `${extension}.txt`));
      if (hidden !== undefined) refuseHidden(reader, join(folder, hidden));
    }
    if (plain === undefined && ofSops === undefined) continue;
    const found = plain === undefined ? [] : await varsFiles(reader, join(folder, plain), firstVisits());
    const files = [
      ...found.filter((file) => !hasSopsName(file)),
      ...(ofSops === undefined ? [] : [join(folder, ofSops)]),
      ...found.filter(hasSopsName),
    ];
    const layer = new Map<string, WrittenValue>();
    for (const file of files) {
      if (isSpecial(file))
        reader.findings.error({ ...inventoryFile.notRegular({ path: file }), where: { file } });
      else for (const [key, value] of await readVarsFile(reader, file)) layer.set(key, value);
    }
    layers.set(name, layer);
  }
  return layers;
}

function hasSopsName(path: string): boolean {
  return SOPS_EXTENSIONS.some((extension) => path.endsWith(extension));
}

/** Nobody writes to a FIFO that fleet has found by itself. A link to /dev/null is a way to disable a file. */
function isSpecial(path: string): boolean {
  return stateOf(path).kind === 'other' && realPath(path) !== '/dev/null';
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
async function varsFiles(
  reader: InventoryReader,
  path: string,
  isFirstVisit: (directory: string) => boolean,
): Promise<readonly string[]> {
  if ((await reader.files.kind(path)) !== 'folder') return [path];
  if (!isFirstVisit(path)) return [];
  const files: string[] = [];
  for (const entry of await listed(reader, path)) {
    const full = join(path, entry);
    if (mayHoldVariables(entry, (await reader.files.kind(full)) === 'folder'))
      files.push(...(await varsFiles(reader, full, isFirstVisit)));
  }
  return files;
}

/** The variables of a YAML or JSON file, which ansible-vault or sops may have encrypted. */
export async function readVarsFile(reader: InventoryReader, path: string): Promise<VarLayer> {
  const file = await reader.variables(path);
  if (file === undefined) return new Map();
  const { source, encryption } = file;
  const entries = reader.explaining(source, () => checkedEntries(reader, file));
  return new Map(
    entries.map((entry) => {
      const written = writtenValue(entry);
      if (encryption === undefined) return [entry.key, written];
      const value = withDecryptedSecrets(written.value, encryption);
      return [entry.key, hasOwnLines(encryption) ? { ...written, value } : { value, where: { file: path } }];
    }),
  );
}

function checkedEntries(reader: InventoryReader, { source, encryption }: PlainFile): readonly YamlEntry[] {
  const { file: path } = source;
  const { entries, value = null } = reader.yaml(source, encryption) ?? {};
  if (entries === undefined && value !== null)
    reader.findings.error({ ...varsNotDict({ path }), where: { file: path, line: 1 } });
  for (const entry of entries ?? []) {
    const lookAlike = invisibleCharacterIn(entry.key);
    if (lookAlike !== undefined)
      reader.findings.error({
        ...varsNameWithLookAlike({ name: entry.key, lookAlike }),
        where: entry.keyPlace,
      });
  }
  return entries ?? [];
}
