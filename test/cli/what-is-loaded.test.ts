import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { shops } from '../queue/queue-lab.ts';
import { type Ended, emptyFolder, fleet } from './run-fleet.ts';

interface Covered {
  readonly url: string;
  readonly functions: readonly { functionName: string; ranges: readonly { count: number }[] }[];
}

/** The files that Node loads for a command line, as its report on coverage lists them. */
function loadedFiles(args: readonly string[], ended: Partial<Ended>): readonly Covered[] {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-loaded-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  expect(fleet(args, { env: { NODE_V8_COVERAGE: folder } })).toMatchObject(ended);
  return readdirSync(folder)
    .flatMap((name) => (JSON.parse(readFileSync(join(folder, name), 'utf8')) as { result: Covered[] }).result)
    .filter(({ url }) => url.startsWith('file:'));
}

// The parser of the command line, yaml, typebox, ajv, undici and ssh2 have more than 100 kB each.
test.each([
  '--version',
  'help',
  'up --help',
  'completion bash',
  '__complete -- up --',
  '__complete -- doc s',
  '__complete -- explain k',
])('`fleet %s` loads less code than any large package has', (line) => {
  const files = loadedFiles(line.split(' '), { code: 0, err: '' });
  const bytes = files.reduce((sum, { url }) => sum + statSync(new URL(url)).size, 0);
  expect(bytes).toBeGreaterThan(0);
  expect(bytes).toBeLessThan(100_000);
});

test('only --queue loads BullMQ and the client of Redis', () => {
  const folder = emptyFolder();
  const inventory = join(folder, 'clusters');
  mkdirSync(join(inventory, 'group_vars'), { recursive: true });
  for (const [name, text] of Object.entries(shops({ one: 'north' }))) writeFileSync(join(folder, name), text);
  const loaded = (args: readonly string[], code: number): readonly string[] => {
    // In the script each module is a function with the name of its file.
    const evaluated = loadedFiles(args, { code })
      .flatMap(({ functions }) => functions)
      .filter(({ ranges }) => ranges[0]?.count !== 0);
    return ['bullmq', 'ioredis'].filter((name) =>
      evaluated.some(({ functionName }) => functionName.includes(`node_modules/${name}/`)),
    );
  };
  expect(loaded(['status', '--all', '-i', inventory], 1)).toEqual([]);
  expect(loaded(['status', '--all', '-i', inventory, '--queue', 'redis://127.0.0.1:1'], 64)).toHaveLength(2);
});
