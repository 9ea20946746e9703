import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';

/** The script for the browser. scripts/bundle.ts replaces this module with its result, so an installed fleet needs no esbuild. */
export function bundledScript(): string {
  const { outputFiles } = buildSync({
    entryPoints: [fileURLToPath(new URL('./browser-entry.ts', import.meta.url))],
    bundle: true,
    format: 'iife',
    target: 'es2022',
    // Also removes the comments with the paths of the sources.
    minifyWhitespace: true,
    write: false,
  });
  return outputFiles.map(({ text }) => text).join('');
}
