import { describe, expect, test } from 'vitest';
import type { FileStat } from '../../../src/ansible/facts/file.ts';
import { sha256Of } from '../../../src/ansible/facts/file.ts';
import { withJob } from '../../../src/ansible/steps/cron.ts';
import type { FileTarget } from '../../../src/ansible/steps/file-write.ts';
import { withEntry } from '../../../src/ansible/steps/hosts-entry.ts';
import { withMount } from '../../../src/ansible/steps/mount.ts';
import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import { commentedOut } from '../../../src/ansible/steps/swap.ts';
import { withSetting } from '../../../src/ansible/steps/sysctl.ts';
import type { Plan } from '../../../src/engine/step.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { hostView } from './here.ts';

function edited(
  step: string,
  text: string | undefined,
  args: Record<string, unknown>,
): { plan: Plan<never>; text: string } {
  const found = stepNamed(step);
  if (found === undefined) throw new Error(step);
  const now: FileStat | undefined =
    text === undefined ? undefined : { type: 'file', mode: '0644', owner: 'root', group: 'root' };
  const folder: FileStat = { type: 'directory', mode: '0755', owner: 'root', group: 'root' };
  const observed: FileTarget = {
    file: { self: now, followed: now },
    content: text === undefined ? { sha256: undefined } : { sha256: sha256Of(text), text },
    parent: { self: folder, followed: folder },
    me: { user: 'root', group: 'root', uid: 0, home: '/root' },
  };
  const plan = found.plan(observed, readArguments(found, { path: '/f', ...args }), hostView()) as Plan<never>;
  const write =
    plan.verdict === 'change' ? plan.actions.find((action) => action.kind === 'write') : undefined;
  return { plan, text: write?.kind === 'write' ? String(write.content) : (text ?? '') };
}

/** The same edit changes nothing the second time. */
function settles(step: string, before: string, args: Record<string, unknown>, after: string) {
  const first = edited(step, before, args);
  expect(first.text).toBe(after);
  expect(first.plan.verdict).toBe(before === after ? 'unchanged' : 'change');
  expect(edited(step, after, args).plan.verdict).toBe('unchanged');
}

describe('lineinfile', () => {
  test.each<[string, string, Record<string, unknown>, string]>([
    ['adds at the end', 'a\n', { line: 'b' }, 'a\nb\n'],
    ['ends the last line', 'a', { line: 'b' }, 'a\nb\n'],
    ['keeps an existing line', 'a\nb\nc\n', { line: 'b' }, 'a\nb\nc\n'],
    ['replaces the last match', '#P no\nP no\nz\n', { regexp: '^#?P ', line: 'P yes' }, '#P no\nP yes\nz\n'],
    [
      'replaces the first match',
      '#P no\nz\n',
      { regexp: '^#?P ', line: 'P yes', firstmatch: true },
      'P yes\nz\n',
    ],
    ['adds the line if nothing matches', 'z\n', { regexp: '^P ', line: 'P yes' }, 'z\nP yes\n'],
    ['after a match', 'a\nb\nc\n', { insertafter: '^a', line: 'x' }, 'a\nx\nb\nc\n'],
    ['before a match', 'a\nb\nc\n', { insertbefore: '^b', line: 'x' }, 'a\nx\nb\nc\n'],
    ['at the beginning', 'a\n', { insertbefore: 'BOF', line: 'x' }, 'x\na\n'],
    ['at the end if nothing matches', 'a\n', { insertafter: '^q', line: 'x' }, 'a\nx\n'],
    [
      'search_string is plain text',
      'a.b\naxb\n',
      { search_string: 'a.b', line: 'a.c' },
      'a.c\naxb\na.c\n'.slice(0, 8),
    ],
    ['absent by line', 'a\nb\na\n', { line: 'a', state: 'absent' }, 'b\n'],
    ['absent by pattern', 'a1\nb\na2\n', { regexp: '^a', state: 'absent' }, 'b\n'],
    ['only other lines keep CRLF', 'a\r\nb\r\n', { regexp: '^b', line: 'c' }, 'a\r\nc\n'],
    ['Python groups by name', 'x=1\n', { regexp: '^(?P<k>x)=1$', line: '\\g<k>=2', backrefs: true }, 'x=2\n'],
    ['backrefs adds nothing', 'z\n', { regexp: '^(x)=', line: '\\1=2', backrefs: true }, 'z\n'],
    ['(?i) ignores case', 'ABC\n', { regexp: '(?i)^abc', line: 'abc' }, 'abc\n'],
  ])('%s', (_what, before, args, after) => settles('lineinfile', before, args, after));

  test('a missing file is created only with create', () => {
    expect(edited('lineinfile', undefined, { line: 'a' }).plan.verdict).toBe('refuse');
    expect(edited('lineinfile', undefined, { line: 'a', create: true }).text).toBe('a\n');
    expect(edited('lineinfile', undefined, { line: 'a', state: 'absent' }).plan.verdict).toBe('unchanged');
  });

  test('a reference to a group that the pattern does not have is refused', () => {
    const args = { regexp: '^(a)', line: '\\2', backrefs: true };
    expect(edited('lineinfile', 'a\n', args).plan).toMatchObject({
      verdict: 'refuse',
      because: expect.stringMatching(/no group 2/),
    });
    expect(edited('replace', 'a\n', { regexp: 'a', replace: '\\1' }).plan.verdict).toBe('refuse');
  });

  test('a bad pattern is refused', () => {
    expect(edited('lineinfile', 'a\n', { regexp: '(', line: 'b' }).plan.verdict).toBe('refuse');
  });
});

