import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { expansionScript } from '../../../src/ansible/facts/expanded-path.ts';
import { isOutOfReach } from '../../../src/ansible/facts/file-details.ts';
import { foundFiles } from '../../../src/ansible/facts/found-files.ts';
import { copyStep } from '../../../src/ansible/steps/copy.ts';
import { statStep } from '../../../src/ansible/steps/stat.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { raw, sh } from '../../../src/core/shell.ts';
import type { Fact } from '../../../src/engine/fact.ts';
import { withAbsolutePaths } from '../../../src/engine/tasks/host-paths.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { hasProgram } from '../../fleet/programs.ts';
import { hostView, runIn, settle } from './here.ts';

/** The file steps on real files. Expected files and results are those of ansible-core 2.18. */

const root = realpathSync(mkdtempSync(join(tmpdir(), 'fleet-files-')));
let directory = root;
let count = 0;
const at = (name: string): string => `${directory}/${name}`;
const text = (name: string): string => readFileSync(at(name), 'utf8');

function inDirectory(script: string): string {
  const { stdout, stderr, code } = runIn('dash', sh`set -e; cd ${directory}; ${raw(script)}`);
  if (code !== 0) throw new Error(stderr);
  return stdout.trim();
}

/** Mode, owner and group of each name. */
function attributes(names: string): readonly string[] {
  return inDirectory(`stat -c '%a %U:%G' ${names}`).split('\n');
}

beforeEach(() => {
  directory = join(root, String(count++));
  mkdirSync(directory);
  inDirectory(`printf 'a=1\\nb=2\\nc=3\\na=4\\n' > file; chown daemon:adm file; chmod 664 file; ln -s file link
mkdir -p tree/sub/empty; echo 1 > tree/one; echo 2 > tree/sub/two; chmod 750 tree/sub/two; chmod 700 tree/sub
ln -s gone dangling; install -d -g adm -m 2770 setgid`);
});
afterEach(() => vi.unstubAllEnvs());
afterAll(() => rmSync(root, { recursive: true, force: true }));

const shells = ['dash', 'busybox'].filter(hasProgram);

