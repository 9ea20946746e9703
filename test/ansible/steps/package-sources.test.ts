import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { AptFile } from '../../../src/ansible/facts/apt-files.ts';
import { noContent, noFile, sha256Of } from '../../../src/ansible/facts/file.ts';
import { harnessOf } from '../../../src/ansible/kit/step-harness.ts';
import { aptKeyStep } from '../../../src/ansible/steps/apt-key.ts';
import { aptRepositoryStep } from '../../../src/ansible/steps/apt-repository.ts';
import { deb822RepositoryStep } from '../../../src/ansible/steps/deb822-repository.ts';
import { checkArguments } from '../../../src/ansible/steps/read-arguments.ts';
import { rpmKeyStep } from '../../../src/ansible/steps/rpm-key.ts';
import { smallFile } from '../../../src/ansible/steps/small-file.ts';
import { yumRepositoryStep } from '../../../src/ansible/steps/yum-repository.ts';
import { zypperRepositoryStep } from '../../../src/ansible/steps/zypper-repository.ts';
import { armored, publicKeysOf } from '../../../src/core/archives/openpgp.ts';
import { refuse } from '../../../src/engine/step.ts';
import { hostView, runIn, shells } from './here.ts';
import { actionsOf, scriptsOf, writtenBy } from './planned.ts';

const me = { user: 'root', group: 'root', uid: 0, home: '/root' };
const stat = { type: 'file', mode: '0644', owner: 'root', group: 'root' } as const;
const directory = { self: { ...stat, type: 'directory' }, followed: { ...stat, type: 'directory' } };

function filesOf(contents: Readonly<Record<string, string | Buffer>>): readonly AptFile[] {
  return Object.entries(contents).map(([path, content]) => ({
    path,
    realPath: path,
    stat,
    bytes: Buffer.from(content),
  }));
}

/** Made by gpg 2.2. `one` has a subkey; `one-renewed` is the same key with a new expiry date. */
const keyPath = (name: string): string => `${import.meta.dirname}/keys/${name}.asc`;
const keyText = (name: string): string => readFileSync(keyPath(name), 'utf8');
const [one, renewed, two] = [keyText('one'), keyText('one-renewed'), keyText('two')];
const keysOf = (data: string | Buffer) => publicKeysOf(Buffer.from(data));
const binary = (text: string): Buffer => Buffer.concat(keysOf(text).map(({ bytes }) => bytes));
const fingerprints = {
  one: '34D21203F706F1A85C6752B10E9301B5E2928809',
  subkey: 'B84B36557CB81FC4C7652DB6633825F88ACA93D6',
  two: 'C84C9F65A7EFAB06135B35DC8B725766BE3ABBD2',
};

describe('OpenPGP keys', () => {
  test.each([
    ['armored', one],
    ['binary', binary(one)],
    [
      'with CRLF, a header and text around it',
      `key:\r\n${one.replace('\n', '\nComment: a\n').replaceAll('\n', '\r\n')}end`,
    ],
  ])('%s', (_name, data) => {
    expect(keysOf(data)).toMatchObject([
      {
        fingerprint: fingerprints.one,
        subkeys: [{ fingerprint: fingerprints.subkey }],
        signedAt: 1_704_153_600,
      },
    ]);
  });

  test('the armor is that of gpg', () => expect(armored(binary(one))).toBe(one));

  test.each(['', '<html>Not found</html>', binary(one).subarray(0, 30)])('no key in %j', (data) => {
    expect(keysOf(data)).toEqual([]);
  });
});

describe.each(Object.keys(shells))('a small file in %s', (shell) => {
  const read = (location: string) => {
    const fact = smallFile(location, hostView());
    return fact.parse(runIn(shell, fact.sh));
  };

  test('is read by path and by URL', () => {
    expect([read(keyPath('two')), read(`file://${keyPath('two')}`)].map(String)).toEqual([two, two]);
  });

  test('that is missing gives the reason', () => {
    expect(read('/no/key')).toHaveProperty(
      'because',
      expect.stringMatching(/^cannot read \/no\/key: .*No such file/),
    );
  });
});

test("a download uses the proxy of the task's environment, and its key has no password", () => {
  const environment = () => ({ https_proxy: 'http://proxy:3128', OTHER: 'x' });
  const fact = smallFile('https://ann:hunter22@a.invalid/key', { ...hostView(), environment });
  expect(fact.sh.text).toContain('export https_proxy=http://proxy:3128\nif');
  expect(fact.key).not.toContain('hunter22');
});

