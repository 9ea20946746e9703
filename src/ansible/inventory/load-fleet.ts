import { dirname, extname, isAbsolute, join, resolve } from 'node:path';
import type { ErrorCode } from '../../core/declare-error.ts';
import type { Dict } from '../../core/dict.ts';
import { type FleetError, FleetErrors } from '../../core/errors.ts';
import { expandHome } from '../../core/local-system.ts';
import { kept } from '../../core/once-per.ts';
import type { ControlMachine } from '../jinja/control-machine.ts';
import type { YamlNode } from '../jinja/yaml-node.ts';
import { localControlMachine, recordingPaths } from './control-machine.ts';
import {
  inventoryMissing,
  inventoryNotFound,
  inventoryTerraform,
  nameShared,
  scriptNotExecutable,
} from './error-codes.ts';
import { extraVarsOfObject, readExtraVars } from './extra-vars.ts';
import { Findings } from './findings.ts';
import { firstVisits } from './first-visits.ts';
import { folderEntries, isWavesFile, skippedFile } from './folder-entries.ts';
import { LOCALHOST } from './host-selection.ts';
import type { Implied, NormalizeValue } from './host-variables.ts';
import { readIniInventory } from './ini-inventory.ts';
import { InventoryDraft } from './inventory-draft.ts';
import { type InventoryFiles, realFiles } from './inventory-files.ts';
import { InventoryReader } from './inventory-reader.ts';
import { LoadedFleet } from './loaded-fleet.ts';
import { lookupsOf } from './lookups.ts';
import { type InventoryObjects, objectNode } from './object-source.ts';
import { readScriptInventory } from './script-inventory.ts';
import { readVarsFolder, type VarsOfFolder, YAML_EXTENSIONS } from './vars-files.ts';
import { Vault } from './vault.ts';
import { type AskPassword, vaultPasswords } from './vault-passwords.ts';
import { readYamlInventory } from './yaml-inventory.ts';

export interface LoadOptions {
  /** The values of `-i`: files, folders, executables, host lists. Later ones override earlier ones. */
  readonly sources: readonly string[];
  /** The values of `-e`, in order. */
  readonly extraVars?: readonly string[];
  readonly objects?: InventoryObjects;
  /** The folder of the playbook, which may have group_vars and host_vars, and is `playbook_dir`. */
  readonly playbookFolder?: string;
  /** The values of `--vault-id`: `id@source`, with a file, a program or `prompt` as source. */
  readonly vaultIds?: readonly string[];
  readonly vaultPasswordFiles?: readonly string[];
  readonly askVaultPassword?: boolean;
  /** Asks on the terminal, for `--ask-vault-pass` and `--vault-id id@prompt`. */
  readonly ask?: AskPassword;
  /** For `lookup('env', …)` and ANSIBLE_VAULT_PASSWORD_FILE. */
  readonly env?: NodeJS.ProcessEnv;
  readonly cwd?: string;
  readonly normalizeValue?: NormalizeValue;
  readonly implied?: Implied;
  /** The defaults of the lookups `setting` and `input`. A function derives an input from the variables, which cannot set it then. */
  readonly defaultOf?: (name: string) => unknown;
  readonly files?: InventoryFiles;
  /** The files and environment variables that templates may access. */
  readonly control?: ControlMachine;
  /** Error codes that are downgraded to warnings. The affected input is skipped. */
  readonly tolerates?: ReadonlySet<ErrorCode>;
  /** Receives the warnings if loading fails. Otherwise they are in the fleet's `warnings`. */
  readonly onUnreadable?: (warnings: readonly FleetError[]) => void;
}

/**
 * Reads inventories and the variable files beside them into a fleet.
 * @throws FleetErrors with all errors; the fleet has the warnings
 */
