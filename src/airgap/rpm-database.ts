import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unpacked } from '../core/archives/unpacked.ts';
import { runProgram } from '../core/local-program.ts';
import type { ListedPackage, RpmRelation } from './rpm-primary.ts';

const queryTimeoutMs = 60_000;

/**
 * The packages with one of these names in primary.sqlite, which old repositories have instead of XML. Node 20 has no SQLite module.
 * @throws Error if it is damaged, or sqlite3 is missing
 * @see https://github.com/rpm-software-management/createrepo_c/blob/master/src/sqlite.c
 */
export async function packagesInDatabase(
  bytes: Buffer,
  names: ReadonlySet<string>,
): Promise<readonly ListedPackage[]> {
  const folder = await mkdtemp(join(tmpdir(), 'fleet-rpm-'));
  try {
    const path = join(folder, 'primary.sqlite');
    await writeFile(path, unpacked(bytes));
    const packageKeys = `(SELECT pkgKey FROM packages WHERE name IN (${[...names].map(quoted).join(', ')}))`;
    const rows = async (query: string): Promise<readonly (readonly string[])[]> => {
      const args = ['-batch', '-readonly', '-ascii', path, query];
      const { stdout, stderr, failure } = await runProgram('sqlite3', args, { timeoutMs: queryTimeoutMs });
      if (failure?.kind === 'not-found')
        throw new Error('it is an SQLite database, and sqlite3 was not found: install sqlite3');
      if (failure !== undefined) throw new Error(`sqlite3: ${stderr.trim() || failure.reason}`);
      return stdout
        .split('\x1e')
        .filter((row) => row !== '')
        .map((row) => row.split('\x1f'));
    };
    const relations = async (table: string): Promise<ReadonlyMap<string, readonly RpmRelation[]>> => {
      const found = new Map<string, RpmRelation[]>();
      const columns = 'pkgKey, name, flags, epoch, version, release';
      for (const [key = '', name = '', flags, epoch, version = '', release = ''] of await rows(
        `SELECT ${columns} FROM ${table} WHERE pkgKey IN ${packageKeys}`,
      )) {
        const comparison = (['EQ', 'GE', 'GT', 'LE', 'LT'] as const).find((each) => each === flags);
        const relation = { name, comparison, version: { epoch: Number(epoch), version, release } };
        found.set(key, [...(found.get(key) ?? []), relation]);
      }
      return found;
    };
    const [provides, requires] = [await relations('provides'), await relations('requires')];
    const columns =
      'pkgKey, name, arch, epoch, version, release, location_href, location_base, checksum_type, pkgId';
    const packages = await rows(`SELECT ${columns} FROM packages WHERE pkgKey IN ${packageKeys}`);
    return packages.map(
      ([
        key = '',
        name = '',
        arch = '',
        epoch,
        version = '',
        release = '',
        href = '',
        base,
        type = '',
        hex = '',
      ]) => ({
        name,
        arch,
        epoch: Number(epoch),
        version,
        release,
        location: { href, base: base || undefined },
        checksum: { type, hex },
        provides: provides.get(key) ?? [],
        requires: requires.get(key) ?? [],
      }),
    );
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}
