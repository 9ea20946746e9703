import { readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import type { Metafile } from 'esbuild';

export interface BundledPackage {
  readonly name: string;
  readonly version: string;
  /** An SPDX identifier or expression. */
  readonly license: string;
  readonly texts: readonly LicenseText[];
}

export interface LicenseText {
  /** Where the text comes from, such as its path in the package. */
  readonly source: string;
  readonly text: string;
}

/** Licence texts that the published packages lack, by package. They are in texts/. */
const suppliedTexts: Readonly<Record<string, { readonly file: string; readonly source: string }>> = {
  saxes: { file: 'saxes.txt', source: 'LICENSE in github.com/lddubeau/saxes' },
};

const licenseFile = /^(?:(?:un)?licen[cs]e|copying)(?:[-.][\w.-]*)?$/i;
const noticeFile = /^(?:notice|third[-_]?party)/i;

/** The files of which esbuild has put code into its output, with `/`. Files that tree shaking has removed are left out. */
export function bundledFiles({ outputs }: Metafile): string[] {
  return Object.values(outputs).flatMap(({ inputs }) =>
    Object.entries(inputs).flatMap(([path, { bytesInOutput }]) => (bytesInOutput > 0 ? path : [])),
  );
}

/**
 * The packages that the files belong to, sorted, once for each version.
 * @param files relative to `root`
 * @throws Error for a package without a licence or without its text
 */
export function packagesOf(files: readonly string[], root: string): BundledPackage[] {
  const byFolder = new Map<string, Set<string>>();
  for (const file of files) {
    const [, folder, inPackage] = /^((?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+)\/(.+)$/.exec(file) ?? [];
    if (folder !== undefined && inPackage !== undefined)
      byFolder.set(folder, (byFolder.get(folder) ?? new Set()).add(inPackage));
  }
  // Copies of one version may contribute different files.
  const byVersion = new Map<string, BundledPackage>();
  for (const [folder, paths] of byFolder) {
    const found = readPackage(join(root, folder), [...paths].sort());
    const key = `${found.name} ${found.version}`;
    const texts = [...(byVersion.get(key)?.texts ?? []), ...found.texts];
    byVersion.set(key, { ...found, texts: [...new Map(texts.map((one) => [one.text, one])).values()] });
  }
  return [...byVersion].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, found]) => found);
}

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string | { readonly type: string };
  /** The deprecated form. */
  readonly licenses?: readonly { readonly type: string }[];
}

function readPackage(folder: string, paths: readonly string[]): BundledPackage {
  const read = (path: string): string => readFileSync(join(folder, path), 'utf8');
  const { name, version, license, licenses = [] }: Manifest = JSON.parse(read('package.json'));
  const declared = [license ?? licenses].flat().map((one) => (typeof one === 'string' ? one : one.type));
  if (declared.length === 0) throw new Error(`${name}@${version} is bundled, but declares no licence`);
  const textsIn = (directory: string, pattern: RegExp): LicenseText[] =>
    readdirSync(join(folder, directory), { withFileTypes: true })
      .filter(
        (entry) =>
          entry.isFile() && pattern.test(entry.name) && !/\.(?:[cm]?[jt]s|json|map)$/.test(entry.name),
      )
      .map((entry) => posix.join(directory, entry.name))
      .sort()
      .map((source) => ({ source, text: read(source).trim() }))
      .filter(({ text }) => text !== '');
  const own = [...textsIn('.', licenseFile), ...supplied(suppliedTexts[name])];
  if (own.length === 0) {
    throw new Error(
      `${name}@${version} is bundled, but has no licence text: copy it from its repository to scripts/licenses/texts/, and list it in scripts/licenses/bundled-packages.ts`,
    );
  }
  const directories = [...new Set(paths.flatMap(directoriesAbove))];
  const texts = [
    ...own,
    ...['.', ...directories].flatMap((directory) => textsIn(directory, noticeFile)),
    ...directories.flatMap((directory) => textsIn(directory, licenseFile)),
    ...paths.flatMap((source) => legalComments(read(source)).map((text) => ({ source, text }))),
  ];
  return { name, version, license: declared.join(' OR '), texts };
}

function supplied(entry: { readonly file: string; readonly source: string } | undefined): LicenseText[] {
  if (entry === undefined) return [];
  return [
    {
      source: entry.source,
      text: readFileSync(join(import.meta.dirname, 'texts', entry.file), 'utf8').trim(),
    },
  ];
}

/** `a/b` and `a` for `a/b/c.js`. */
function directoriesAbove(path: string): string[] {
  const directory = posix.dirname(path);
  return directory === '.' ? [] : [directory, ...directoriesAbove(directory)];
}

/** Comments with a copyright or a licence: a package credits code of other projects there, and minifying removes them. */
function legalComments(code: string): string[] {
  const isLegal = (text: string): boolean => /copyright|\blicen[cs]e|public domain/i.test(text);
  if (!isLegal(code)) return [];
  const comments = code.match(/^[\t ]*\/\*[\s\S]*?\*\/|(?:^[\t ]*\/\/.*\r?\n)+/gm) ?? [];
  return comments.filter(isLegal).map((comment) => comment.trim());
}
