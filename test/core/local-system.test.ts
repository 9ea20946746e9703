import { userInfo } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { cacheFolder } from '../../src/core/cache-folder.ts';
import {
  expandHome,
  homeFolder,
  pathKey,
  permissionsOf,
  portablePath,
  replaceFile,
  startOf,
} from '../../src/core/local-system.ts';

afterEach(() => vi.unstubAllEnvs());

test.skipIf(process.platform === 'win32')(
  'without HOME, or with an empty one, the home folder is that of the user',
  () => {
    for (const value of [undefined, '']) {
      vi.stubEnv('HOME', value);
      expect(homeFolder()).toBe(userInfo().homedir);
    }
  },
);

test('a home folder may have spaces and umlauts, and Windows writes it with a backslash too', () => {
  vi.stubEnv('HOME', join('/home', 'Jörg Müller'));
  vi.stubEnv('USERPROFILE', join('/home', 'Jörg Müller'));
  const key = join('/home', 'Jörg Müller', '.ssh', 'id_ed25519');
  expect(expandHome('~/.ssh/id_ed25519')).toBe(key);
  expect(expandHome('~\\x', 'win32')).not.toBe('~\\x');
  expect(expandHome('~\\x', 'linux')).toBe('~\\x');
  expect(expandHome('~tilde/x')).toBe('~tilde/x');
});

test('an empty variable does not move the cache into the current folder', () => {
  vi.stubEnv('FLEET_CACHE', '');
  vi.stubEnv('XDG_CACHE_HOME', '');
  expect(cacheFolder()).toContain(homeFolder());
});

test('a saved path is understood by all systems', () => {
  expect(portablePath('inventories\\shop.yml', 'win32')).toBe('inventories/shop.yml');
  expect(portablePath('odd\\name', 'linux')).toBe('odd\\name');
});

test('names are one where the system takes them for one', () => {
  const [one, other] = ['/Clusters/Caf\u00e9.yml', '/clusters/cafe\u0301.yml'];
  expect(pathKey(one, 'darwin')).toBe(pathKey(other, 'darwin'));
  expect(pathKey('C:\\Shop.yml', 'win32')).toBe(pathKey('c:\\shop.yml', 'win32'));
  expect(pathKey(one, 'linux')).not.toBe(pathKey(other, 'linux'));
});

test('hosts get the permissions of a file, and sensible ones from Windows, which has none', async () => {
  const begins = (text: string) => async () => text;
  expect(await permissionsOf(0o100640, begins('#!/bin/sh'), 'linux')).toBe('0640');
  expect(await permissionsOf(0o100666, begins('#!/bin/sh'), 'win32')).toBe('0755');
  expect(await permissionsOf(0o100666, begins('\x7fELF\x02'), 'win32')).toBe('0755');
  expect(await permissionsOf(0o100666, begins('server = a'), 'win32')).toBe('0644');
});

test('the interpreter of a script is started by its name on Windows', () => {
  const started = (line: string) => startOf('C:\\inv\\hosts.py', ['--list'], `${line}\nrest`, 'win32');
  expect(started('#!/usr/bin/env python3')).toEqual(['python3', 'C:\\inv\\hosts.py', '--list']);
  expect(started('#!/usr/bin/env -S node --no-warnings\r')).toEqual([
    'node',
    '--no-warnings',
    'C:\\inv\\hosts.py',
    '--list',
  ]);
  expect(started('#! /bin/bash')).toEqual(['bash', 'C:\\inv\\hosts.py', '--list']);
  expect(startOf('hosts.exe', ['--list'], 'MZ', 'win32')).toEqual(['hosts.exe', '--list']);
  expect(startOf('/inv/hosts.py', [], '#!/usr/bin/env python3\n', 'linux')).toEqual(['/inv/hosts.py']);
});

test('on Windows a file that another program has open is replaced as soon as it is closed', async () => {
  const pauses: number[] = [];
  const moving = (failures: readonly string[], system: NodeJS.Platform) => {
    const left = [...failures];
    const move = async (): Promise<void> => {
      const code = left.shift();
      if (code !== undefined) throw Object.assign(new Error(code), { code });
    };
    return replaceFile('a.new', 'a', { system, move, pause: async (ms) => pauses.push(ms) });
  };
  await moving(['EPERM', 'EBUSY', 'EACCES'], 'win32');
  expect(pauses).toHaveLength(3);
  await expect(moving(Array(50).fill('EPERM'), 'win32')).rejects.toThrow('EPERM');
  await expect(moving(['ENOSPC'], 'win32')).rejects.toThrow('ENOSPC');
  await expect(moving(['EBUSY'], 'linux')).rejects.toThrow('EBUSY');
});
