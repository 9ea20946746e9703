import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeFolder } from '../../src/core/make-folder.ts';

test('makes a folder with its parents, and reports a place where none can be made', () => {
  const root = mkdtempSync(join(tmpdir(), 'fleet-folder-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const path = join(root, 'a', 'b', 'c');
  makeFolder(path, 0o700);
  makeFolder(path, 0o700);
  if (process.platform !== 'win32') expect(statSync(path).mode & 0o777).toBe(0o700);
  writeFileSync(join(root, 'file'), '');
  expect(() => makeFolder(join(root, 'file'))).toThrow('cannot be created');
  if (process.platform === 'linux')
    expect(() => makeFolder('/proc/none/here')).toThrow('/proc/none cannot be created');
});
