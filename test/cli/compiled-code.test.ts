import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { emptyFolder, fleet } from './run-fleet.ts';

test('a command leaves its compiled code, and answers the same with it, and with a damaged one', () => {
  const above = emptyFolder();
  const run = () => fleet(['inventory', '-i', 'größer,', '--list'], { env: { NODE_COMPILE_CACHE: above } });
  const first = run();
  expect(first).toMatchObject({ code: 0, out: expect.stringContaining('größer') });
  const [name = ''] = readdirSync(above, { recursive: true, encoding: 'utf8' }).filter((path) =>
    path.endsWith('-inventory'),
  );
  expect(run()).toEqual(first);
  const bytes = readFileSync(join(above, name));
  writeFileSync(join(above, name), bytes.fill(0xff, 1000, 500_000));
  expect(run()).toEqual(first);
});