describe.runIf(process.getuid?.() === 0).each(shells)('in %s', (shell) => {
  /** The registered result of a task. As in the engine, a change must leave nothing to change unless it is imperative. */
  async function task(name: string, args: object): Promise<Readonly<Record<string, unknown>>> {
    const step = stepNamed(name);
    if (step === undefined) throw new Error(name);
    const { first, answers, second } = await settle(step, args, shell, hostView({}, [directory]));
    if (first.verdict === 'refuse') return { failed: true, ...first.details };
    if (first.verdict === 'unchanged') return { changed: false, ...first.result };
    if (first.imperative !== true) expect(second).toMatchObject({ verdict: 'unchanged' });
    return { changed: true, ...first.result?.(answers) };
  }

  describe('file', () => {
    test('new parents get the attributes too', async () => {
      const path = at('a/b');
      const result = await task('file', { path, state: 'directory', owner: 'nobody', mode: '0700' });
      expect(attributes('a a/b')).toEqual(['700 nobody:root', '700 nobody:root']);
      expect(result).toMatchObject({ path, state: 'directory', uid: 65534, gid: 0, mode: '0700' });
    });

    test('a directory inherits setgid unless its mode clears it', async () => {
      expect(await task('file', { path: at('setgid/a'), state: 'directory' })).toMatchObject({
        mode: '02755',
      });
      await task('file', { path: at('setgid/b'), state: 'directory', mode: 'u=rwx,g=rx' });
      expect(attributes('setgid/a setgid/b')).toEqual(['2755 root:adm', '755 root:adm']);
    });

    test('touch creates a file', async () => {
      const result = await task('file', { path: at('new'), state: 'touch', mode: 'g+w' });
      expect(result).toMatchObject({ changed: true, dest: at('new'), state: 'file', mode: '0664', size: 0 });
    });

    test('the mode of a link goes to its target', async () => {
      const result = await task('file', { path: at('new'), src: 'file', state: 'link', mode: '0600' });
      expect(attributes('file')).toEqual(['600 daemon:adm']);
      expect(result).toMatchObject({ dest: at('new'), src: 'file', state: 'link', mode: '0777' });
    });

    test('force replaces a file by a link that leads to it', async () => {
      await task('file', { path: at('file'), src: at('link'), state: 'link', force: true });
      expect(inDirectory('readlink file; find . -name "*.fleet-link"')).toBe(at('link'));
    });

    test('a link to nothing needs force', async () => {
      const args = { path: at('new'), src: 'nothing', state: 'link' };
      expect(await task('file', args)).toMatchObject({ failed: true });
      expect(await task('file', { ...args, force: true })).toMatchObject({ changed: true });
    });

    test('recurse needs no state, takes numbers, and follows links', async () => {
      inDirectory('ln -s ../file tree/out');
      await task('file', { path: at('tree'), recurse: true, owner: '65534', mode: 'u=rwX,go=' });
      expect(attributes('tree/one tree/sub/two tree/out file')).toEqual([
        '600 nobody:root',
        '700 nobody:root',
        '777 nobody:root',
        '600 nobody:adm',
      ]);
    });

    test('a new owner clears setuid, and a symbolic mode may change its own result', async () => {
      inDirectory('chmod 6755 tree/one');
      expect(await task('file', { path: at('tree/one'), owner: 'nobody' })).toMatchObject({ mode: '0755' });
      expect(await task('file', { path: at('file'), mode: 'u=g,g=o,o=u' })).toMatchObject({ mode: '0646' });
    });
  });

  describe('copy', () => {
    test('a new file gets the group of a setgid directory', async () => {
      const result = await task('copy', { dest: at('setgid/new'), content: 'new\n', mode: '0640' });
      expect(attributes('setgid/new')).toEqual(['640 root:adm']);
      const checksum = '389cc6b7ae5a659383eab5dfc253764eccf84732';
      expect(result).toMatchObject({ checksum, gid: 4, group: 'adm', size: 4, state: 'file' });
    });

    test('each backup has a name of its own, and no result has a secret', async () => {
      const first = await task('copy', { dest: at('file'), content: new Secret('hunter2'), backup: true });
      const second = await task('copy', { dest: at('file'), content: 'x', backup: true });
      expect(readFileSync(String(first.backup_file), 'utf8')).toBe('a=1\nb=2\nc=3\na=4\n');
      expect(readFileSync(String(second.backup_file), 'utf8')).toBe('hunter2');
      expect(JSON.stringify([first, second])).not.toContain('hunter2');
    });

    test('a dest with a slash is created', async () => {
      await task('copy', { src: 'tree/one', dest: at('a/b/'), owner: 'nobody', directory_mode: '0750' });
      expect(attributes('a a/b a/b/one')).toEqual(['750 nobody:root', '750 nobody:root', '644 nobody:root']);
    });

    test('the content of a directory on the host is copied once', async () => {
      const args = { src: at('tree/'), dest: at('setgid/'), remote_src: true };
      expect(await task('copy', args)).toMatchObject({ changed: true });
      expect(inDirectory('ls setgid')).toBe('one\nsub');
      expect(attributes('setgid/sub/two')).toEqual(['750 root:adm']);
      expect(await task('copy', args)).toMatchObject({ changed: false });
    });

    test('a file on the host replaces another with its own mode', async () => {
      await task('copy', { src: at('tree/sub/two'), dest: at('file'), remote_src: true });
      expect(attributes('file')).toEqual(['750 root:root']);
    });

    test('links in a directory stay links without local_follow', async () => {
      inDirectory('ln -s one tree/link');
      await task('copy', { src: 'tree/', dest: at('new'), local_follow: false });
      expect(inDirectory('readlink new/link')).toBe('one');
    });

    test.each([{ validate: 'true' }, { checksum: '00' }])('fails with %j', async (args) => {
      expect(await task('copy', { src: 'tree/one', dest: at('new'), ...args })).toMatchObject({
        failed: true,
      });
    });
  });

  test.each<[string, string, object, string, object]>([
    ['lineinfile', 'a=1\nb=2', { line: 'b=2' }, 'a=1\nb=2\n', { msg: 'line replaced', backup: '' }],
    ['lineinfile', 'a=1\nb=2', { line: 'a=1', state: 'absent' }, 'b=2', { found: 1 }],
    ['lineinfile', 'a=1\r\nb=2\r\n', { line: 'q', regexp: '2$' }, 'a=1\r\nb=2\r\nq\n', { msg: 'line added' }],
    ['lineinfile', 'a=1\na=4\n', { line: 'q', regexp: '^a=' }, 'a=1\nq\n', { msg: 'line replaced' }],
    [
      'blockinfile',
      'one\ntwo\nthree\n',
      { block: 'new', insertafter: '(?m)one\\ntwo', marker: '# {mark}' },
      'one\ntwo\n# BEGIN\nnew\n# END\nthree\n',
      { msg: 'Block inserted' },
    ],
    ['replace', 'a=1\nb=2\na=4\n', { regexp: '=', replace: ':', before: 'a' }, 'a:1\nb:2\na=4\n', { rc: 0 }],
    ['replace', 'a a', { regexp: 'a', replace: 'aa' }, 'aa aa', { msg: '2 replacements made' }],
  ])('%s of %j with %j', async (name, before, args, after, result) => {
    await task('copy', { dest: at('file'), content: before });
    expect(await task(name, { path: at('link'), ...args })).toMatchObject({ changed: true, ...result });
    expect(text('file')).toBe(after);
  });

  test('an edit creates the target of a dangling link', async () => {
    await task('lineinfile', { path: at('dangling'), line: 'z', create: true });
    expect(text('gone')).toBe('z\n');
  });

  test.each([
    ['file', '600 root:root'],
    ['directory', '700 root:root'],
  ])('tempfile makes a new private %s each time', async (state, expected) => {
    const args = { state, path: directory, prefix: 'a $b', suffix: '.c' };
    const [one, two] = [await task('tempfile', args), await task('tempfile', args)];
    expect(one).toMatchObject({ changed: true, state, path: expect.stringMatching(/\/a \$b\w{8}\.c$/) });
    expect(two.path).not.toBe(one.path);
    expect(attributes('*.c')).toEqual([expected, expected]);
    vi.stubEnv('TMPDIR', at('tree'));
    expect((await task('tempfile', { state })).path).toContain(at('tree/ansible.'));
    await expect(task('tempfile', { state, path: at('gone') })).rejects.toThrow(at('gone'));
  });

  test('wait_for finds a line in a large log with a NUL', async () => {
    inDirectory('{ head -c 300000 /dev/zero; echo; echo ready in 3 s; } > log');
    const result = await task('wait_for', { path: at('log'), search_regex: '^ready in (\\d)' });
    expect(result).toMatchObject({ changed: false, match_groups: ['3'] });
  });

  test('paths with ~ and variables', async () => {
    vi.stubEnv('HOME', directory);
    expect(await task('file', { path: '~/a/b', state: 'directory' })).toMatchObject({ path: at('a/b') });
    await task('copy', { src: '~/file', dest: '$HOME/a', remote_src: true });
    await task('file', { path: '~/$UNSET_NAME', src: '~/a/file', state: 'link' });
    expect(inDirectory("readlink '$UNSET_NAME'")).toBe(at('a/file'));
    expect(await task('find', { paths: '~/a' })).toMatchObject({ files: [{ path: at('a/file') }] });
    expect(await task('stat', { path: '~root/' })).toMatchObject({ stat: { path: '/root/', isdir: true } });
  });

  test.each([
    ['new', `${process.cwd()}/new`],
    ['./a b', `${process.cwd()}/./a b`],
    [`/$\{FLEET_WORD}x/$FLEET_WORD`, '/wordx/word'],
    ['$FLEET_EMPTY', ''],
    ['~no-such-user/a', `${process.cwd()}/~no-such-user/a`],
    ["/$(id)/`id`/'/$FLEET_WORD", "/$(id)/`id`/'/word"],
  ])('the path %s', (written, expected) => {
    vi.stubEnv('FLEET_WORD', 'word');
    vi.stubEnv('FLEET_EMPTY', '');
    expect(runIn(shell, sh`${expansionScript(written)}\nprintf %s "$p"`).stdout).toBe(expected);
    const args = withAbsolutePaths(statStep, { path: written }, (fact) => fact.parse(runIn(shell, fact.sh)));
    expect(args).toEqual({ path: expected });
  });

  test('stat fails below a file, and describes a dangling link', async () => {
    expect(await task('stat', { path: at('file/x') })).toMatchObject({ failed: true });
    expect(await task('stat', { path: at('dangling') })).toMatchObject({
      stat: { islnk: true, lnk_source: at('gone'), readable: false, isuid: false },
    });
  });

  test('find searches hidden directories, and counts all that it examined', async () => {
    inDirectory('mv tree/sub tree/.sub');
    expect(await task('find', { paths: at('tree'), recurse: true })).toMatchObject({
      matched: 2,
      examined: 4,
      files: [{ path: at('tree/one') }, { path: at('tree/.sub/two'), xusr: true }],
    });
  });
});

