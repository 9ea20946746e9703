import { appendFileSync, existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { makeFolder } from './make-folder.ts';
import { orElse } from './or-else.ts';

/** The root of the git working tree around an absolute path. */
export function workingTreeOf(path: string): string | undefined {
  const folder = dirname(path);
  if (folder === path) return undefined;
  return existsSync(join(folder, '.git')) ? folder : workingTreeOf(folder);
}

/**
 * Keeps `git add` from picking up a file, by a line in the repository's info/exclude, which no commit contains. Does nothing outside a
 * repository, or in one that is read-only or belongs to another user. The file's directory must exist.
 * @param suffix a pattern that follows the name
 * @see https://git-scm.com/docs/gitrepository-layout
 */
export function excludeFromGit(path: string, suffix = ''): void {
  orElse(() => {
    const real = join(realpathSync(dirname(path)), basename(path));
    const top = workingTreeOf(real);
    if (top === undefined) return;
    const { uid } = statSync(join(top, '.git'));
    if (uid !== (process.getuid?.() ?? uid)) return;
    const name = relative(top, real).split(sep).join('/');
    const line = `/${name.replace(/[\\*?[]| $/g, '\\$&')}${suffix}`;
    const file = join(commonFolderOf(top), 'info', 'exclude');
    const text = textOf(file);
    if (text.split(/\r?\n/).includes(line)) return;
    makeFolder(dirname(file));
    appendFileSync(file, `${text === '' || text.endsWith('\n') ? '' : '\n'}${line}\n`);
  }, undefined);
}

/** In a linked working tree or a submodule, `.git` is a file that names the directory. */
function commonFolderOf(top: string): string {
  const own = resolve(top, /^gitdir: (.+)/.exec(textOf(join(top, '.git')))?.[1] ?? '.git');
  return resolve(own, textOf(join(own, 'commondir')).trim());
}

function textOf(path: string): string {
  return orElse(() => readFileSync(path, 'utf8'), '');
}
