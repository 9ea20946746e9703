import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';

let script: string | undefined;

/** As text, which also a single executable can run. scripts/bundle.ts replaces this module with its result. */
export function bundledScript(): string {
  script ??= buildSync({
    entryPoints: [fileURLToPath(new URL('./entry.ts', import.meta.url))],
    bundle: true,
    platform: 'node',
    target: 'node20',
    minifyWhitespace: true,
    legalComments: 'none',
    write: false,
  })
    .outputFiles.map(({ text }) => text)
    .join('');
  return script;
}
