import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { controlNode } from '../../src/ssh/control-node.ts';
import { ConfigScan } from '../../src/ssh/ssh-config-scan.ts';

test('files of an ssh config that all include each other are scanned once', () => {
  const home = mkdtempSync(join(tmpdir(), 'fleet-ssh-'));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  for (const name of ['a', 'b'])
    writeFileSync(join(home, name), `Include ${home}/*\nHost ${name}\n  Port 2222\n`);
  const scan = new ConfigScan([join(home, 'a')], controlNode({ home }));
  expect(scan.identity?.match(/Host b/g)).toHaveLength(1);
  expect(scan.groupOf('b')).not.toBe(scan.groupOf('c'));
});