describe('apt_repository', () => {
  const step = harnessOf(aptRepositoryStep);
  const repo = 'deb http://a.invalid/x s main';
  const list = '/etc/apt/sources.list.d/a_invalid_x.list';
  const observed = (contents: Record<string, string>) => ({
    apt: 'with-apt-key',
    files: filesOf(contents),
    me,
  });

  test.each<[string, Record<string, string>, object, Record<string, string | undefined>]>([
    ['a new file', {}, {}, { [list]: `${repo}\n` }],
    ['filename', {}, { filename: 'b.c' }, { '/etc/apt/sources.list.d/b.c.list': `${repo}\n` }],
    ['no last newline', { [list]: '#note' }, {}, { [list]: `#note\n${repo}\n` }],
    [
      'in another file, with CRLF',
      { '/etc/apt/sources.list': 'deb  http://a.invalid/x\ts main # a\r\n' },
      {},
      {},
    ],
    ['a comment is enabled', { [list]: `#${repo} # why\n` }, {}, { [list]: `${repo} # why\n` }],
    ['absent', { [list]: `# a\n${repo}\n${repo}\n` }, { state: 'absent' }, { [list]: '# a\n' }],
    ['absent, and the last line', { [list]: `${repo}\n` }, { state: 'absent' }, { [list]: undefined }],
    ['absent, but a comment', { [list]: `# ${repo}\n` }, { state: 'absent' }, {}],
  ])('%s', (_name, contents, args, written) => {
    expect(writtenBy(step.plan({ repo, ...args }, observed(contents)))).toStrictEqual(written);
    step.settles({ repo, ...args }, observed(contents));
  });

  test('a password is in neither the file name nor the diff', () => {
    const plan = step.plan(
      { repo: 'deb [arch=arm64] https://ann:hunter22@a.invalid/x s main' },
      observed({}),
    );
    expect(plan).toMatchObject({
      diff: [{ subject: list, after: expect.stringContaining('ann:[secret]@') }],
    });
  });

  test('update_cache: false downloads nothing', () => {
    expect(actionsOf(step.plan({ repo }, observed({})))).toEqual([
      `write ${list}`,
      'download the package lists',
    ]);
    expect(actionsOf(step.plan({ repo, update_cache: false }, observed({})))).toEqual([`write ${list}`]);
  });

  test('a PPA is refused before connecting, with its deb line', () => {
    expect(checkArguments(aptRepositoryStep, { repo: 'ppa:ansible/ansible' })).toMatchObject([
      { fix: expect.stringContaining('ppa.launchpadcontent.net/OWNER/NAME') },
    ]);
  });

  test.each([
    [{ apt: 'none' }, 'the host does not have apt'],
    [{ files: [{ path: list, realPath: list, stat, bytes: undefined }] }, `${list} is not readable`],
  ])('refuses %j', (more, because) => {
    expect(step.plan({ repo }, { ...observed({}), ...more })).toMatchObject({ verdict: 'refuse', because });
  });
});

