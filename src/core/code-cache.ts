import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { refuseForeignDirectory } from './foreign-directory.ts';
import { orElse } from './or-else.ts';

/** A checksum of all that follows it, then the times of the first and of the latest save in ms. */
const headerBytes = 4 + 8 + 8;

/** Files of other builds are removed after this time. If one is still in use, its next start makes the file again. */
const othersKeptMs = 24 * 3_600_000;

/**
 * The code that V8 compiled from a script in earlier runs. As with Node's compile cache, it lies in a temporary directory, and
 * NODE_COMPILE_CACHE and NODE_DISABLE_COMPILE_CACHE apply. No failure of the cache is an error.
 */
export class CodeCache {
  readonly data: Buffer | undefined;
  readonly #folder: string | undefined;
  readonly #prefix: string;
  readonly #name: string;
  readonly #firstSavedAt: number;
  readonly #savedAt: number;

  /**
   * @param build changes with the script: V8 compares only its length
   * @param use runs that call the same functions. Each has its own file, because loading takes time for each function
   */
  constructor(build: string, use: string, env: NodeJS.ProcessEnv = process.env) {
    this.#folder = orElse(() => folderFor(env), undefined);
    this.#prefix = `${build}-${process.version}-${process.arch}-`;
    this.#name = this.#prefix + use;
    const saved = orElse(() => this.#read(), undefined);
    this.data = saved?.subarray(headerBytes);
    this.#firstSavedAt = saved?.readDoubleLE(4) ?? Date.now();
    this.#savedAt = saved?.readDoubleLE(12) ?? 0;
  }

  /** A cache only has the functions that have run. Later runs add theirs, ever more rarely: saving takes a tenth of a second. */
  get isDue(): boolean {
    return Date.now() - this.#savedAt > 8 * (this.#savedAt - this.#firstSavedAt);
  }

  save(compiled: () => Buffer): void {
    const folder = this.#folder;
    if (folder === undefined) return;
    const bytes = Buffer.concat([Buffer.alloc(headerBytes), compiled()]);
    bytes.writeDoubleLE(this.#firstSavedAt, 4);
    bytes.writeDoubleLE(Date.now(), 12);
    bytes.writeUInt32LE(crc32(bytes.subarray(4)));
    const temporary = join(folder, `new-${process.pid}`);
    try {
      writeFileSync(temporary, bytes, { mode: 0o600 });
      renameSync(temporary, join(folder, this.#name));
      this.#removeOthers(folder);
    } catch {
      orElse(() => rmSync(temporary, { force: true }), undefined);
    }
  }

  /** V8 does not check a cache, and would crash on a damaged one. */
  #read(): Buffer | undefined {
    if (this.#folder === undefined) return undefined;
    const bytes = readFileSync(join(this.#folder, this.#name));
    return bytes.length > headerBytes && bytes.readUInt32LE(0) === crc32(bytes.subarray(4))
      ? bytes
      : undefined;
  }

  #removeOthers(folder: string): void {
    for (const name of readdirSync(folder)) {
      const path = join(folder, name);
      if (!name.startsWith(this.#prefix) && Date.now() - statSync(path).mtimeMs > othersKeptMs) rmSync(path);
    }
  }
}

/** A report on coverage needs code that was compiled for it. */
function folderFor(env: NodeJS.ProcessEnv): string | undefined {
  if (env.NODE_DISABLE_COMPILE_CACHE || env.NODE_V8_COVERAGE) return undefined;
  const folder = join(env.NODE_COMPILE_CACHE || tmpdir(), `fleet-code-${process.getuid?.() ?? 'cache'}`);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  refuseForeignDirectory(folder);
  return folder;
}
