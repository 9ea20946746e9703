/**
 * Starts the built command, which is one script: half of a short run is otherwise spent on compiling, and Node caches little or nothing of
 * ES modules.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setFlagsFromString } from 'node:v8';
import { Script } from 'node:vm';
import { CodeCache } from './code-cache.ts';

export interface BuiltScript {
  readonly file: URL;
  /** A hash of its text. */
  readonly build: string;
}

/** Evaluate the modules that the script offers. */
type Loaders = Readonly<Record<string, () => unknown>>;

export interface StartedScript {
  readonly loaders: Loaders;
  /** For the end of the process, when the most functions have been compiled. */
  readonly saveCache: () => void;
}

/** The value of the script. It fills `module.exports`. */
type CommandFunction = (
  module: { exports: Loaders },
  require: NodeJS.Require,
  url: string,
  importModule: (specifier: string) => Promise<unknown>,
) => void;

/** Flags of V8, each with fleet's value and V8's default. */
const flags: readonly (readonly [name: string, value: number, usual: number])[] = [
  // V8 otherwise lets the heap grow to four times its live data.
  ['heap-growing-percent', 50, 0],
  // Most runs end before it pays that V8 optimizes code, which is a fifth of their processor time. Later versions have no such flag.
  ...(process.versions.node.startsWith('20.') ? [['interrupt-budget', 1_000_000, 67_584] as const] : []),
];

/** After a change of its flags V8 rejects every code cache, including that of Node's modules, so these are loaded first. */
const commonModules = ['child_process', 'crypto', 'dns', 'https', 'stream/promises', 'zlib'];

/** @param use see `CodeCache` */
export function startScript({ file, build }: BuiltScript, use: string): StartedScript {
  const cache = new CodeCache(build, use);
  // The build writes only ASCII, which V8 then takes without decoding it.
  const script = new Script(readFileSync(file, 'latin1'), { filename: file.href, cachedData: cache.data });
  const isDue = cache.isDue || script.cachedDataRejected === true;
  const require = createRequire(file);
  for (const name of commonModules) require(`node:${name}`);
  for (const [name, value] of flags) setFlagsFromString(`--${name}=${value}`);
  const module = { exports: {} };
  (script.runInThisContext() as CommandFunction)(
    module,
    require,
    file.href,
    (specifier) => import(specifier),
  );
  const saveCache = (): void => {
    if (!isDue) return;
    for (const [name, , usual] of flags) setFlagsFromString(`--${name}=${usual}`);
    cache.save(() => script.createCachedData());
  };
  return { loaders: module.exports, saveCache };
}
