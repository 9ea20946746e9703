import { expect, test } from 'vitest';
import { raw } from '../../../src/core/shell.ts';
import { readSource } from '../../../src/k3s/snapshots/download-source.ts';
import type { RunOptions } from '../../../src/ssh/connection.ts';

test('a script is not held up by a consumer that has failed before it read anything', async () => {
  let printing: Promise<unknown> = Promise.resolve();
  const runBeside = (_script: unknown, { onStdout }: RunOptions) => {
    const print = async () => {
      for (const _chunk of [1, 2, 3]) await onStdout?.(Buffer.alloc(1e6));
      return { stdout: '', stderr: '', code: 0 };
    };
    printing = print();
    return printing as ReturnType<typeof print>;
  };
  const failing = () => Promise.reject(new Error('the disk is full'));
  await expect(readSource({ runBeside }, { read: raw('cat') }, failing)).rejects.toThrow('the disk is full');
  await expect(printing).resolves.toMatchObject({ code: 0 });
}, 5000);
