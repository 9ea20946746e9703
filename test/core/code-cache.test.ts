import {
  chmodSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CodeCache } from '../../src/core/code-cache.ts';

const code = Buffer.from('compiled code');

/** A directory in which the build `one` has saved the code of `plan`. */
function saved() {
  const above = mkdtempSync(join(tmpdir(), 'fleet-code-cache-'));
  onTestFinished(() => rmSync(above, { recursive: true }));
  const env = { NODE_COMPILE_CACHE: above };
  const first = new CodeCache('one', 'plan', env);
  expect([first.data, first.isDue]).toEqual([undefined, true]);
  first.save(() => code);
  const folder = join(above, readdirSync(above)[0] ?? '');
  return { env, folder, file: join(folder, readdirSync(folder)[0] ?? '') };
}

test('only the same build and use get the saved code', () => {
  const { env } = saved();
  expect(new CodeCache('one', 'plan', env).data).toEqual(code);
  expect(new CodeCache('two', 'plan', env).data).toBeUndefined();
  expect(new CodeCache('one', 'status', env).data).toBeUndefined();
});

test.each([
  ['cut off', (bytes: Buffer) => bytes.subarray(0, -1)],
  ['empty', () => Buffer.alloc(0)],
  ['changed', (bytes: Buffer) => Buffer.concat([bytes.subarray(0, -1), Buffer.from('!')])],
])('a file that is %s is not used, and is made again', (_how, damage) => {
  const { env, file } = saved();
  writeFileSync(file, damage(readFileSync(file)));
  const cache = new CodeCache('one', 'plan', env);
  expect([cache.data, cache.isDue]).toEqual([undefined, true]);
});

test('a directory that others may write to is neither read nor written', () => {
  const { env, folder } = saved();
  chmodSync(folder, 0o777);
  expect(new CodeCache('one', 'plan', env).data).toBeUndefined();
  new CodeCache('one', 'status', env).save(() => code);
  expect(readdirSync(folder)).toHaveLength(1);
});

test('NODE_DISABLE_COMPILE_CACHE turns it off', () => {
  const { env } = saved();
  expect(new CodeCache('one', 'plan', { ...env, NODE_DISABLE_COMPILE_CACHE: '1' }).data).toBeUndefined();
});

test('a directory that cannot be made is no error', () => {
  const cache = new CodeCache('one', 'plan', { NODE_COMPILE_CACHE: saved().file });
  cache.save(() => code);
  expect(cache.data).toBeUndefined();
});

test('a build removes the old files of other builds, and keeps its own', () => {
  const { env, folder, file } = saved();
  utimesSync(file, 0, 0);
  new CodeCache('one', 'status', env).save(() => code);
  expect(readdirSync(folder)).toHaveLength(2);
  new CodeCache('two', 'plan', env).save(() => code);
  expect(readdirSync(folder).map((name) => name.replace(/-.*-/, ' '))).toEqual(['one status', 'two plan']);
});
