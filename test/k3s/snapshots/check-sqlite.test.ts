import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { sh } from '../../../src/core/shell.ts';
import { checkSqliteFunction, damagedCode } from '../../../src/k3s/snapshots/check-sqlite.ts';
import { availableShells, runIn } from '../../ansible/steps/here.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { provideProgram } from '../../fleet/machine.ts';
import { tarOf } from './sqlite-file.ts';

const page = 4096;
const rows = (count: number): string =>
  `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
INSERT INTO kine (name, value) SELECT '/registry/pods/default/pod-' || i, zeroblob(i * 37 % 14000) FROM n;`;

/** The files of a database in use: `db` alone is an earlier state, and `wal` has three later transactions. */
function databaseInUse(pageSize = page) {
  const cwd = emptyFolder();
  const input = `PRAGMA page_size = ${pageSize}; PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0;
CREATE TABLE kine (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, value BLOB); CREATE INDEX by_name ON kine (name);
${rows(400)} DELETE FROM kine WHERE id % 7 = 0; PRAGMA wal_checkpoint(TRUNCATE);
.once pages
SELECT path = '/', name, pagetype, pageno FROM dbstat WHERE pagetype != 'overflow' OR path LIKE '%+000000' AND payload = pgsize - 4;
.shell cp state.db db
DELETE FROM kine WHERE id > 350; ${rows(200)} ${rows(3)}
.shell cp state.db-wal wal`;
  execFileSync('sqlite3', ['state.db'], { cwd, input });
  const read = (name: string): Buffer => readFileSync(join(cwd, name));
  return {
    db: read('db'),
    wal: read('wal'),
    checkpointed: read('state.db'),
    pages: read('pages').toString(),
  };
}

beforeAll(() => provideProgram('sqlite3', 'sqlite3', 'it makes the databases that are checked'));

describe.each(availableShells())('a SQLite snapshot in %s', (shell) => {
  let made: ReturnType<typeof databaseInUse>;
  beforeEach(() => {
    made ??= databaseInUse();
  });

  function checkTar(tar: Buffer): number {
    const path = join(emptyFolder(), 'snapshot');
    writeFileSync(path, tar);
    const { code, stderr } = runIn(shell, sh`${checkSqliteFunction}; check_sqlite < ${path}`);
    expect(stderr).toBe('');
    return code;
  }
  const check = (db: Buffer, wal?: Buffer): number =>
    checkTar(tarOf({ 'state.db': db, ...(wal && { 'state.db-wal': wal }) }));

  test('is intact alone, with its log, and with an empty log', () => {
    const { db, wal } = made;
    expect([check(db), check(db, wal), check(db, Buffer.alloc(0))]).toEqual([0, 0, 0]);
    expect(checkTar(tarOf({ 'state.db-wal': wal, './state.db': db }))).toBe(0);
  });

  test('that was copied during a checkpoint is intact only with its log', () => {
    const { db, wal, checkpointed } = made;
    const torn = Buffer.concat([checkpointed.subarray(0, 20 * page), db.subarray(20 * page)]);
    expect([check(torn, wal), check(torn)]).toEqual([0, damagedCode]);
  });

  test('is intact if the last transaction is half written', () => {
    const { db, wal } = made;
    expect(check(db, wal.subarray(0, -100))).toBe(0);
    expect(check(db, Buffer.from(wal).fill('y', wal.length - page))).toBe(0);
  });

  test.each([1024, 65_536])('is intact with pages of %i bytes', (size) => {
    const { db, wal } = databaseInUse(size);
    expect(check(db, wal)).toBe(0);
  });

  test('is damaged if the database is empty, cut, overwritten or missing', () => {
    const { db, wal } = made;
    const codes = [
      check(Buffer.alloc(0)),
      check(Buffer.alloc(0), wal),
      check(db.subarray(0, -page)),
      check(db.subarray(0, 100 * page), wal),
      check(Buffer.from(db).fill('y', 0, 100), wal),
      checkTar(tarOf({ other: db })),
      checkTar(tarOf({ 'state.db': db, 'state.db-wal': wal }).subarray(0, db.length + 10_000)),
      checkTar(Buffer.alloc(0)),
      checkTar(db),
    ];
    expect(codes).toEqual(codes.map(() => damagedCode));
  });

  test.each([
    ['1|kine|internal', 0],
    ['1|by_name|internal', 0xff],
    ['0|kine|leaf', 0],
    ['0|kine|leaf', 13],
    ['0|by_name|leaf', 0],
    ['0|kine|overflow', 5],
    ['0|kine|overflow', 0xff],
  ])('is damaged if a page %s is filled with %i', (kind, byte) => {
    const line = made.pages.split('\n').findLast((one) => one.startsWith(kind));
    const number = Number(line?.split('|')[3]);
    expect(check(Buffer.from(made.db).fill(byte, (number - 1) * page, number * page))).toBe(damagedCode);
  });
});
