/** Starts the script of `command-script.ts` with the code that V8 compiled in earlier runs: half the processor time of a `fleet plan`. */
import { readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setFlagsFromString } from 'node:v8';
import { Script } from 'node:vm';

const require = createRequire(import.meta.url);

/** From `node --v8-options`. */
const defaultInterruptBudget = 67_584;

type CommandFunction = (
  require: NodeJS.Require,
  importMeta: ImportMeta,
  importModule: (specifier: string) => Promise<unknown>,
) => void;

/** Runs the command with the arguments of this process. */
export function runWithCodeCache(scriptFile: string): void {
  // One cache for each subcommand, because loading it takes time for each function in it.
  const cacheFile = `${scriptFile}.${/^[a-z]+$/.exec(process.argv[2] ?? '')?.[0] ?? 'other'}.cache`;
  const cachedAt = statSync(cacheFile, { throwIfNoEntry: false })?.mtimeMs;
  const script = new Script(readFileSync(scriptFile, 'utf16le'), {
    filename: scriptFile,
    ...(cachedAt === undefined ? {} : { cachedData: readFileSync(cacheFile) }),
  });
  // A cache only has the functions that have run. Later runs add theirs, at intervals that double.
  const isDue = cachedAt === undefined || Date.now() - cachedAt > cachedAt - statSync(scriptFile).mtimeMs;
  if (isDue || script.cachedDataRejected === true) process.once('exit', () => saveCache(script, cacheFile));
  optimizeOnlyHotLoops();
  const command: CommandFunction = script.runInThisContext();
  command(require, import.meta, (specifier) => import(specifier));
}

function saveCache(script: Script, file: string): void {
  // V8 only accepts a cache with the flags that it had when it made it.
  setInterruptBudget(defaultInterruptBudget);
  try {
    writeFileSync(`${file}.${process.pid}`, script.createCachedData());
    renameSync(`${file}.${process.pid}`, file);
  } catch {
    // Some tests run the command as a user who cannot write here.
  }
}

/**
 * These runs end within seconds, before it pays that V8 optimizes code: a fifth of their processor time. Only loops that are as hot as
 * those that derive a key from a passphrase are optimized. After a change of its flags V8 rejects every code cache, also that of Node's
 * own modules, so these are loaded first.
 */
function optimizeOnlyHotLoops(): void {
  for (const name of ['child_process', 'crypto', 'https', 'stream/promises', 'zlib']) require(`node:${name}`);
  setInterruptBudget(2_000_000);
}

function setInterruptBudget(bytes: number): void {
  // The V8 of Node 22 has no such flag.
  if (process.versions.node.startsWith('20.')) setFlagsFromString(`--interrupt-budget=${bytes}`);
}
