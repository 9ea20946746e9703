/** Builds all of the command but help and completion as one script, which `src/core/command-script.ts` starts. */
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { type BuildOptions, build, type Metafile, type Plugin } from 'esbuild';

const scriptName = 'command.js';
const sources = join(import.meta.dirname, '../src');

/** The modules that `fleet.js` imports on demand and takes from the script. Paths are relative to `src/`. */
const entries = ['cli/run-command-line.ts', 'cli/inventory-names.ts', 'k3s/all-steps/project-steps.ts'];

export interface CommandScript {
  readonly metafile: Metafile;
  /** For the build of `fleet.js`: lets its imports of these modules start the script. */
  readonly plugin: Plugin;
}

/** Modules that are imported on demand are still evaluated on demand. */
export async function writeCommandScript(dist: string, options: BuildOptions): Promise<CommandScript> {
  const loaders = entries.map((path) => `'${path}': () => require('./${path}')`);
  const { outputFiles, metafile } = await build({
    ...options,
    stdin: { contents: `module.exports = { ${loaders.join(', ')} };`, resolveDir: sources },
    format: 'cjs',
    banner: {},
    // Only a WebAssembly module of ssh2 reads `__dirname`, and does not use it.
    define: { 'import.meta.url': 'scriptUrl', __dirname: '""' },
    write: false,
    metafile: true,
  });
  // In a vm.Script import() needs an experimental flag.
  const body = asAscii(outputFiles[0]?.text ?? '').replaceAll(/\bawait import\(/g, 'await importModule(');
  mkdirSync(dist, { recursive: true });
  writeFileSync(
    join(dist, scriptName),
    `(function (module, require, scriptUrl, importModule) {'use strict';${body}\n})`,
  );
  return { metafile, plugin: startingPlugin(createHash('sha256').update(body).digest('hex').slice(0, 16)) };
}

/** esbuild escapes all other characters, except in regular expressions and tagged templates. */
function asAscii(code: string): string {
  const raw = /String\.raw`[^`]*[\u0080-\uffff][^`]*`/.exec(code);
  if (raw !== null) throw new Error(`an escape would change this string, so it must be ASCII: ${raw[0]}`);
  return code.replaceAll(
    /[\u0080-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

function startingPlugin(hash: string): Plugin {
  return {
    name: 'command-script',
    setup: ({ onLoad }) =>
      onLoad({ filter: /\.ts$/ }, async ({ path }) => {
        const entry = relative(sources, path).replaceAll(sep, '/');
        if (!entries.includes(entry)) return undefined;
        // A module that is imported on demand becomes a file in chunks/.
        const script = `{ file: new URL('../${scriptName}', import.meta.url), build: '${hash}' }`;
        const contents = `import { moduleOfScript } from './cli/script-modules.ts';
export const { ${(await exportsOf(path)).join(', ')} } = moduleOfScript(${script}, '${entry}');`;
        return { contents, resolveDir: sources };
      }),
  };
}

async function exportsOf(path: string): Promise<readonly string[]> {
  const { metafile } = await build({ entryPoints: [path], format: 'esm', write: false, metafile: true });
  return Object.values(metafile.outputs).flatMap(({ exports }) => exports);
}
