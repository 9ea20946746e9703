import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { exit } from '../../src/cli/exit-codes.ts';
import { emptyFolder } from '../cli/run-fleet.ts';

const source = (path: string): string => JSON.stringify(new URL(`../../src/${path}`, import.meta.url));

test('a forced exit in the middle of a write leaves no temporary file', () => {
  const folder = emptyFolder();
  const script = `import { listenForInterrupts } from ${source('cli/interrupts.ts')};
import { writeWhole } from ${source('engine/actions/save.ts')};
listenForInterrupts();
await writeWhole(process.argv[1], '0600', async (file) => { await file.write('secret'); process.emit('SIGTERM'); });`;
  const args = ['--import', 'tsx', '--input-type=module', '-e', script, join(folder, 'key')];
  expect(spawnSync(process.execPath, args).status).toBe(exit.interrupted);
  expect(readdirSync(folder)).toEqual([]);
});
