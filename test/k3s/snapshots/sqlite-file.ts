import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** A SQLite database without tables, with this text in pages that nothing links to. */
export function sqliteFile(text: string): Buffer {
  const file = Buffer.alloc(512 * (2 + Math.floor(text.length / 512)));
  file.write('SQLite format 3\0\x02');
  file.writeUInt32BE(file.length / 512, 28);
  file[100] = 13;
  file.write(text, 512, 'latin1');
  return file;
}

export function tarOf(files: Readonly<Record<string, Buffer>>): Buffer {
  const cwd = mkdtempSync(join(tmpdir(), 'fleet-tar-'));
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content);
  const tar = execFileSync('tar', ['-cf', '-', ...Object.keys(files)], { cwd, maxBuffer: 2 ** 28 });
  rmSync(cwd, { recursive: true });
  return tar;
}