describe('blockinfile', () => {
  const [begin, end] = ['# BEGIN ANSIBLE MANAGED BLOCK', '# END ANSIBLE MANAGED BLOCK'];
  test.each<[string, string, Record<string, unknown>, string]>([
    ['adds at the end', 'a\n', { block: 'x\ny' }, `a\n${begin}\nx\ny\n${end}\n`],
    [
      'replaces the lines between the markers',
      `a\n${begin}\nold\n${end}\nb\n`,
      { block: 'new\n' },
      `a\n${begin}\nnew\n${end}\nb\n`,
    ],
    ['removes it', `a\n${begin}\nold\n${end}\nb\n`, { state: 'absent' }, 'a\nb\n'],
    ['an empty block removes it', `${begin}\nold\n${end}\nb\n`, { block: '' }, 'b\n'],
    ['after a match', 'a\nb\n', { block: 'x', insertafter: '^a' }, `a\n${begin}\nx\n${end}\nb\n`],
    ['at the beginning', 'a\n', { block: 'x', insertbefore: 'BOF' }, `${begin}\nx\n${end}\na\n`],
    ['with another marker', 'a\n', { block: 'x', marker: '; {mark} k3s' }, 'a\n; BEGIN k3s\nx\n; END k3s\n'],
    [
      'with empty lines around',
      'a\nb\n',
      { block: 'x', insertafter: '^a', append_newline: true, prepend_newline: true },
      `a\n\n${begin}\nx\n${end}\n\nb\n`,
    ],
  ])('%s', (_what, before, args, after) => settles('blockinfile', before, args, after));
});

describe('replace', () => {
  test.each<[string, string, Record<string, unknown>, string]>([
    ['everywhere', 'a1 a2\na3\n', { regexp: 'a(\\d)', replace: 'b\\1' }, 'b1 b2\nb3\n'],
    ['at line starts', 'a\nba\n', { regexp: '^a', replace: 'c' }, 'c\nba\n'],
    ['removes matches', 'keep drop keep\n', { regexp: ' drop' }, 'keep keep\n'],
    [
      'between after and before',
      'x\n[a]\nx\n[b]\nx\n',
      { regexp: 'x', replace: 'y', after: '\\[a\\]', before: '\\[b\\]' },
      'x\n[a]\ny\n[b]\nx\n',
    ],
    ['with a named group', 'k=1\n', { regexp: '(?P<key>k)=1', replace: '\\g<key>=2' }, 'k=2\n'],
    ['nothing if after does not match', 'x\n', { regexp: 'x', replace: 'y', after: 'q' }, 'x\n'],
  ])('%s', (_what, before, args, after) => settles('replace', before, args, after));

  test('an edit that changes its own result is not verified', () => {
    expect(edited('replace', 'a\n', { regexp: 'a', replace: 'aa' }).plan).toMatchObject({
      verdict: 'change',
      imperative: true,
    });
  });
});

test.each<[string, string, string | undefined, string]>([
  ['net.ipv4.ip_forward', '', '1', 'net.ipv4.ip_forward=1\n'],
  ['net.ipv4.ip_forward', '# c\nnet.ipv4.ip_forward=1\n', '1', '# c\nnet.ipv4.ip_forward=1\n'],
  ['net.ipv4.ip_forward', 'net/ipv4/ip_forward = 0\nx = 1\n', '1', 'net.ipv4.ip_forward=1\nx = 1\n'],
  ['a.b', 'a.b=1\nx=1\na.b=2\n', '3', 'x=1\na.b=3\n'],
  ['a.b', 'a.b=1\nx=1\n', undefined, 'x=1\n'],
  ['a.b', '#a.b=1\n', '1', '#a.b=1\na.b=1\n'],
])('sysctl file: %s in %j set to %s', (name, before, value, after) => {
  expect(withSetting(before, name, value)).toBe(after);
  expect(withSetting(after, name, value)).toBe(after);
});

