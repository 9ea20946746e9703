import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { copyRoom } from '../../../../src/k3s/restore/facts/copy-room.ts';
import { availableShells, runIn } from '../../../ansible/steps/here.ts';

it.each<[string, string[], number | undefined]>([
  ['db', ['snap/db', 'wal/0.wal'], 300],
  ['db-before-restore-1', ['snap/db', 'wal/0.wal'], 300],
  ['db-before-restore-0', ['snap/db', 'wal/0.wal'], undefined],
  ['db', ['snap/db'], undefined],
  ['db', ['wal/0.wal'], undefined],
])('%s with %j needs %s bytes', (directory, files, neededBytes) => {
  const data = mkdtempSync(join(tmpdir(), 'data-'));
  onTestFinished(() => rmSync(data, { recursive: true }));
  for (const file of files) {
    const path = join(data, 'server', directory, 'etcd/member', file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, 'x'.repeat(100));
  }
  const fact = copyRoom(data, '1');
  for (const shell of availableShells()) {
    const room = fact.parse(runIn(shell, fact.sh));
    expect(room?.neededBytes).toBe(neededBytes);
  }
});
