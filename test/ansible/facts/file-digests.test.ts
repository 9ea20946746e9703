import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { fileDigests } from '../../../src/ansible/facts/file-digests.ts';
import { runIn, shells } from '../steps/here.ts';

test.each(Object.keys(shells))(
  '%s hashes more files than one sha256sum gets, whatever their names',
  (shell) => {
    const folder = mkdtempSync(join(tmpdir(), 'fleet-digests-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const names = ['-', '-n', 'a b', ...Array.from({ length: 200 }, (_, index) => `file-${index}`)];
    for (const name of names) writeFileSync(join(folder, name), name);
    mkdirSync(join(folder, 'directory'));
    const fact = fileDigests(folder);
    expect(fact.parse(runIn(shell, fact.sh))).toEqual(
      new Map(names.map((name) => [name, createHash('sha256').update(name).digest('hex')])),
    );
  },
);
