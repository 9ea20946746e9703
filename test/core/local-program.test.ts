import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  type ProgramOptions,
  type ProgramResult,
  runProgram,
  streamProgram,
} from '../../src/core/local-program.ts';
import { findProgram } from '../../src/core/local-system.ts';

function node(script: string, options: Partial<ProgramOptions> = {}): Promise<ProgramResult> {
  return runProgram(process.execPath, ['-e', script], { timeoutMs: 60_000, ...options });
}

test('a program gets its input, and its output keeps the final newline', async () => {
  expect(await node('process.stdin.pipe(process.stdout)', { input: 'é\n' })).toEqual({
    stdout: 'é\n',
    stderr: '',
  });
});

test('a failure has neither the command line nor the output', async () => {
  const { stdout, failure } = await node('console.log("hunter2"); process.exitCode = 3', {
    input: 'unread'.repeat(100_000),
  });
  expect(stdout).toBe('hunter2\n');
  expect(failure).toEqual({ kind: 'exit', reason: 'exit code 3', exitCode: 3 });
});

test('a missing program and too much output are told apart', async () => {
  expect((await runProgram('fleet-no-such-program', [], { timeoutMs: 60_000 })).failure?.kind).toBe(
    'not-found',
  );
  const { failure } = await node('console.log("x".repeat(2 ** 21))', { maxOutputBytes: 2 ** 20 });
  expect(failure).toEqual({ kind: 'output-limit', reason: 'printed more than 1 MiB' });
});

test.skipIf(process.platform === 'win32')(
  'the timeout holds while a child of the program keeps the pipes open',
  async () => {
    // The loop ends when its stdout is closed.
    const script = 'while echo x; do sleep 0.1; done & wait';
    expect((await runProgram('sh', ['-c', script], { timeoutMs: 200 })).failure?.kind).toBe('timeout');
  },
);

test('streamed output is complete, also for a slow reader of a program that fails', async () => {
  const script =
    'process.stdout.write(Buffer.alloc(300_000, 255)); console.error("bad"); process.exitCode = 2';
  const output = streamProgram(process.execPath, ['-e', script], { timeoutMs: 60_000 });
  const chunks: Uint8Array[] = [];
  let next = await output.next();
  for (; next.done !== true; next = await output.next()) {
    chunks.push(next.value);
    await new Promise(setImmediate);
  }
  expect(Buffer.concat(chunks).equals(Buffer.alloc(300_000, 255))).toBe(true);
  expect(next.value).toMatchObject({ stderr: 'bad\n', failure: { exitCode: 2 } });
});

test('a streamed program that does not exist ends nothing else', async () => {
  const output = streamProgram('fleet-no-such-program', [], { timeoutMs: 60_000 });
  expect(await output.next()).toMatchObject({ done: true, value: { failure: { kind: 'not-found' } } });
});

test('on Windows a program is found by its suffix', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'fleet-path-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'helm.exe'), '', { mode: 0o700 });
  expect(await findProgram('helm', { Path: directory }, 'win32')).toBe(join(directory, 'helm.exe'));
  expect(await findProgram('helm', { PATH: directory }, 'linux')).toBeUndefined();
});

test('only ssh/ starts programs by itself, because loading execa would delay every run', () => {
  const source = join(import.meta.dirname, '../../src');
  const importers = readdirSync(source, { recursive: true, encoding: 'utf8' }).filter(
    (file) =>
      file.endsWith('.ts') && /'(?:node:child_process|execa)'/.test(readFileSync(join(source, file), 'utf8')),
  );
  expect(importers.filter((file) => dirname(file) !== 'ssh')).toEqual([join('core', 'local-program.ts')]);
});