describe('apt_key', () => {
  const step = harnessOf(aptKeyStep);
  const trusted = '/etc/apt/trusted.gpg';
  const part = '/etc/apt/trusted.gpg.d/a.asc';
  const observed = (contents: Record<string, string | Buffer>, more: object = {}) => ({
    ...{ apt: 'with-apt-key', keyrings: filesOf(contents), me },
    ...more,
  });
  const bytes = (...texts: readonly string[]): string => Buffer.concat(texts.map(binary)).toString('latin1');
  const absent = { state: 'absent', id: fingerprints.one };

  test.each<[string, object, object, Record<string, string | undefined>]>([
    ['appended', observed({ [trusted]: binary(two) }), { data: one }, { [trusted]: bytes(two, one) }],
    ['in another keyring', observed({ [part]: one }), { data: one }, {}],
    ['renewed', observed({ [trusted]: binary(one) }), { data: renewed }, { [trusted]: bytes(renewed) }],
    ['older than the installed one', observed({ [trusted]: binary(renewed) }), { data: one }, {}],
    ['an armored keyring', observed({}), { data: one, keyring: '/k.asc' }, { '/k.asc': one }],
    [
      'without apt-key',
      observed({}, { apt: 'without-apt-key' }),
      { data: two },
      { '/etc/apt/trusted.gpg.d/8B725766BE3ABBD2.gpg': bytes(two) },
    ],
    [
      'installed, while the URL fails',
      observed({ [part]: one }, { source: refuse('cannot read', '') }),
      { id: '0xe2928809', url: 'http://a.invalid' },
      {},
    ],
    [
      'only the requested key of a keyserver',
      observed({}, { source: Buffer.from(two + one) }),
      { id: fingerprints.one, keyserver: 'a.invalid' },
      { [trusted]: bytes(one) },
    ],
    [
      'removed everywhere',
      observed({ [trusted]: binary(one + two), [part]: one }),
      absent,
      { [trusted]: bytes(two), [part]: undefined },
    ],
  ])('%s', (_name, state, args, written) => {
    expect(writtenBy(step.plan(args, { ...state }))).toStrictEqual(written);
    step.settles(args, { ...state });
  });

  test.each<[object, Record<string, string>, string]>([
    [{ data: two, id: fingerprints.one }, {}, `the source has the key ${fingerprints.two}, not`],
    [{ data: '<html>' }, {}, 'data is not an OpenPGP public key'],
    [{ data: two }, { [trusted]: 'KBXf' }, 'is not a keyring that apt can read'],
    [{ ...absent, id: fingerprints.subkey }, { [part]: one }, 'is a subkey'],
    [{ id: 'abc' }, {}, 'id abc is not a key ID'],
    [{ id: fingerprints.one }, {}, 'the key has no source'],
    [{ data: two, file: '/key' }, {}, 'data and file are mutually exclusive'],
  ])('refusal %#', (args, contents, because) => {
    expect(step.plan(args, observed(contents))).toMatchObject({
      verdict: 'refuse',
      because: expect.stringContaining(because),
    });
  });

  test.each([
    ['a.invalid', 'http://a.invalid:11371'],
    ['hkp://a.invalid:80', 'http://a.invalid:80'],
    ['hkps://a.invalid/', 'https://a.invalid'],
  ])('the keyserver %s', (keyserver, url) => {
    expect(step.questions({ keyserver, id: 'e2928809' }).source?.script).toContain(
      `${url}/pks/lookup?op=get&options=mr&search=0xE2928809`,
    );
  });
});

describe('rpm_key', () => {
  const step = harnessOf(rpmKeyStep);
  const source = Buffer.from(one);

  test.each<[object, string, string | undefined]>([
    [{ key: '/key', fingerprint: [fingerprints.subkey] }, two, 'import the key 0E9301B5E2928809'],
    [{ key: '/key' }, one, undefined],
    [{ key: '/key', state: 'absent' }, one, 'remove the key 0E9301B5E2928809'],
    [{ key: '0xbe3abbd2', state: 'absent' }, one + two, 'remove the key 8B725766BE3ABBD2'],
  ])('plan %#', (args, installed, action) => {
    const observed = { installed: keysOf(installed), source };
    expect(actionsOf(step.plan(args, observed))[0]).toBe(action);
    step.settles(args, observed);
  });

  test.each([
    [{ key: '/key', fingerprint: fingerprints.two }, source, `not ${fingerprints.two}`],
    [{ key: 'e2928809' }, undefined, 'cannot be imported by its ID'],
    [{ key: '/key' }, Buffer.from('text'), '/key is not an OpenPGP public key'],
  ])('refuses %j', (args, source, because) => {
    expect(step.plan(args, { installed: [], source })).toMatchObject({
      verdict: 'refuse',
      because: expect.stringContaining(because),
    });
  });
});

