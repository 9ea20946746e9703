import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { lines, raw } from '../../../src/core/shell.ts';
import { beginToUnpack } from '../../../src/k3s/upgrade/unpack.ts';
import { runIn } from '../../ansible/steps/here.ts';

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-unpack-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Runs the action with a k3s that notes how it is called, and waits for it. */
function unpacked(folder: string): string | undefined {
  const [binary, log] = [join(folder, 'k3s'), join(folder, 'log')];
  writeFileSync(binary, `#!/bin/sh\necho "$K3S_DATA_DIR: $* ($(umask))" > '${log}'\n`);
  chmodSync(binary, 0o755);
  const action = beginToUnpack(binary, join(folder, 'my data'));
  const script = action.kind === 'run' ? action.script : raw('exit 9');
  expect(runIn('dash', lines(raw('umask 077'), script, raw('wait')))).toMatchObject({ code: 0, stdout: '' });
  return existsSync(log) ? readFileSync(log, 'utf8').trimEnd() : undefined;
}

it('a new k3s is unpacked to its data folder, for all users to run', () => {
  const folder = newFolder();
  expect(unpacked(folder)).toBe(`${folder}/my data: kubectl version --client (0022)`);
});

it('a release that was unpacked before is left alone, because it may be running', () => {
  const folder = newFolder();
  mkdirSync(join(folder, 'my data/data'), { recursive: true });
  symlinkSync('/somewhere', join(folder, 'my data/data/current'));
  expect(unpacked(folder)).toBeUndefined();
});
