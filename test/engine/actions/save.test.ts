import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { saveFile } from '../../../src/engine/actions/save.ts';
import { machine } from '../../../src/engine/locks/owner.ts';
import { gitIn } from '../../gitops/since/repository.ts';

let home = '';
const at = (...parts: string[]): string => join(home, ...parts);
const link = (target: string, path: string): void => {
  mkdirSync(dirname(path), { recursive: true });
  symlinkSync(target, path);
};
const adding =
  (line: string) =>
  (now: Secret | undefined): Secret =>
    new Secret(`${now?.reveal() ?? ''}${line}\n`);
const edit = (path: string, line = 'new'): Promise<void> =>
  saveFile({ kind: 'save', path, content: adding(line), mode: '0600', backup: true });
const modeOf = (path: string): string => (statSync(path).mode & 0o777).toString(8);

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'saved-'));
});

describe('of a link, the target is written', () => {
  it.each<[string, () => string]>([
    [
      'one link',
      () => {
        link('../dotfiles/config', at('.kube/config'));
        return at('dotfiles/config');
      },
    ],
    [
      'several links, one of them in a folder that is a link',
      () => {
        mkdirSync(at('dotfiles/kube'), { recursive: true });
        link('dotfiles/kube', at('.kube'));
        link('../config', at('dotfiles/kube/config'));
        link('real', at('dotfiles/config'));
        return at('dotfiles/real');
      },
    ],
  ])('%s', async (_what, make) => {
    mkdirSync(at('dotfiles'), { recursive: true });
    const target = make();
    // It is a dangling link at first.
    await edit(at('.kube/config'), 'one');
    await edit(at('.kube/config'), 'two');
    expect(readFileSync(target, 'utf8')).toBe('one\ntwo\n');
    expect(lstatSync(target).isSymbolicLink()).toBe(false);
    expect(lstatSync(at('.kube/config')).isSymbolicLink()).toBe(true);
    expect(readFileSync(at('.kube/config.bak'), 'utf8')).toBe('one\n');
  });

  it.each<[string, string, RegExp]>([
    [
      'a folder that is missing',
      '/nowhere/kube/config',
      /is a link to \/nowhere\/kube\/config, but the directory \/nowhere\/kube does not exist/,
    ],
    ['itself', 'config', /symlink loop/],
  ])('but not of one into %s', async (_what, target, message) => {
    link(target, at('.kube/config'));
    await expect(edit(at('.kube/config'))).rejects.toThrow(message);
    expect(readdirSync(at('.kube'))).toEqual(['config']);
  });
});

describe('a private file', () => {
  const addKey = (path: string): Promise<void> =>
    saveFile({ kind: 'save', path, content: adding('key'), mode: '0600', backup: true, isPrivate: true });

  it('is closed to other users with its backup, and keeps its link', async () => {
    for (const name of ['real', 'config.bak']) writeFileSync(at(name), 'old\n', { mode: 0o644 });
    link('real', at('config'));
    await addKey(at('config'));
    expect([modeOf(at('real')), modeOf(at('config.bak'))]).toEqual(['600', '600']);
    expect([readFileSync(at('real'), 'utf8'), readFileSync(at('config.bak'), 'utf8')]).toEqual([
      'old\nkey\n',
      'old\n',
    ]);
  });

  it.each(['main', 'linked'])('is ignored by git with its backup, in the %s working tree', async (tree) => {
    mkdirSync(at('main'));
    gitIn(at('main'), 'init');
    gitIn(at('main'), 'commit', '--allow-empty', '-m', 'First');
    gitIn(at('main'), 'worktree', 'add', at('linked'));
    writeFileSync(at(tree, 'other'), '');
    for (let times = 0; times < 3; times += 1) await addKey(at(tree, 'a [b]', 'config'));
    expect(gitIn(at(tree), 'status', '--porcelain')).toBe('?? other\n');
    expect(readFileSync(at('main/.git/info/exclude'), 'utf8').match(/config$/gm)).toHaveLength(1);
  });
});

describe('an edited file', () => {
  it('keeps its mode, and a new one is for its owner alone', async () => {
    writeFileSync(at('shared'), '');
    chmodSync(at('shared'), 0o640);
    await edit(at('shared'));
    await edit(at('.kube/config'));
    expect([modeOf(at('shared')), modeOf(at('.kube/config')), modeOf(at('.kube'))]).toEqual([
      '640',
      '600',
      '700',
    ]);
  });

  it('loses nothing when several programs edit it at one time', async () => {
    const lines = Array.from({ length: 20 }, (_, index) => `line ${index}`);
    link('real', at('config'));
    await Promise.all(lines.map((line, index) => edit(at(index % 2 === 0 ? 'config' : 'real'), line)));
    expect(readFileSync(at('config'), 'utf8').trim().split('\n').sort()).toEqual(lines.toSorted());
    expect(readdirSync(home).filter((name) => name.endsWith('.lock') || name.endsWith('~'))).toEqual([]);
  });

  it('waits longer for many that change the file one after the other', async () => {
    const lock = at('config.lock');
    writeFileSync(lock, '');
    const start = Date.now();
    let looks = 0;
    // Three seconds pass between two looks at the clock, and every third time another program has the lock.
    const clock = vi.spyOn(Date, 'now').mockImplementation(() => {
      looks += 1;
      if (looks % 3 === 0) rmSync(lock, { force: true });
      if (looks % 3 === 0 && looks < 20) writeFileSync(lock, '');
      return start + looks * 3_000;
    });
    onTestFinished(() => clock.mockRestore());
    await edit(at('config'));
    expect(looks).toBeGreaterThan(20);
    expect(readFileSync(at('config'), 'utf8')).toContain('new');
  });

  it('waits for the lock that kubectl takes', async () => {
    writeFileSync(at('config.lock'), '');
    writeFileSync(at('config'), 'theirs\n');
    const edited = edit(at('config'));
    setTimeout(() => {
      writeFileSync(at('config'), 'theirs\nmore\n');
      rmSync(at('config.lock'));
    }, 100);
    await edited;
    expect(readFileSync(at('config'), 'utf8')).toBe('theirs\nmore\nnew\n');
    expect(existsSync(at('config.lock'))).toBe(false);
  });

  it.runIf(process.platform === 'linux')('does not wait for a fleet that was killed', async () => {
    const { pid } = spawnSync('true');
    writeFileSync(at('config.lock'), `fleet, process ${pid} of ${machine()},\n`);
    // The clock stands still: a wait for the lock would not end.
    const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now());
    onTestFinished(() => clock.mockRestore());
    await edit(at('config'));
    expect(readdirSync(home)).toEqual(['config']);
  });

  it.skipIf(process.getuid?.() === 0)('stays as it is where its owner made it read-only', async () => {
    writeFileSync(at('config'), 'mine\n', { mode: 0o400 });
    await expect(edit(at('config'))).rejects.toThrow(/cannot write .*config: permission denied/);
    expect(readFileSync(at('config'), 'utf8')).toBe('mine\n');
  });
});
