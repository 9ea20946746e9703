/**
 * Joins the modules of the built command into one script, for `code-cache.ts`: Node 20 cannot cache the compiled code of ES modules.
 * Modules that are imported on demand are still evaluated on demand. The tests of the package, the single file and the container image
 * start the ES modules themselves.
 */
import { writeFileSync } from 'node:fs';
import { build } from 'esbuild';

/** Writes the script. Its value is a `CommandFunction`. */
export async function writeCommandScript(entry: string, script: string): Promise<void> {
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    format: 'cjs',
    platform: 'node',
    write: false,
    external: ['cpu-features', 'ssh2/*', 'pg', '@valkey/valkey-glide'],
    define: { 'import.meta': 'importMeta' },
    minifyWhitespace: true,
    logLevel: 'error',
  });
  const body = (outputFiles[0]?.text ?? '')
    .replace(/^#!.*/, '')
    // In a vm.Script import() needs an experimental flag.
    .replaceAll('await import(', 'await importModule(');
  // V8 takes UTF-16 as it is; decoding 5 MB of UTF-8 would cost each start 20 ms.
  writeFileSync(script, `(function (require, importMeta, importModule) {'use strict';${body}\n})`, 'utf16le');
}