export async function loadFleet(options: LoadOptions): Promise<LoadedFleet> {
  const { objects } = options;
  const findings = new Findings(options.tolerates);
  const files = options.files ?? realFiles;
  const cwd = options.cwd ?? process.cwd();
  const env = options.env ?? process.env;
  const askedPaths = new Set<string>();
  const control = recordingPaths(options.control ?? localControlMachine(env, cwd), askedPaths);
  const passwords = await vaultPasswords({
    ids: options.vaultIds ?? [],
    files: options.vaultPasswordFiles ?? [],
    askAlways: options.askVaultPassword === true,
    ask: options.ask,
    env,
    cwd,
    inputs: files,
    findings,
  });
  const reader = new InventoryReader(files, new Vault(passwords), findings);
  const draft = new InventoryDraft(findings);
  if (options.sources.length === 0) {
    findings.error(inventoryMissing());
  }
  const folders: string[] = [];
  for (const source of options.sources) {
    const folder =
      objects?.inventory === undefined
        ? await readSource(source, draft, reader, cwd)
        : readObject(objects.inventory, resolve(cwd, source), draft, reader.vault);
    if (folder !== undefined) folders.push(folder);
  }
  draft.reconcile();
  if (draft.isTooLarge) FleetErrors.throwIfAny(findings.errors);
  warnOfSharedNames(draft);
  const known = new Map<string, Promise<VarsOfFolder>>();
  /** The variables of a folder, which is read once even if it belongs to several inventories and to the playbook. */
  const varsOf = (folder: string, by: InventoryReader): Promise<VarsOfFolder> =>
    kept(known, folder, () => readBeside(folder, draft, by));
  const besideInventory: VarsOfFolder[] = [];
  for (const folder of folders) besideInventory.push(await varsOf(folder, reader));
  const besidePlaybook = async (folder: string, by: InventoryReader): Promise<VarsOfFolder | undefined> =>
    // The last inventory's variables override those of the others already.
    folder === folders.at(-1) ? undefined : varsOf(folder, by);
  const playbookFolder = resolve(cwd, options.playbookFolder ?? '.');
  const ofPlaybook =
    options.playbookFolder === undefined ? undefined : await besidePlaybook(playbookFolder, reader);
  const extra = new Map([
    ...(await readExtraVars(options.extraVars ?? [], reader)),
    ...extraVarsOfObject(objects?.extraVars ?? {}, reader.vault),
  ]);
  if (findings.errors.length > 0) options.onUnreadable?.(findings.warnings);
  FleetErrors.throwIfAny(findings.errors);
  return new LoadedFleet({
    sources: options.sources,
    folders,
    draft,
    besideInventory,
    besidePlaybook: ofPlaybook,
    extra,
    plainTexts: objects?.plainTexts,
    normalizeValue: options.normalizeValue ?? ((_name, value) => value),
    implied: options.implied ?? (() => undefined),
    defaultOf: options.defaultOf,
    playbookFolder,
    lookups: lookupsOf(control, [playbookFolder], reader.vault),
    vault: reader.vault,
    control,
    askedPaths,
    warnings: findings.warnings,
    readBeside: async (folder, earlier) => {
      const later = new Findings(options.tolerates);
      const vars = await besidePlaybook(folder, new InventoryReader(files, reader.vault, later));
      FleetErrors.throwIfAny(later.errors);
      return {
        playbookFolder: folder,
        besidePlaybook: vars,
        lookups: lookupsOf(control, [...new Set([folder, earlier])], reader.vault),
        warnings: later.warnings,
      };
    },
  });
}

const TERRAFORM = /\.(?:tf|tfvars|tftpl|tpl|tmpl|hcl)$/;

/** Reads one `-i`. Returns the folder that may have its group_vars and host_vars. */
async function readSource(
  source: string,
  draft: InventoryDraft,
  reader: InventoryReader,
  cwd: string,
): Promise<string | undefined> {
  const path = isAbsolute(source) ? source : resolve(cwd, expandHome(source));
  const kind = await reader.files.kind(path);
  if (kind === 'missing' && source.includes(',')) {
    readHostList(source, draft);
    return undefined;
  }
  if (kind === 'missing') {
    return draft.findings.error(inventoryNotFound({ source }));
  }
  await (kind === 'folder' ? readFolder(path, draft, reader, firstVisits()) : readFile(path, draft, reader));
  return kind === 'folder' ? path : dirname(path);
}

/** Reads an object as if it were the file at `path`. Returns the folder of that file. */
function readObject(inventory: Dict, path: string, draft: InventoryDraft, vault: Vault): string {
  draft.source = path;
  readYamlInventory(objectNode(inventory, { file: path, name: 'inventory', level: 'groups' }, vault), draft);
  return dirname(path);
}

async function readFolder(
  folder: string,
  draft: InventoryDraft,
  reader: InventoryReader,
  isFirstVisit: (directory: string) => boolean,
): Promise<void> {
  if (!isFirstVisit(folder)) return;
  for await (const entry of folderEntries(folder, reader.files)) {
    if (entry.kind === 'skipped') draft.findings.warn(skippedFile(entry));
    else if (entry.kind === 'folder')
      await draft.findings.gatherFrom(readFolder(entry.path, draft, reader, isFirstVisit));
    else await readFile(entry.path, draft, reader, isWavesFile);
  }
}

