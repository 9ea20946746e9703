import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { type ImageImport, imageImport } from '../../../src/k3s/facts/image-import.ts';
import { availableShells, runIn } from '../../ansible/steps/here.ts';

const root = mkdtempSync(join(tmpdir(), "fleet import' $(x)-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

/** Starts a process with this name that has read the first line of a file, and keeps it open. */
async function readAs(name: string, folder: string, file: string): Promise<void> {
  symlinkSync('/bin/sh', join(folder, name));
  const reader = spawn(join(folder, name), ['-c', 'exec 7< "$0"; read -r line <&7; echo; read -r end', file]);
  onTestFinished(() => void reader.stdin.end());
  await once(reader.stdout, 'data');
}

describe.each(availableShells())('the import of image archives, in %s', (shell) => {
  it('is an archive that k3s has open, also through a symlink', async () => {
    const [data, link] = [join(root, shell), join(root, `${shell}-link`)];
    const fact = imageImport('agent', link);
    const observed = (): ImageImport => {
      const answer = runIn(shell, fact.sh);
      expect(answer).toMatchObject({ code: 0, stderr: '' });
      return fact.parse(answer);
    };
    const images = join(data, 'agent/images');
    mkdirSync(images, { recursive: true });
    symlinkSync(data, link);
    writeFileSync(join(images, 'list.txt'), 'nginx\n');
    expect(observed()).toEqual({ kind: 'no archives' });

    const archive = join(images, 'my apps.tar.zst');
    for (const path of [archive, join(images, 'a.tar')]) writeFileSync(path, 'one\nand two\n');
    await readAs('backup', data, archive);
    expect(observed()).toEqual({ kind: 'idle' });
    await readAs('k3s-agent', data, archive);
    expect(observed()).toEqual({ kind: 'running', archive: 'my apps.tar.zst', readBytes: 4, sizeBytes: 12 });
  });
});

it.each<[endedAgoS: number, duration: string, remainingS: number | undefined]>([
  [10, '25.7s', 15],
  [10, '3m4.5s', 50],
  [10, '1h0m0s', 50],
  [60, '3m4.5s', undefined],
  [0, '850.3ms', undefined],
  [-500, '25s', undefined],
])('an import that ended %d s ago after %s delays pods for %s s', (endedAgoS, duration, remainingS) => {
  const time = '2030-01-01T02:00:00+02:00';
  const line = (what: string): string => `time="${time}" level=info msg="Imported ${what}"`;
  const stdout = [
    `now ${Date.parse(time) / 1000 + endedAgoS}`,
    line('images from /k3s/agent/images/a.tar in 12ms'),
    line(`8 images from /k3s/agent/images/b.tar in ${duration}`),
  ].join('\n');
  expect(imageImport('server', '/k3s').parse({ stdout, stderr: '', code: 0 })).toEqual(
    remainingS === undefined ? { kind: 'idle' } : { kind: 'settling', archive: 'b.tar', remainingS },
  );
});
