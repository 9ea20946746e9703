import { mkdtemp, rm } from 'node:fs/promises';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';

type Library = typeof import('@actions/workflow-parser');

/** GitHub's own parser of workflows. Node refuses its import of a JSON file, so that it is bundled first. */
export const workflowParser: Promise<Library> = (async () => {
  // Below the root, where the bundle finds the packages that it leaves out.
  const folder = await mkdtemp(path.join(import.meta.dirname, '..', '..', '..', 'node_modules', '.parser-'));
  try {
    const outfile = path.join(folder, 'parser.mjs');
    await build({
      entryPoints: ['@actions/workflow-parser'],
      external: ['yaml', 'cronstrue'],
      bundle: true,
      platform: 'node',
      format: 'esm',
      outfile,
      logLevel: 'error',
      absWorkingDir: import.meta.dirname,
    });
    return (await import(/* @vite-ignore */ pathToFileURL(outfile).href)) as Library;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
})();