async function readFile(
  path: string,
  draft: InventoryDraft,
  reader: InventoryReader,
  isOther: (path: string, root: YamlNode) => boolean = () => false,
): Promise<void> {
  if (draft.isTooLarge) return;
  draft.source = path;
  const refuseTerraform = ({ isTemplate }: { isTemplate: boolean }): undefined =>
    draft.findings.error({ ...inventoryTerraform({ path, isTemplate }), where: { file: path } });
  if (TERRAFORM.test(path)) return refuseTerraform({ isTemplate: false });
  if (await reader.files.isProgram(path)) return readProgram(path, draft, reader);
  const source = await reader.text(path);
  if (source === undefined) return;
  const { text } = source;
  if (/^[ \t]*%\{\s*(?:for|if)\b/m.test(text)) return refuseTerraform({ isTemplate: true });
  const { errors } = draft.findings;
  const before = errors.length;
  reader.explaining(source, () => {
    if (!looksLikeYaml(path, text)) return readIniInventory(source, draft);
    const root = reader.yaml(source);
    if (root !== undefined && !isOther(path, root)) readYamlInventory(root, draft);
  });
  if (!text.startsWith('#!') || errors.length === before) return;
  errors.splice(before);
  draft.findings.error({ ...scriptNotExecutable({ path }), where: { file: path, line: 1 } });
}

/**
 * Whether a file is YAML rather than INI, by its extension. A `.yml` file with an unindented `[section]`, or with `name=value`
 * in its first line, is still INI. For `.txt` files and files without an extension, the first line that is neither empty nor a
 * comment decides.
 */
function looksLikeYaml(path: string, text: string): boolean {
  const extension = extname(path).toLowerCase();
  if (extension === '.json') return true;
  const hasYamlExtension = YAML_EXTENSIONS.includes(extension);
  // Windows hides the second extension of `hosts.yml.txt`.
  if (!hasYamlExtension && extension !== '' && extension !== '.txt') return false;
  const first = text.split('\n').find((line) => line.trim() !== '' && !/^\s*[#;]/.test(line)) ?? '';
  if (hasYamlExtension)
    return !/^\[[\w.-]+(?::\w+)?\]\s*(?:[#;].*)?$/m.test(text) && !/^\s*[^\s:="']+\s+\w+=/.test(first);
  return /^(?:---|\{|%YAML)|^["']?[\p{L}\p{N}_.-]+["']?\s*:(?:\s|$)/u.test(first.trimEnd());
}

async function readProgram(
  path: string,
  draft: InventoryDraft,
  { files, vault }: InventoryReader,
): Promise<void> {
  const run = (...args: readonly string[]): Promise<string> => files.run(path, args, 'the inventory program');
  const read = run('--list').then((output) =>
    readScriptInventory(path, output, draft, (host) => run('--host', host), vault),
  );
  await draft.findings.gatherFrom(read);
}

function readHostList(source: string, draft: InventoryDraft): void {
  draft.source = source;
  const entries = source.split(',').map((part) => part.trim());
  for (const entry of entries.filter((part) => part !== ''))
    draft.addHosts(draft.addGroup('ungrouped'), entry, {});
}

async function readBeside(
  folder: string,
  draft: InventoryDraft,
  reader: InventoryReader,
): Promise<VarsOfFolder> {
  const hostVars = join(folder, 'host_vars');
  const groups = await readVarsFolder(reader, join(folder, 'group_vars'), draft.groups.keys());
  const hosts = await readVarsFolder(reader, hostVars, draft.hosts.keys());
  const apart = new InventoryReader(reader.files, reader.vault, new Findings());
  const implicit = LOCALHOST.filter((name) => !draft.hosts.has(name));
  const local = await readVarsFolder(apart, hostVars, implicit);
  return { groups, hosts: new Map([...hosts, ...local]), localhostErrors: apart.findings.errors };
}

function warnOfSharedNames(draft: InventoryDraft): void {
  for (const [name, host] of draft.hosts) {
    if (!draft.groups.has(name)) continue;
    draft.findings.warn({ ...nameShared({ name }), where: host.where });
  }
}