describe('zypper_repository', () => {
  const step = harnessOf(zypperRepositoryStep);
  const xml = (alias: string, url: string): string =>
    `<repo alias="${alias}" name="A &amp; B" priority="99" enabled="1" autorefresh="1" gpgcheck="1" raw_gpgcheck="0">\n<url>${url}</url>\n</repo>\n`;
  const stdout = `releasever 15.6\nbasearch x86_64\n${xml('a', 'http://a.invalid/15.6/')}${xml('b', 'dir:/b')}`;
  const zypper = step.questions({}).zypper?.parse({ stdout });
  const repoFile = Buffer.from('[c]\nbaseurl=http://c.invalid\ngpgkey=http://c.invalid/key\n');

  test.each<[object, readonly string[]]>([
    [{ name: 'a', repo: 'http://a.invalid/$releasever', description: 'A & B' }, []],
    [{ name: 'b', repo: '/b' }, []],
    [{ name: 'b', repo: '/b', priority: 5 }, ['replace the repository b with b']],
    [{ name: 'a', repo: '/b', overwrite_multiple: true }, ['replace the repository a and b with a']],
    [{ repo: '/c.repo' }, ['add the repository c', 'download the package lists']],
    [{ repo: 'dir:///b', state: 'absent' }, ['remove the repository b']],
    [{ name: 'c', state: 'absent' }, []],
  ])('%j', (args, actions) => {
    const observed = { zypper, repoFile: JSON.stringify(args).includes('.repo') ? repoFile : undefined };
    const plan = step.plan(args, observed);
    expect([plan.verdict, actionsOf(plan)]).toEqual([actions.length > 0 ? 'change' : 'unchanged', actions]);
    step.settles(args, observed);
  });

  test('a refresh is not a change', () => {
    const plan = step.plan({ repo: '*', runrefresh: true, auto_import_keys: true }, { zypper });
    expect(plan).toMatchObject({ changesNothing: true });
    expect(scriptsOf(plan)).toContain('--gpg-auto-import-keys refresh --force');
  });

  test.each([
    { name: 'a', repo: '/b' },
    { repo: '/c' },
    { name: 'c' },
    { repo: '*' },
    { name: 'c', repo: '/c.repo' },
  ])('refuses %j', (args) => expect(step.plan(args, { zypper }).verdict).toBe('refuse'));
});

function fileWith(text: string | undefined) {
  return text === undefined
    ? { file: noFile, content: noContent, parent: directory, me }
    : {
        file: { self: stat, followed: stat },
        content: { text, sha256: sha256Of(text) },
        parent: directory,
        me,
      };
}

describe('yum_repository', () => {
  const step = harnessOf(yumRepositoryStep);
  const path = '/etc/yum.repos.d/a.repo';
  const present = { name: 'a', description: 'A', baseurl: ['x', 'y'], enabled: true };
  const section = '[a]\nbaseurl = x\n\ty\nenabled = 1\nname = A\n\n';

  test.each<[string, string | undefined, object, Record<string, string | undefined>]>([
    ['a new file', undefined, present, { [path]: section }],
    ['the same in another form', '[a]\nname=A\nenabled=1\nbaseurl=x\n  y\n', present, {}],
    [
      'other sections stay',
      '[a]\nname=old\n[b]\n# note\nname=B',
      present,
      { [path]: `[b]\n# note\nname=B\n\n${section}` },
    ],
    ['the last section', section, { name: 'a', state: 'absent' }, { [path]: undefined }],
    ['absent without a file', undefined, { name: 'a', state: 'absent' }, {}],
  ])('%s', (_name, text, args, written) => {
    expect(writtenBy(step.plan(args, fileWith(text)))).toStrictEqual(written);
    step.settles(args, fileWith(text));
  });

  test('a broken file is not overwritten', () => {
    expect(step.plan(present, fileWith('name=A\n')).because).toBe(
      `${path}, line 1: a line precedes the first [section]`,
    );
  });
});

describe('deb822_repository', () => {
  const step = harnessOf(deb822RepositoryStep);
  const args = { name: 'My_Repo!', uris: 'http://a.invalid', signed_by: 'http://a.invalid/key' };
  const observed = { ...fileWith(undefined), asc: noFile, gpg: noFile, keyrings: directory };

  test.each([
    ['asc', one],
    ['gpg', binary(one)],
  ])('downloads a key to a file .%s', (kind, key) => {
    const keyring = `/etc/apt/keyrings/my-repo.${kind}`;
    expect(writtenBy(step.plan(args, { ...observed, download: Buffer.from(key) }))).toEqual({
      [keyring]: Buffer.from(key).toString('latin1'),
      '/etc/apt/sources.list.d/my-repo.sources': `X-Repolib-Name: My_Repo!\nSigned-By: ${keyring}\nTypes: deb\nURIs: http://a.invalid\n`,
    });
  });

  test('refuses a download that is not a key', () => {
    expect(step.plan(args, { ...observed, download: Buffer.from('<html>') }).verdict).toBe('refuse');
  });
});