test('fstab without swap', () => {
  const fstab = 'UUID=1 / ext4 defaults 0 1\n/swapfile none swap sw 0 0\n# /old none swap sw 0 0\n';
  const after = commentedOut(fstab);
  expect(after).toBe(
    'UUID=1 / ext4 defaults 0 1\n# swap is off (fleet): /swapfile none swap sw 0 0\n# /old none swap sw 0 0\n',
  );
  expect(commentedOut(after)).toBe(after);
});

test.each<[string, string, boolean, string]>([
  ['127.0.0.1 localhost\n', '10.0.0.1', true, '127.0.0.1 localhost\n10.0.0.1 k3s api\n'],
  ['10.0.0.9 k3s other # old\n', '10.0.0.1', true, '10.0.0.9 other # old\n10.0.0.1 k3s api\n'],
  ['10.0.0.1 api k3s x\n', '10.0.0.1', true, '10.0.0.1 api k3s x\n'],
  ['::1 k3s\n', '10.0.0.1', true, '::1 k3s\n10.0.0.1 k3s api\n'],
  ['10.0.0.1 k3s api\n10.0.0.2 k3s\n', '10.0.0.1', false, '10.0.0.2 k3s\n'],
])('hosts %j', (before, address, isPresent, after) => {
  expect(withEntry(before, address, ['k3s', 'api'], isPresent)).toBe(after);
  expect(withEntry(after, address, ['k3s', 'api'], isPresent)).toBe(after);
});

test('crontabs', () => {
  const job = { name: 'snapshot', job: 'k3s etcd-snapshot save', minute: '0', hour: '3' };
  const made = withJob('MAILTO=""\n', job, undefined);
  expect(made).toBe('MAILTO=""\n#Ansible: snapshot\n0 3 * * * k3s etcd-snapshot save\n');
  expect(withJob(made, job, undefined)).toBe(made);
  expect(withJob(made, { ...job, special_time: 'daily' }, 'root')).toBe(
    'MAILTO=""\n#Ansible: snapshot\n@daily root k3s etcd-snapshot save\n',
  );
  expect(withJob(made, { ...job, state: 'absent' }, undefined)).toBe('MAILTO=""\n');
});

test('mounts in fstab', () => {
  const fstab = '# c\n/dev/a\t/\text4\tdefaults\t0\t1\n';
  const made = withMount(fstab, '/data', '/dev/b /data ext4 noatime 0 0');
  expect(made).toBe(`${fstab}/dev/b /data ext4 noatime 0 0\n`);
  expect(withMount(made, '/data', '/dev/b /data ext4 noatime 0 0')).toBe(made);
  expect(withMount(made, '/data', undefined)).toBe(fstab);
  expect(withMount(fstab, '/', '/dev/a / ext4 defaults 0 1')).toBe(fstab);
});

