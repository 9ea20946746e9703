import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type ShellScript, sh } from '../../../src/core/shell.ts';
import { readTarFunction, writeTarFunction } from '../../../src/k3s/snapshots/tar-functions.ts';
import { runIn, shells } from '../../ansible/steps/here.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';

/** Sizes on both sides of a block and of a large read. As strings, because vitest takes a second to compare such a Buffer. */
const files: Readonly<Record<string, string>> = {
  'state.db': ''.padEnd(2 * 65_536 + 513, 'data\0\n'),
  'state.db-wal': '',
  SHA256SUMS: ''.padEnd(512, 'sum'),
};
const names = Object.keys(files);

describe.each(Object.keys(shells))('with %s', (shell) => {
  function place() {
    const directory = emptyFolder();
    for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
    const out = join(directory, 'out');
    mkdirSync(out);
    const run = (script: ShellScript) =>
      runIn(shell, sh`${writeTarFunction}\n${readTarFunction}\ncd ${directory} || exit\n${script}`);
    const extracted = () =>
      Object.fromEntries(readdirSync(out).map((name) => [name, readFileSync(join(out, name), 'latin1')]));
    const tar = (...args: string[]) => execFileSync('tar', args, { cwd: directory, encoding: 'utf8' });
    return { directory, run, extracted, tar };
  }

  test('tar reads what fleet writes', () => {
    const { run, extracted, tar } = place();
    expect(run(sh`write_tar ${names} > archive`)).toMatchObject({ code: 0, stderr: '' });
    tar('-xf', 'archive', '-C', 'out');
    expect(extracted()).toEqual(files);
  });

  test.each(['gnu', 'pax', 'ustar'])(
    'fleet reads the format %s from a pipe, and only its own files',
    (format) => {
      const { run, extracted, tar } = place();
      tar(`--format=${format}`, '-cf', 'archive', './out', ...names.map((name) => `./${name}`));
      expect(run(sh`cd out; cat ../archive | read_tar`)).toMatchObject({ code: 0, stderr: '' });
      expect(extracted()).toEqual(files);
    },
  );

  test('fleet reads a binary size, as GNU tar writes it from 8 GiB on', () => {
    const { directory, run, extracted } = place();
    run(sh`write_tar ${names} > archive`);
    const archive = readFileSync(join(directory, 'archive')).fill(0, 124, 136);
    archive[124] = 0x80;
    archive.writeUInt32BE(files['state.db']?.length ?? 0, 132);
    writeFileSync(join(directory, 'archive'), archive);
    expect(run(sh`cd out; read_tar < ../archive`).code).toBe(0);
    expect(extracted()).toEqual(files);
  });

  test('tar reads the size of a database of 9 GiB', () => {
    const { directory, run } = place();
    truncateSync(join(directory, 'state.db'), 9 * 2 ** 30);
    run(sh`write_tar state.db | head -c 10240 > archive`);
    expect(runIn('dash', sh`tar -tvf ${join(directory, 'archive')}`).stdout).toContain(` ${9 * 2 ** 30} `);
  });

  test('input that ends early, or is no tar, is refused', () => {
    const { run } = place();
    run(sh`write_tar ${names} > archive`);
    for (const bytes of [0, 100, 512, 70_000, 132_608, 133_120])
      expect(run(sh`cd out; head -c ${bytes} ../archive | read_tar`).code, `${bytes}`).toBe(2);
    expect(run(sh`cd out; read_tar < ../state.db`).code).toBe(2);
  });
});
