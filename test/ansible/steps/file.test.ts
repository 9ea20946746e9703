import { describe, expect, test } from 'vitest';
import {
  type FileStat,
  type FileState,
  noContent,
  noFile,
  sha256Of,
} from '../../../src/ansible/facts/file.ts';
import type { Identity } from '../../../src/ansible/facts/identity.ts';
import { copyStep } from '../../../src/ansible/steps/copy.ts';
import { fileStep } from '../../../src/ansible/steps/file.ts';
import { resolveMode } from '../../../src/ansible/steps/file-attributes.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { Plan } from '../../../src/engine/step.ts';
import { hostView } from './here.ts';

const me: Identity = { user: 'root', group: 'root', uid: 0, gid: 0, home: '/root' };
const stat = (type: FileStat['type'], mode = '0644', owner = 'root'): FileStat => ({
  type,
  mode,
  owner,
  group: 'root',
  uid: owner === 'root' ? 0 : 1000,
  gid: 0,
  sizeBytes: 4,
});
const present = (one: FileStat): FileState => ({ self: one, followed: one });
const directory = present(stat('directory', '0755'));
const link = (target: string, followed?: FileStat): FileState => ({
  self: stat('link', '0777'),
  followed,
  linkTarget: target,
  realPath: '/real',
});

function scripts(plan: Plan<never>): string {
  if (plan.verdict !== 'change') return '';
  return plan.actions
    .map((action) =>
      action.kind === 'run' ? action.script.text : `${action.kind} ${'path' in action ? action.path : ''}`,
    )
    .join('\n');
}

describe('file', () => {
  const rows: [
    string,
    FileState,
    Record<string, unknown>,
    'unchanged' | 'change' | 'refuse',
    RegExp,
    RegExp?,
  ][] = [
    ['an existing directory', directory, { state: 'directory' }, 'unchanged', /up to date/],
    [
      'a directory with another mode',
      directory,
      { state: 'directory', mode: '0700' },
      'change',
      /mode 0755 → 0700/,
      /chmod 0700 \/p/,
    ],
    [
      'a missing directory',
      noFile,
      { state: 'directory', owner: 'k3s' },
      'change',
      /does not exist/,
      /mkdir .*\nchown k3s "\$d"/,
    ],
    [
      'a file instead of a directory',
      present(stat('file')),
      { state: 'directory' },
      'refuse',
      /is a file, not a directory/,
    ],
    [
      'a link to a directory',
      link('/real', stat('directory', '0755')),
      { state: 'directory' },
      'unchanged',
      /up to date/,
    ],
    ['attributes of a missing file', noFile, { mode: '0600' }, 'refuse', /does not exist/],
    [
      'correct attributes, the owner by number',
      present(stat('file')),
      { mode: '0644', owner: '0' },
      'unchanged',
      /up to date/,
    ],
    [
      'another owner',
      present(stat('file')),
      { owner: 'k3s', group: 'k3s' },
      'change',
      /owner root → k3s, group root → k3s/,
      /chown k3s:k3s \/p/,
    ],
    [
      'setuid is set again after a chown',
      present(stat('file', '4755')),
      { owner: 'k3s', mode: '4755' },
      'change',
      /owner/,
      /chown k3s \/p\nchmod 4755 \/p/,
    ],
    ['already absent', noFile, { state: 'absent' }, 'unchanged', /does not exist/],
    ['removes a directory', directory, { state: 'absent' }, 'change', /exists/, /remove \/p/],
    [
      'removes a broken link',
      link('/nowhere'),
      { state: 'absent' },
      'change',
      /exists \(link\)/,
      /remove \/p/,
    ],
    [
      'a correct link',
      link('k3s', stat('file')),
      { state: 'link', src: 'k3s' },
      'unchanged',
      /points to k3s/,
    ],
    [
      'a link to another target',
      link('other', stat('file')),
      { state: 'link', src: 'k3s' },
      'change',
      /points to other/,
      /ln -s -- k3s \S+\nmv -f/,
    ],
    [
      'a file instead of a link',
      present(stat('file')),
      { state: 'link', src: 'k3s' },
      'refuse',
      /is a file, not a link/,
    ],
    [
      'a link replaces a file with force',
      present(stat('file')),
      { state: 'link', src: 'k3s', force: true },
      'change',
      /is a file/,
    ],
    ['src without state', noFile, { src: 'k3s' }, 'refuse', /only for links/],
    [
      'touch of a missing file',
      noFile,
      { state: 'touch', mode: '0600' },
      'change',
      /does not exist/,
      /: >> \/p\nchmod 0600 \/p/,
    ],
    ['recurse on a file', present(stat('file')), { recurse: true }, 'refuse', /only for directories/],
  ];
  test.each(rows)('%s', (_what, file, args, verdict, because, script) => {
    const plan = fileStep.plan({ file, me }, { path: '/p', ...args } as never, hostView());
    expect(plan.verdict).toBe(verdict);
    expect(plan.because).toMatch(because);
    if (script !== undefined) expect(scripts(plan as Plan<never>)).toMatch(script);
  });

  test('/ cannot be removed', () => {
    expect(fileStep.plan({ file: directory, me }, { path: '/', state: 'absent' }, hostView()).verdict).toBe(
      'refuse',
    );
  });

  test('later steps of a plan see the new directory', () => {
    const plan = fileStep.plan(
      { file: noFile, me },
      { path: '/p/q/r', state: 'directory', mode: '0700' },
      hostView(),
    );
    expect(plan).toMatchObject({
      after: { file: { self: { type: 'directory', mode: '0700', owner: 'root' } } },
    });
    expect(plan.verdict === 'change' && plan.touches).toContain('file:/p/q');
  });
});

