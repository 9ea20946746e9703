import { access, constants, readFile, realpath, stat } from 'node:fs/promises';
import { delimiter, dirname, join, resolve } from 'node:path';
import { FleetError } from '../../../core/errors.ts';
import { expandHome, homeFolder } from '../../../core/local-system.ts';
import { Secret } from '../../../core/secrets/secret.ts';
import { whyFailed } from '../../../core/system-failure.ts';
import { decodeWhole, NotText } from '../../../core/user-text.ts';
import type { ControlFact } from '../../../engine/fact.ts';
import { kubeconfigNotText, kubeconfigUnreadable } from '../error-codes.ts';
import { hasEntry, isYamlNull } from '../rules/kubeconfig.ts';
import { wholeKubeconfig } from '../rules/whole-kubeconfig.ts';

interface KubeconfigFile {
  readonly path: string;
  /** `undefined` if there is no such file yet. */
  readonly text: Secret | undefined;
  /** Set if other users have access to the file, or else to its backup. */
  readonly exposure?: Exposure | undefined;
}

export interface Exposure {
  readonly path: string;
  /** Octal. */
  readonly mode: string;
  /** Whether fleet can correct the mode of a file that needs no other change. */
  readonly isFixable: boolean;
}

/** The file on the control node to which a context belongs. */
export interface LocalKubeconfig extends KubeconfigFile {
  /** Another of the files that kubectl reads has a current context. */
  readonly currentElsewhere?: true;
  /** All files that kubectl reads, if there are several. */
  readonly files?: readonly KubeconfigFile[];
}

/**
 * The files that kubectl reads on this machine, the most important first: the setting, or else KUBECONFIG, or else ~/.kube/config.
 * @see https://kubernetes.io/docs/concepts/configuration/organize-cluster-access-kubeconfig/
 */
export function kubeconfigFiles(
  setting: string | undefined,
  env: string | undefined = process.env.KUBECONFIG,
): readonly string[] {
  if (setting !== undefined) return [resolve(expandHome(setting))];
  const files = (env ?? '').split(delimiter).filter((file) => file !== '');
  return files.length === 0
    ? [join(homeFolder(), '.kube', 'config')]
    : [...new Set(files.map((file) => resolve(file)))];
}

export function localKubeconfig(files: readonly string[], context: string): ControlFact<LocalKubeconfig> {
  return {
    key: `local-kubeconfig:${context} ${files.join(delimiter)}`,
    read: async () => fileOf(context, await Promise.all(files.map(readKubeconfig))),
  };
}

/** Selects the file for a different context. */
export function localOf(context: string, { files, path, text, ...more }: LocalKubeconfig): LocalKubeconfig {
  return files === undefined ? { path, text, ...more } : fileOf(context, files);
}

/** The same files after one of them was saved. */
export function withSaved(local: LocalKubeconfig, path: string, text: Secret | undefined): LocalKubeconfig {
  const saved = { text, exposure: undefined };
  const files = local.files?.map((file) => (file.path === path ? { ...file, ...saved } : file));
  return { ...local, ...(local.path === path ? saved : {}), ...(files === undefined ? {} : { files }) };
}

/**
 * Finds the file as kubectl does: the first one with entries of the context, or else the first that exists, or else the last.
 * Source: `ModifyConfig` and `GetDefaultFilename` in tools/clientcmd of client-go.
 */
function fileOf(context: string, files: readonly KubeconfigFile[]): LocalKubeconfig {
  const [only, another] = files;
  // A kubeconfig of a thousand clusters takes long to read.
  if (only !== undefined && another === undefined) return only;
  const chosen =
    files.find(({ text }) => text !== undefined && hasEntry(text.reveal(), context)) ??
    files.find(({ text }) => text !== undefined) ??
    files.at(-1);
  if (chosen === undefined) throw new Error('no file was named');
  const currentElsewhere = files.some((one) => one !== chosen && hasCurrent(one.text));
  return { ...chosen, ...(currentElsewhere ? { currentElsewhere } : {}), files };
}

/** The current context, as kubectl finds it: that of the first file that has one. */
export function currentContextOf(local: LocalKubeconfig): string | undefined {
  return (local.files ?? [local])
    .map(({ text }) => (text === undefined ? '' : wholeKubeconfig(text.reveal()).current))
    .find((name) => !isYamlNull(name));
}

function hasCurrent(text: Secret | undefined): boolean {
  return text !== undefined && wholeKubeconfig(text.reveal()).current !== '';
}

async function exposureOf(path: string): Promise<Exposure | undefined> {
  // Windows reports 0666 for every file.
  if (process.platform === 'win32') return undefined;
  for (const one of [path, `${path}.bak`]) {
    const found = await stat(one).catch(() => undefined);
    if (found?.isFile() !== true || (found.mode & 0o066) === 0) continue;
    const mayReplace = await Promise.all([path, dirname(await realpath(path))].map(isWritable));
    // A file system without modes, such as a Windows drive in WSL, shows every file as executable.
    const hasModes = (found.mode & 0o100) === 0;
    const isOwn = [0, found.uid].includes(process.getuid?.() ?? 0);
    const mode = (found.mode & 0o777).toString(8).padStart(4, '0');
    return { path: one, mode, isFixable: hasModes && isOwn && !mayReplace.includes(false) };
  }
  return undefined;
}

function isWritable(path: string): Promise<boolean> {
  return access(path, constants.W_OK).then(
    () => true,
    () => false,
  );
}

async function readKubeconfig(path: string): Promise<KubeconfigFile> {
  try {
    const text = new Secret(decodeWhole(await readFile(path)));
    const exposure = await exposureOf(path);
    return { path, text, ...(exposure && { exposure }) };
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return { path, text: undefined };
    const problem =
      cause instanceof NotText
        ? kubeconfigNotText({ path, cause })
        : kubeconfigUnreadable({ path, reason: whyFailed(cause) });
    throw new FleetError({ ...problem, where: { file: path }, cause });
  }
}