test.runIf(process.getuid?.() === 0)('copy decrypts the files of a directory', async () => {
  inDirectory(`echo '$ANSIBLE_VAULT;1.1;AES256' > tree/sub/two`);
  const view = { ...hostView({}, [directory]), decrypt: () => new Secret('opened') };
  await settle(copyStep, { src: 'tree/', dest: at('a') }, 'dash', view);
  await settle(copyStep, { src: 'tree/', dest: at('b'), decrypt: false }, 'dash', view);
  expect(['a/one', 'a/sub/two', 'b/sub/two'].map(text)).toEqual(['1\n', 'opened', text('tree/sub/two')]);
});

test.runIf(process.getuid?.() === 0)('a directory that the user may not enter is reported as such', () => {
  inDirectory(`chmod 711 ${root}`);
  const asNobody = <Value>({ sh: script, parse }: Fact<Value>): Value =>
    parse(runIn('dash', sh`setpriv --reuid 65534 --regid 65534 --clear-groups dash -c ${script.text}`));
  expect(['tree/sub/two', 'tree/gone'].map((name) => asNobody(isOutOfReach(at(name))))).toEqual([
    true,
    false,
  ]);
  expect(asNobody(foundFiles(at('tree'), {}))?.denied).toEqual(['./sub']);
  expect(asNobody(foundFiles(at('tree'), { depth: 1 }))?.denied).toEqual([]);
});
