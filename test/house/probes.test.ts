import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';

const folder = resolve(import.meta.dirname, '../../probes/firewall');

// With one wider character, even in a comment that is removed, the queries of every host take two bytes per character in memory.
test.each(readdirSync(folder))('the probe %s is ASCII', (name) => {
  expect(readFileSync(join(folder, name), 'utf8').match(/\P{ASCII}/gu)).toBeNull();
});
