import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { shardsOf } from './file-durations.ts';

const seconds = { a: 100, b: 60, c: 60, d: 30 };
const files = ['new', 'd', 'c', 'b', 'a'];

test('each file is in one shard, and the shards take about equally long', () => {
  expect(shardsOf(files, 2, seconds)).toEqual([
    ['a', 'd'],
    ['b', 'c', 'new'],
  ]);
});

test('the shards do not depend on the order in which the files were found', () => {
  expect(shardsOf(files.toReversed(), 3, seconds)).toEqual(shardsOf(files, 3, seconds));
});

test('the workflow runs every shard once', () => {
  const workflow = readFileSync(join(import.meta.dirname, '../../.github/workflows/ci.yml'), 'utf8');
  const shards = workflow.match(/(?<=--shard=)\d+\/\d+/g) ?? [];
  expect(shards.length).toBeGreaterThan(1);
  expect(shards).toEqual(shards.map((_, index) => `${index + 1}/${shards.length}`));
});
