import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { emptyFolder } from '../cli/run-fleet.ts';

test('a process that exits in the middle of a write leaves no temporary file', () => {
  const folder = emptyFolder();
  const script = `import { writeWhole } from ${JSON.stringify(new URL('../../src/engine/actions/save.ts', import.meta.url))};
await writeWhole(process.argv[1], '0600', async (file) => { await file.write('secret'); process.exit(130); });`;
  const args = ['--import', 'tsx', '--input-type=module', '-e', script, join(folder, 'key')];
  expect(spawnSync(process.execPath, args).status).toBe(130);
  expect(readdirSync(folder)).toEqual([]);
});