test.each([
  ['0644', '0600', false, '0644'],
  ['755', '0600', false, '0755'],
  ['u+x', '0644', false, '0744'],
  ['u=rwX,g=rX,o=', '0644', true, '0750'],
  ['u=rwX,g=rX,o=', '0644', false, '0640'],
  ['a-w', '0666', false, '0444'],
  ['+x', '0644', false, '0755'],
  ['g=u', '0640', false, '0660'],
  ['u+s,o+t', '0755', false, '5755'],
  ['g+s', '0755', true, '2755'],
  ['o-rwx,u+w', '0444', false, '0640'],
])('mode %s on %s (directory: %s) is %s', (desired, now, isDirectory, mode) => {
  expect(resolveMode(desired, now, isDirectory)).toBe(mode);
});

describe('copy', () => {
  const observed = (file: FileState, text?: string) => ({
    file,
    content: text === undefined ? noContent : { sha256: sha256Of(text), text },
    parent: directory,
    me,
  });
  const plan = (state: ReturnType<typeof observed>, args: Record<string, unknown>) =>
    copyStep.plan(state, { dest: '/etc/a', content: 'new\n', ...args } as never, hostView());

  test('equal content is unchanged', () => {
    expect(plan(observed(present(stat('file')), 'new\n'), {})).toMatchObject({ verdict: 'unchanged' });
  });

  test('different content: with a diff, and the same owner and mode', () => {
    expect(plan(observed(present(stat('file', '0664', 'k3s')), 'old\n'), {})).toMatchObject({
      verdict: 'change',
      diff: [{ subject: '/etc/a', before: 'old\n', after: 'new\n' }],
      actions: [{ kind: 'write', path: '/etc/a', mode: '0664', owner: 'k3s', group: 'root' }],
      after: {
        content: { text: 'new\n', sha256: sha256Of('new\n') },
        file: { self: { type: 'file', mode: '0664' } },
      },
    });
  });

  test.each<[string, FileState, Record<string, unknown>]>([
    ['a private mode', noFile, { mode: '0600' }],
    ['a file that other users cannot read', present(stat('file', '0640')), {}],
    ['a secret', noFile, { content: new Secret('new\n') }],
  ])('no diff for %s', (_what, file, args) => {
    const made = plan(observed(file, file === noFile ? undefined : 'old\n'), args);
    expect(made.verdict).toBe('change');
    expect(made).not.toHaveProperty('diff.0');
  });

  test('the text of a private file is not read', () => {
    const questions = copyStep.look({ dest: '/etc/a', content: new Secret('x') }, hostView());
    expect(JSON.stringify(questions)).not.toContain('head -c');
  });

  test('if only attributes differ, only they change', () => {
    const made = plan(observed(present(stat('file', '0600')), 'new\n'), { mode: '0644' });
    expect(scripts(made as Plan<never>)).toBe('chmod 0644 /etc/a');
  });

  test('later steps of a plan see the directory that dest names', () => {
    const source = { kind: 'file', path: '/play/a', sha256: '', mode: '0644', bytes: Buffer.from('a') };
    const state = { ...observed(noFile), parent: noFile, source };
    const args = { src: 'a', content: undefined, dest: '/etc/new/', directory_mode: '0750' };
    expect(plan(state, args)).toMatchObject({
      after: { parent: { self: { type: 'directory', mode: '0750' } } },
    });
  });

  test('a missing folder is refused', () => {
    const made = plan({ ...observed(noFile), parent: noFile }, {});
    expect(made).toMatchObject({ verdict: 'refuse', because: 'the directory /etc does not exist' });
  });

  test.each([
    ['force: false keeps the old file', { force: false }, 'unchanged'],
    ['a link is replaced', { dest: '/etc/a' }, 'change'],
  ])('%s', (_what, args, verdict) => {
    expect(plan(observed(present(stat('file')), 'old\n'), args).verdict).toBe(verdict);
  });

  test('follow writes to the target of a link', () => {
    const made = plan(observed(link('/real', stat('file')), 'old\n'), { follow: true });
    expect(scripts(made as Plan<never>)).toMatch(/^write \/real/);
    expect(plan(observed(link('/real', stat('file')), 'old\n'), {})).toMatchObject({
      actions: [{ kind: 'write', path: '/etc/a' }],
    });
  });

  test('validate gets the temporary path as one word', () => {
    const made = plan(observed(noFile), { validate: 'visudo -cf %s' });
    const write = made.verdict === 'change' ? made.actions[0] : undefined;
    expect(write?.kind === 'write' && write.validate?.("/etc/x y'").text).toBe(`visudo -cf '/etc/x y'\\'''`);
  });

  test('a directory at the path is refused', () => {
    expect(plan(observed(directory), {})).toMatchObject({ verdict: 'refuse' });
  });
});
