import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { unpackedArchive } from '../../../src/ansible/facts/unpacked-archive.ts';
import type { UnpackArgs } from '../../../src/ansible/steps/unarchive-arguments.ts';
import { unpackScript } from '../../../src/ansible/steps/unpack-script.ts';
import { raw, type ShellScript, sh } from '../../../src/core/shell.ts';
import { hasProgram } from '../../fleet/programs.ts';
import { runIn } from './here.ts';

const cases = ['dash', 'busybox']
  .filter(hasProgram)
  .flatMap((shell) =>
    ['a.tgz', ...(['zip', 'unzip'].every(hasProgram) ? ['a.zip'] : [])].map((name) => [shell, name]),
  );

describe.runIf(process.getuid?.() === 0).each(cases)('in %s, %s', (shell, name) => {
  let directory = '';

  function run(by: string, script: ShellScript) {
    const tools = join(directory, 'bin');
    const useBusybox = sh`mkdir -p ${tools}; busybox --install -s ${tools}; PATH=${tools}:$PATH;`;
    return runIn(by, sh`${by === 'busybox' ? useBusybox : []} ${script}`);
  }

  function output(script: ShellScript, by = 'dash'): string {
    const { stdout, stderr, code } = run(by, sh`set -e; cd ${directory}; ${script}`);
    if (code !== 0) throw new Error(stderr);
    return stdout.trim();
  }

  function unpack(args: Partial<UnpackArgs> = {}): string {
    const src = join(directory, name);
    const record = { record: join(directory, 'unarchived/r'), version: 'v', options: 'o' };
    return output(unpackScript({ src, dest: join(directory, 'out'), ...args }, src, record), shell);
  }

  function isIntact(): boolean {
    const fact = unpackedArchive(join(directory, 'out'), join(directory, 'unarchived/r'), false);
    return fact.parse(run(shell, fact.sh)).isIntact;
  }

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'fleet-unpack-'));
    const pack = name === 'a.zip' ? 'zip -qr a.zip top' : 'tar -czf a.tgz top';
    output(raw(`mkdir top out; echo 1 > top/tool; echo 2 > 'top/an other'; : > out/mine; ${pack}`));
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  test('restores a file that was removed, and else changes nothing', () => {
    expect(unpack()).toContain('changed');
    expect(isIntact()).toBe(true);
    expect(unpack()).not.toContain('changed');
    output(sh`rm out/top/tool`);
    expect(isIntact()).toBe(false);
    expect(unpack()).toContain('changed');
    expect(output(sh`cat out/top/tool`)).toBe('1');
  });

  // BusyBox's unzip gives a file the current time, and not the time in the archive.
  test.runIf(shell === 'busybox' && name === 'a.zip')('changes nothing when it runs again later', () => {
    unpack();
    output(sh`touch -d @1700000000 out/top/*`);
    expect(unpack()).not.toContain('changed');
    expect(output(sh`stat -c %Y out/top/*`)).toBe('1700000000\n1700000000');
    expect(isIntact()).toBe(true);
    output(sh`echo 3 > out/top/tool`);
    expect(unpack()).toContain('changed');
  });

  test('gives attributes only to its members', () => {
    expect(unpack({ owner: 'nobody', mode: '0750', list_files: true })).toContain('member top/an other');
    const attributes = output(sh`stat -c '%a %U' out out/mine out/top 'out/top/an other'`);
    expect(attributes.split('\n')).toEqual(['755 root', '644 root', '750 nobody', '750 nobody']);
  });

  test.runIf(name === 'a.tgz')('finds members whose first directory is stripped', () => {
    unpack({ extra_opts: ['--strip-components=1'], owner: 'nobody' });
    expect(output(sh`stat -c %U out/tool`)).toBe('nobody');
    output(sh`rm out/tool`);
    expect(isIntact()).toBe(false);
  });
});
