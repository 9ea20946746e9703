import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import Module from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { shops } from '../queue/queue-lab.ts';
import { type Ended, emptyFolder, fleet } from './run-fleet.ts';

/** The files that Node loads for a command line, as its report on coverage lists them. */
function loadedFiles(args: readonly string[], ended: Partial<Ended>): readonly URL[] {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-loaded-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  expect(fleet(args, { env: { NODE_V8_COVERAGE: folder } })).toMatchObject(ended);
  const urls = readdirSync(folder).flatMap((name) =>
    (
      JSON.parse(readFileSync(join(folder, name), 'utf8')) as { result: readonly { url: string }[] }
    ).result.map(({ url }) => url),
  );
  return urls.filter((url) => url.startsWith('file:')).map((url) => new URL(url));
}

/** From Node.js 22 on, fleet also loads its code for the compile cache. */
const compileCacheBytes = 'enableCompileCache' in Module ? 9_000 : 0;

// The parser of the command line, yaml, typebox, ajv and ssh2 have more than 100 kB each.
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
  const bytes = files.reduce((sum, file) => sum + statSync(file).size, 0);
  expect(bytes).toBeGreaterThan(0);
  expect(bytes).toBeLessThan(100_000 + compileCacheBytes);
});

test('`fleet plan` loads a few dozen files, and `fleet ping` none of the steps', () => {
  const inventory = join(emptyFolder(), 'hosts.yml');
  writeFileSync(
    inventory,
    `server: {hosts: {one: {ansible_host: 127.0.0.1, ansible_port: 1}}}
all: {vars: {k3s_version: v1.36.3+k3s1, token: a-long-enough-token, airgap_dir: ${emptyFolder()}}}`,
  );
  const [plan = [], ping = []] = ['plan', 'ping'].map((name) =>
    loadedFiles([name, '-i', inventory], { code: 1 }),
  );
  const hasSteps = (files: readonly URL[]) =>
    files.some((file) => readFileSync(file, 'utf8').includes('k3s_restore_aside'));
  expect(plan.length).toBeLessThan(50);
  expect([hasSteps(plan), hasSteps(ping)]).toEqual([true, false]);
});

test('only --queue loads BullMQ and the client of Redis', () => {
  const folder = emptyFolder();
  const inventory = join(folder, 'clusters');
  mkdirSync(join(inventory, 'group_vars'), { recursive: true });
  for (const [name, text] of Object.entries(shops({ one: 'north' }))) writeFileSync(join(folder, name), text);
  const loaded = (args: readonly string[], code: number): readonly string[] => {
    const texts = loadedFiles(args, { code }).map((file) => readFileSync(file, 'utf8'));
    return ['stalled-check', 'maxRetriesPerRequest'].filter((word) =>
      texts.some((text) => text.includes(word)),
    );
  };
  expect(loaded(['status', '--all', '-i', inventory], 1)).toEqual([]);
  expect(loaded(['status', '--all', '-i', inventory, '--queue', 'redis://127.0.0.1:1'], 64)).toHaveLength(2);
});
