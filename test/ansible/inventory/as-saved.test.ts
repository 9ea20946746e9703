import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { withLimitFiles } from '../../../src/ansible/inventory/limit-file.ts';
import { type LoadOptions, loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { PlaybookFiles } from '../../../src/ansible/playbook/files.ts';
import { asFleetErrors, formatPlace } from '../../../src/core/errors.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { encryptVault } from './encrypt-vault.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'fleet saved '));
});
afterEach(() => {
  rmSync(folder, { recursive: true });
});

function put(name: string, content: string | Uint8Array, mode = 0o644): string {
  const path = join(folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  chmodSync(path, mode);
  return path;
}

const swapped = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16();

/** How the same text arrives from other editors and systems. */
const savings: Readonly<Record<string, (text: string) => Uint8Array>> = {
  'as it is': (text) => Buffer.from(text),
  'with a byte order mark': (text) => Buffer.from(`\ufeff${text}`),
  'UTF-16 LE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'UTF-16 BE': (text) => swapped(`\ufeff${text}`),
  'UTF-16 without a mark': (text) => Buffer.from(text, 'utf16le'),
  'CR LF': (text) => Buffer.from(text.replaceAll('\n', '\r\n')),
  CR: (text) => Buffer.from(text.replaceAll('\n', '\r')),
  'mixed line ends': (text) => {
    let line = 0;
    return Buffer.from(text.replace(/\n/g, () => ['\n', '\r\n', '\r'][line++ % 3] ?? ''));
  },
  'no last line end': (text) => Buffer.from(text.replace(/\n$/, '')),
  'a Ctrl-Z at the end': (text) => Buffer.from(`${text.replaceAll('\n', '\r\n')}\u001a`),
};
const forms = Object.keys(savings);
const saved = (form: string, text: string): Uint8Array => savings[form]?.(text) ?? Buffer.from(text);

const ini = '# cluster\n[server]\nnode1 ansible_host=192.0.2.11 note="Grüße"\n\n[server:vars]\nx=1\n';
const yaml =
  '# cluster\nserver:\n  hosts:\n    node1: {ansible_host: 192.0.2.11, note: Grüße}\n  vars:\n    x: 1\n';

async function varsOf(options: Partial<LoadOptions> & Pick<LoadOptions, 'sources'>) {
  const fleet = await loadFleet({ env: {}, cwd: folder, ...options });
  expect([...fleet.hosts.keys()]).toEqual(['node1']);
  const vars = fleet.hosts.get('node1')?.vars;
  return Object.fromEntries((vars?.names() ?? []).map((name) => [name, vars?.get(name)]));
}

async function problemOf(work: Promise<unknown> | (() => unknown)): Promise<string> {
  try {
    await (typeof work === 'function' ? work() : work);
  } catch (error) {
    return asFleetErrors(error)
      .map(({ code, message, where }) => {
        const place = where === undefined ? '' : formatPlace(where).replace(`${folder}/`, '');
        return `${code} ${place} ${message.replaceAll(`${folder}/`, '')}`;
      })
      .join('\n');
  }
  return 'no error';
}

describe('the same file, saved in another way, is read the same', () => {
  test.each(forms)('%s', async (form) => {
    const expected = { ansible_host: '192.0.2.11', note: 'Grüße', x: 1 };
    for (const [name, text] of Object.entries({
      'a.ini': ini,
      a: ini,
      'a.yml': yaml,
      b: yaml,
      'b.yml.txt': yaml,
      'c.TXT': ini,
    }))
      expect({ name, vars: await varsOf({ sources: [put(name, saved(form, text))] }) }).toEqual({
        name,
        vars: expected,
      });

    put('group_vars/all.yml', saved(form, 'commit: 1234e5\ntext: |\n  one\n  two\n'));
    const extra = put('extra.yml', saved(form, 'more: "two words"\n'));
    expect(await varsOf({ sources: [put('h', 'node1\n')], extraVars: [`@${extra}`] })).toEqual({
      commit: '1234e5',
      text: form === 'no last line end' ? 'one\ntwo' : 'one\ntwo\n',
      more: 'two words',
    });

    expect(await withLimitFiles(`@${put('hosts.retry', saved(form, '# failed\nnode1\nnode2\n'))}`)).toEqual([
      'node1',
      'node2',
    ]);
    const playbook = put(
      'site.yml',
      saved(form, '- hosts: all\n  vars: {commit: 1234e5, id: 12345678901234567890}\n'),
    );
    expect(new PlaybookFiles().yaml(playbook).value).toEqual([
      { hosts: 'all', vars: { commit: '1234e5', id: 12345678901234567890n } },
    ]);
  });
});

describe('comments may be of any encoding, values may not', () => {
  const ansi = (text: string): Buffer => Buffer.from(text, 'latin1');
  test.each([
    ['a comment in an INI file', 'a.ini', '# Köche\r\n; für\nnode1 x=1 # wärmer\n'],
    ['a comment in a YAML file', 'a.yml', '# Köche\nall: # für\n  hosts:\n    node1: {x: 1} # wärmer\n'],
    ['in a file without an extension', 'a', '#\xfc\nnode1 x=1\n'],
  ])('%s', async (_what, name, text) => {
    expect(await varsOf({ sources: [put(name, ansi(text))] })).toEqual({ x: 1 });
  });
  test.each([
    ['h.ini', '# ä\nnode1 password=geheimß\n', /^INVENTORY_UNREADABLE h\.ini:2:22 .*0xDF, which is "ß"/],
    ['v.ini', 'node1\n[all:vars]\nmotd=für alle\n', /^INVENTORY_UNREADABLE v\.ini:3:7 .*0xFC, which is "ü"/],
    [
      'h.yml',
      'all:\n  hosts:\n    node1:\n      motd: "für alle"\n',
      /^YAML_VALUE h\.yml:4:15 .*0xFC, which is "ü"/,
    ],
  ])('%s', async (name, text, message) => {
    const problem = await problemOf(loadFleet({ sources: [put(name, ansi(text))] }));
    expect(problem).toMatch(message);
    expect(problem.split('\n')).toHaveLength(1);
  });
});

describe('one error names the cause and the place', () => {
  test.each([
    [
      'blanks around "="',
      'h.ini',
      'node1 ansible_host = 192.0.2.5\n',
      /^INI_VARIABLE h\.ini:1:\d+ there are spaces around the "=" after "ansible_host"/,
    ],
    [
      'a blank before "="',
      'h.ini',
      'node1 ansible_host =192.0.2.5\n',
      /spaces around the "=" after "ansible_host"/,
    ],
    [
      'a blank after "="',
      'h.ini',
      'node1 ansible_host= 192.0.2.5\n',
      /spaces around the "=" after "ansible_host"/,
    ],
    [
      'what is in quotes or in a comment is not the cause',
      'h.ini',
      'node1 a="b\u00a0c" d # \u00a0\n',
      /^INI_VARIABLE h\.ini:1:\d+ "d" after host "node1" is not name=value/,
    ],
    [
      'a no-break space after the first variable of a host',
      'h.yml',
      'server:\n  hosts:\n    node1:\n      port:\u00a0 22\n',
      /h\.yml:4:12 there is a no-break space/,
    ],
    [
      'a no-break space after the first variable, below a comment',
      'h.yml',
      'server:\n  hosts:\n    node1:\n      # The first\n\n      port:\u00a022\n',
      /h\.yml:6:12 there is a no-break space/,
    ],
    [
      'a no-break space after the first key of a file',
      'h.yml',
      '---\nserver:\u00a0x\n# Others\nagent:\n  hosts: {a: }\n',
      /h\.yml:2:8 there is a no-break space/,
    ],
    [
      'a title',
      'h.ini',
      'My home lab\n[server]\nnode1\n',
      /^INI_VARIABLE h\.ini:1:4 "home" after "My" is not name=value/,
    ],
    ['a title above YAML', 'h.yml', 'My home lab\nserver:\n  hosts: {node1: }\n', /^YAML_SYNTAX h\.yml:1:1 /],
    [
      'a no-break space after a colon',
      'h.yml',
      'server:\n  hosts:\n    node1:\u00a0\n      x: 1\n',
      /h\.yml:3:11 .*a no-break space \(U\+00A0\)/,
    ],
    [
      'a no-break space as indentation',
      'h.yml',
      'server:\n\u00a0\u00a0hosts:\n    node1:\n',
      /h\.yml:2:1 .*a no-break space/,
    ],
    [
      'a no-break space in a host line',
      'h.ini',
      'node1\u00a0ansible_host=192.0.2.5\n',
      /h\.ini:1:\d+ .*a no-break space/,
    ],
    [
      'an invisible blank in a name',
      'h.ini',
      '[server]\nnode1\u200b\n',
      /^INVENTORY_NAME h\.ini:2:\d+ .*a zero-width space \(U\+200B\)/,
    ],
    [
      'typographic quotes',
      'h.ini',
      'node1 note=“two words”\n',
      /h\.ini:1:12 .*a typographic quote \(U\+201C\)/,
    ],
    [
      'a typographic dash',
      'h.yml',
      'server:\n  hosts:\n    – node1\n',
      /h\.yml:3:5 .*a typographic dash \(U\+2013\)/,
    ],
    ['a wide colon', 'h.yml', 'server：\n  hosts:\n', /a wide colon \(U\+FF1A\)/],
    ['tabs', 'h.yml', 'server:\n\thosts:\n\t\tnode1:\n', /^YAML_SYNTAX h\.yml:2:1 .*[Tt]abs/],
    ['lines of Markdown', 'h.ini', '```ini\nnode1\n```\n', /^INVENTORY_NAME h\.ini:1:1 /],
    [
      'an office document',
      'h.yml',
      'PK\u0003\u0004\u0014\0\u0006',
      /^INVENTORY_UNREADABLE h\.yml .*an archive or an office document/,
    ],
    ['rich text', 'h', '{\\rtf1\\ansi node1}', /a document with formatting/],
    ['a zero byte', 'h', 'node1 x=1\nnode2 \0\0', /zero byte in line 2/],
  ])('%s', async (_what, name, text, message) => {
    const problem = await problemOf(loadFleet({ sources: [put(name, text)] }));
    expect(problem).toMatch(message);
    if (!name.startsWith('h.ini') || !text.includes('```')) expect(problem.split('\n')).toHaveLength(1);
  });

  test('a file of variables whose second extension Windows hides', async () => {
    put('group_vars/all.yml.txt', 'x: 1\n');
    put('group_vars/README.txt', 'notes');
    const problem = await problemOf(loadFleet({ sources: [put('h', 'node1\n')] }));
    expect(problem).toMatch(/^VARS_FOLDER group_vars\/all\.yml\.txt .*ignored/);
    put('group_vars/all.yml', 'x: 2\n');
    expect(await varsOf({ sources: [put('h', 'node1\n')] })).toEqual({ x: 2 });
  });

  test('in playbooks and lists of hosts too', async () => {
    const playbook = put('p.yml', '- hosts:\u00a0all\n  tasks: []\n');
    expect(await problemOf(() => new PlaybookFiles().yaml(playbook))).toMatch(
      /p\.yml:1:9 .*a no-break space/,
    );
    const list = put('limit', Buffer.from('node1\nk\xf6ln\n', 'latin1'));
    expect(await problemOf(withLimitFiles(`@${list}`))).toMatch(/^LIMIT_FILE limit:2:2 /);
  });

  test('what belongs to a value stays in it', async () => {
    const text =
      'all:\n  hosts:\n    node1:\n      a: x\u00a0y – “z”\n      b: “quoted”\n      c: "\u00a0"\n';
    const fleet = await loadFleet({ sources: [put('h.yml', text)] });
    const vars = fleet.hosts.get('node1')?.vars;
    expect([vars?.get('a'), vars?.get('b'), vars?.get('c')]).toEqual([
      'x\u00a0y – “z”',
      '“quoted”',
      '\u00a0',
    ]);
    expect(fleet.warnings.map(({ code, message }) => `${code} ${message}`)).toEqual([
      expect.stringMatching(/^ODD_CHARACTER the value of "b" has a typographic quote/),
    ]);
  });
});

describe('the executable bit, which every file has on some drives', () => {
  test.each([
    ['hosts', 'node1 x=1\n'],
    ['hosts.ini', '[server]\nnode1 x=1\n'],
    ['hosts.yml', 'server: {hosts: {node1: {x: 1}}}\n'],
    ['touching', 'touch ran=yes\n'],
    ['MZ', 'MZnode x=1\n'],
  ])('%s is read, not run', async (name, text) => {
    const fleet = await loadFleet({ sources: [put(name, text, 0o777)], cwd: folder });
    expect(fleet.hosts.size).toBe(1);
    expect(readdirSync(folder)).toEqual([name]);
  });
});

describe('a script that cannot run', () => {
  const script = '#!/bin/sh\necho "{}"\nexit 0\n';
  test.each([
    ['without the executable bit', script, 0o644, /^INVENTORY_PROGRAM_FAILED hosts\.sh:1 .*begins with "#!"/],
    [
      'with a byte order mark',
      `\ufeff${script}`,
      0o755,
      /^INVENTORY_PROGRAM_FAILED hosts\.sh:1 .*begins with "#!"/,
    ],
    ['with CR LF', script.replaceAll('\n', '\r\n'), 0o755, /^INVENTORY_PROGRAM_FAILED hosts\.sh cannot run/],
  ])('%s is named', async (_what, text, mode, message) => {
    const problem = await problemOf(loadFleet({ sources: [put('hosts.sh', text, mode)] }));
    expect(problem).toMatch(message);
    expect(problem.split('\n')).toHaveLength(1);
  });
});

describe('a vault password file', () => {
  const value = (password: string): string =>
    `all:\n  hosts:\n    node1:\n      secret: !vault |\n${encryptVault('opened', new Secret(password)).replace(/^/gm, '        ')}\n`;
  const opened = async (file: string, password: string): Promise<unknown> => {
    const fleet = await loadFleet({
      sources: [put('h.yml', value(password))],
      vaultPasswordFiles: [file],
      cwd: folder,
      env: {},
    });
    const secret = fleet.hosts.get('node1')?.vars.get('secret');
    return secret instanceof Secret ? secret.reveal() : secret;
  };
  test.each([...forms, 'executable'])('%s', async (form) => {
    put('vault-password', saved(form, 'correct hörse\u00a0\n'), form === 'executable' ? 0o777 : 0o600);
    expect(await opened('vault-password', 'correct hörse\u00a0')).toBe('opened');
  });
  test('a program beside the user, named without a folder', async () => {
    put('vault-pass.sh', '#!/bin/sh\nprintf "sesame\\r\\n"\n', 0o755);
    expect(await opened('vault-pass.sh', 'sesame')).toBe('opened');
  });
  test('a program that cannot run is not taken for the password', async () => {
    put('vault-pass.sh', '#!/bin/sh\necho sesame\n');
    expect(await problemOf(opened('vault-pass.sh', 'x'))).toMatch(/is a program, but not executable/);
  });
});
