import { execFileSync, spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { contentOf, fileAt } from '../../../src/ansible/facts/file.ts';
import { raw } from '../../../src/core/shell.ts';
import { changedMeanwhile } from '../../../src/engine/action.ts';
import type { Fact } from '../../../src/engine/fact.ts';
import { guardOf, guardScript } from '../../../src/engine/facts/guard.ts';
import { here } from '../run-here.ts';

const printed = (script: string): Fact<unknown> => ({ key: 'test:', sh: raw(script), parse: () => 0 });

describe.each([['dash'], ['bash'], ['busybox', 'sh']])('a guard in %s', (program, ...args) => {
  /** The exit status of the guard for a fact that was queried between two scripts. */
  async function guarded(before: string, factIn: (folder: string) => Fact<unknown>, after: string) {
    const { folder: cwd } = await here();
    const run = (input: string) => spawnSync(program, args, { cwd, input, encoding: 'utf8' });
    const fact = factIn(cwd);
    execFileSync('sh', ['-ec', before], { cwd });
    const { stdout, stderr, status } = run(fact.sh.text);
    const guard = guardOf(fact, { value: 0, answer: { stdout, stderr, code: status ?? 1 } });
    execFileSync('sh', ['-ec', after], { cwd });
    return guard === undefined ? 'none' : run(guardScript([guard]).text).status;
  }
  const cat = () => printed('cat f');
  const file = (name: string) => (folder: string) => fileAt(`${folder}/${name}`);
  const content = (folder: string) => contentOf(`${folder}/f`);

  it.each([
    [
      'text that a shell could take for code',
      `printf '%s\\n\\n' "* [a] \\$(x) \\\`y\\\` ') \\\\ ä" > f`,
      cat,
      ':',
    ],
    ['a script that fails', ':', cat, ':'],
    ['a script that exits', ':', () => printed('echo a; exit 3'), ':'],
    // `touch -a` would also set the ctime. Under relatime, a read updates an atime that is this old.
    ['a file that was only read', 'echo a > f; touch -a -d 2001-01-01 f', file('f'), 'cat f'],
    ['a directory with new entries', 'mkdir d; touch -d 2001-01-01 d', file('d'), 'mkdir d/e'],
    ['a link to such a directory', 'mkdir d; touch -d 2001-01-01 d; ln -s d l', file('l'), 'mkdir d/e'],
    ['the content of a binary file', `printf 'a\\0\\377' > f`, content, ':'],
  ])('passes for %s', async (_what, before, fact, after) => {
    expect(await guarded(before, fact, after)).toBe(0);
  });

  it.each([
    ['one more final newline', 'echo a > f', cat, 'echo >> f'],
    ['text that matches the old one as a pattern', `echo '*' > f`, cat, 'echo a > f'],
    ['another exit status', ':', () => printed('[ -e f ]'), 'touch f'],
    ['a new file', ':', file('f'), 'touch f'],
    ['the mode of a directory', 'mkdir -m 755 d', file('d'), 'chmod 700 d'],
    ['a directory that became a link', 'mkdir d', file('d'), 'mv d e; ln -s e d'],
    ['the mode behind a link', 'touch f; ln -s f l', file('l'), 'chmod 751 f'],
    ['other content', 'echo a > f', content, 'echo b > f'],
    ['content where there was none', ':', content, 'touch f'],
  ])('fails for %s', async (_what, before, fact, after) => {
    expect(await guarded(before, fact, after)).toBe(changedMeanwhile);
  });

  it('does not exist for output that a shell cannot compare', async () => {
    expect(await guarded(`printf 'a\\0' > f`, cat, ':')).toBe('none');
    expect(await guarded(`printf '\\377' > f`, cat, ':')).toBe('none');
  });
});