describe('ini_file', () => {
  const k = { section: 's', option: 'k' };
  const peers = '[P]\nid = 1\nk = a\n[P]\nid = 2\nk = a\n';
  const peer = (id: number) => ({ section: 'P', section_has_values: [{ option: 'id', value: id }] });
  test.each<[string, string, Record<string, unknown>, string]>([
    ['starts an empty file with a blank line', '', { ...k, value: 1 }, '\n[s]\nk = 1\n'],
    [
      'adds before comments at the end',
      '[s]\na=1\n\n# t\n[t]\n',
      { ...k, value: true },
      '[s]\na=1\nk = True\n\n# t\n[t]\n',
    ],
    ['without a section', '# top\n[s]\nk = 1\n', { option: 'k', value: 2 }, 'k = 2\n# top\n[s]\nk = 1\n'],
    ['replaces a comment', '[ s ]\n# k\n;k=0\nkk=0\n', { ...k, value: 1 }, '[ s ]\n# k\nk = 1\nkk=0\n'],
    [
      'keeps a comment',
      '[s]\n;k=0\n',
      { ...k, value: 1, modify_inactive_option: false },
      '[s]\nk = 1\n;k=0\n',
    ],
    ['removes other values', '[s]\nk=a\nk=b\nk=c\n', { ...k, values: ['b', 'd'] }, '[s]\nk = d\nk = b\n'],
    ['keeps other values', '[s]\nk=a\n', { ...k, value: 'b', exclusive: false }, '[s]\nk=a\nk = b\n'],
    ['no_extra_spaces', '[s]\nk = 1\n', { ...k, value: 1, no_extra_spaces: true }, '[s]\nk=1\n'],
    ['ignore_spaces', '[s]\nk=1\n', { ...k, value: 1, ignore_spaces: true }, '[s]\nk=1\n'],
    ['no value', '[s]\nk=1\n', { ...k, allow_no_value: true }, '[s]\nk\n'],
    ['an empty value', '[s]\n', { ...k, value: '' }, '[s]\nk = \n'],
    [
      'leaves CRLF and a byte order mark',
      '\uFEFF[s]\r\nk = 1\r\n',
      { ...k, value: 1 },
      '\uFEFF[s]\r\nk = 1\r\n',
    ],
    ['drops them in a change', '\uFEFF[s]\r\nk = 1\r\n', { ...k, value: 2 }, '[s]\nk = 2\n'],
    ['ends the last line', '[s]\nk = 1', { ...k, value: 1 }, '[s]\nk = 1\n'],
    ['removes an option', '[s]\n#k=0\nk=1\nk=2\n', { ...k, state: 'absent' }, '[s]\n#k=0\n'],
    [
      'removes a value',
      '[s]\nk=1\nk=2\n',
      { ...k, state: 'absent', value: 1, exclusive: false },
      '[s]\nk=2\n',
    ],
    ['removes the chosen section', peers, { ...peer(1), state: 'absent' }, '[P]\nid = 2\nk = a\n'],
    [
      'edits the chosen section',
      peers,
      { ...peer(2), option: 'k', value: 'b' },
      peers.replace(/a\n$/, 'b\n'),
    ],
    [
      'adds the chosen section',
      peers,
      { ...peer(3), option: 'k', value: 'b' },
      `${peers}[P]\nid = 3\nk = b\n`,
    ],
  ])('%s', (_what, before, args, after) => settles('ini_file', before, args, after));

  test.each<[Record<string, unknown>, string]>([
    [k, 'value is missing'],
    [{ ...k, value: 1, values: [2] }, 'both value and values are given'],
    [{ state: 'absent' }, 'neither section nor option is given'],
    [{ ...k, value: 1, create: false }, '/f does not exist'],
  ])('refuses %j', (args, because) => {
    expect(edited('ini_file', undefined, args).plan).toMatchObject({ verdict: 'refuse', because });
  });
});

describe('known_hosts', () => {
  const [rsa, newRsa, ed] = ['h ssh-rsa AAAA\n', 'h ssh-rsa BBBB\n', 'h ssh-ed25519 CCCC\n'];
  const [ca, other] = ['@cert-authority h ssh-rsa DDDD\n', 'other ssh-rsa AAAA\n'];
  test.each<[string, string, Record<string, unknown>, string]>([
    ['adds a key after an unfinished line', other.trim(), { key: rsa }, other + rsa],
    ['ignores the comment of a key', rsa, { key: 'h ssh-rsa AAAA me@there' }, rsa],
    ['replaces the key of the type', ca + rsa + ed, { key: newRsa }, ca + ed + newRsa],
    ['takes the output of ssh-keyscan', rsa, { key: `# h:22 SSH-2.0\n${rsa}${ed}` }, rsa + ed],
    ['keeps a key beside a new CA', rsa, { key: ca }, rsa + ca],
    ['removes one type', rsa + ed, { key: rsa, state: 'absent' }, ed],
    ['removes the host, but no CA', ca + rsa + other + ed, { state: 'absent' }, ca + other],
  ])('%s', (_what, before, args, after) => settles('known_hosts', before, { name: 'H', ...args }, after));

  test('a hashed name replaces the plain one, and is found again', () => {
    const args = { name: 'h', key: rsa, hash_host: true };
    const { text } = edited('known_hosts', rsa, args);
    expect(text).toMatch(/^\|1\|\S{28}\|\S{28} ssh-rsa AAAA\n$/);
    settles('known_hosts', text, args, text);
    settles('known_hosts', text, { name: 'h', state: 'absent' }, '');
  });

  test.each<[Record<string, unknown>, string]>([
    [{ name: 'h' }, 'key is missing'],
    [{ name: 'h,i', key: rsa }, 'name h,i is a list'],
    [{ name: 'h', key: 'ssh-rsa AAAA me@h' }, 'key has no line for the host h'],
  ])('refuses %j', (args, because) => {
    expect(edited('known_hosts', '', args).plan).toMatchObject({ verdict: 'refuse', because });
  });
});
