import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { runCommand } from '../../fleet/docker.ts';

/** Runs git. @throws with what it says */
export async function git(folder: string, ...args: readonly string[]): Promise<string> {
  const named = ['-c', 'user.name=Maya', '-c', 'user.email=maya@localhost', ...args];
  const { stdout, stderr, code } = await runCommand('git', named, { cwd: folder });
  if (code !== 0) throw new Error(`git ${args.join(' ')}: ${stderr}`);
  return stdout.trim();
}

/** A bare repository with the inventories, and the clone of a person who works on them. */
export class Repository {
  private constructor(
    readonly bare: string,
    readonly clone: string,
  ) {}

  static async make(folder: string, files: Readonly<Record<string, string>>): Promise<Repository> {
    const made = new Repository(path.join(folder, 'clusters.git'), path.join(folder, 'clone'));
    await git(folder, 'init', '--quiet', '--bare', '--initial-branch=main', made.bare);
    await git(folder, 'init', '--quiet', '--initial-branch=main', made.clone);
    await git(made.clone, 'remote', 'add', 'origin', made.bare);
    await made.commit('main', files);
    return made;
  }

  /** Commits files on a branch, which begins at main, and pushes it. Returns the commit. */
  async commit(branch: string, files: Readonly<Record<string, string>>): Promise<string> {
    const isNew = await git(this.clone, 'rev-parse', '--verify', branch).then(
      () => false,
      () => true,
    );
    const hasMain = existsSync(path.join(this.clone, '.git', 'refs', 'heads', 'main'));
    await git(
      this.clone,
      'checkout',
      '--quiet',
      ...(isNew ? (hasMain ? ['-b', branch, 'main'] : ['-B', branch]) : [branch]),
    );
    for (const [name, text] of Object.entries(files)) {
      await mkdir(path.dirname(path.join(this.clone, name)), { recursive: true });
      await writeFile(path.join(this.clone, name), text);
    }
    await git(this.clone, 'add', '--all', '--force');
    await git(this.clone, 'commit', '--quiet', '--message', `Change ${Object.keys(files).join(', ')}`);
    await git(this.clone, 'push', '--quiet', 'origin', branch);
    return git(this.clone, 'rev-parse', 'HEAD');
  }

  /** Merges a branch into main, as the button on the page does. Returns what was the tip of main. */
  async merge(branch: string, how: 'merge' | 'squash' = 'merge'): Promise<string> {
    await git(this.clone, 'checkout', '--quiet', 'main');
    const before = await git(this.clone, 'rev-parse', 'HEAD');
    if (how === 'merge') await git(this.clone, 'merge', '--quiet', '--no-ff', '--no-edit', branch);
    else {
      await git(this.clone, 'merge', '--quiet', '--squash', branch);
      await git(this.clone, 'commit', '--quiet', '--message', `Merge ${branch}`);
    }
    await git(this.clone, 'push', '--quiet', 'origin', 'main');
    return before;
  }
}
