import { chmodSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { chunkLayers } from './chunk-layers.ts';
import { bundledFiles, packagesOf } from './licenses/bundled-packages.ts';
import { documentsOf, writeDocuments } from './licenses/documents.ts';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');

/**
 * ssh2 is faster with its native binding, and works without. The binding cannot be bundled: it is looked for at run time, in an
 * ssh2 that is installed beside fleet.
 */
const nativeBinding: Plugin = {
  name: 'native-binding',
  setup: ({ onResolve }) => {
    onResolve({ filter: /sshcrypto\.node$/ }, () => ({
      path: 'ssh2/lib/protocol/crypto/build/Release/sshcrypto.node',
      external: true,
    }));
  },
};

/**
 * Lists that are drawn from all steps, variables or errors: the bundle has the result, so that completion at a Tab need not load what they are
 * drawn from.
 */
function listsAsData(): Plugin {
  // Each list needs a build of nearly all sources, and both passes of `bundle` ask for it.
  const texts = new Map<string, Promise<string>>();
  return {
    name: 'lists-as-data',
    setup: ({ onLoad }) => {
      onLoad(
        { filter: /[\\/]cli[\\/](?:step-texts|variable-texts|error-catalogue)\.ts$/ },
        async ({ path }) => {
          // The path of a module that `chunkLayers` has resolved is relative.
          const file = resolve(root, path);
          const text = texts.get(file) ?? exportsAsData(file);
          texts.set(file, text);
          return { contents: await text, loader: 'js' };
        },
      );
    },
  };
}

async function exportsAsData(path: string): Promise<string> {
  const outfile = join(root, '.cache/lists', `${process.pid}-${basename(path)}.mjs`);
  await build({ ...common, entryPoints: [path], outfile, plugins: [nativeBinding] });
  try {
    const lists: Readonly<Record<string, unknown>> = await import(pathToFileURL(outfile).href);
    return Object.entries(lists)
      .map(([name, list]) => `export const ${name} = ${JSON.stringify(list)};`)
      .join('\n');
  } finally {
    rmSync(outfile);
  }
}

/** The scripts of the page over all clusters and of the thread for age are built here, because an installed fleet has no esbuild. */
const prebuiltScripts: Plugin = {
  name: 'prebuilt-scripts',
  setup: ({ onLoad }) => {
    onLoad({ filter: /[\\/](?:clusters-page|age-thread)[\\/]bundled-script\.ts$/ }, async ({ path }) => {
      const { bundledScript }: { bundledScript: () => string } = await import(pathToFileURL(path).href);
      return { contents: `export const bundledScript = () => ${JSON.stringify(bundledScript())};` };
    });
  },
};

/** The main build sees the script of the page only as a string. It has the packages of the thread itself. */
async function pageScriptFiles(): Promise<string[]> {
  const entryPoints = ['src/ui/clusters-page/browser-entry.ts'];
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints,
    bundle: true,
    write: false,
    metafile: true,
  });
  return bundledFiles(metafile);
}

/** For CommonJS packages, which require Node's own modules. Made at its first use: most chunks need none. */
const requireForPackages = `import { createRequire as requireAt } from 'node:module';
const require = (name) => requireAt(import.meta.url)(name);`;

const common = {
  absWorkingDir: root,
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node20',
  // Optional packages of ssh2 and BullMQ.
  external: ['cpu-features', 'pg', '@valkey/valkey-glide'],
  // Of BullMQ's ES modules only those in use are bundled. This entry of msgpackr looks for no native binding.
  alias: { bullmq: 'bullmq/dist/esm/index.js', msgpackr: 'msgpackr/pack' },
  banner: { js: requireForPackages },
  define: { __dirname: 'import.meta.dirname', __filename: 'import.meta.filename' },
  logLevel: 'warning',
} as const satisfies BuildOptions;

/** Less to read at each start. Names and lines stay: a stack trace in a bug report must be readable. */
const minified = {
  minifySyntax: true,
  minifyWhitespace: true,
  lineLimit: 120,
  // They are in LICENSES.txt.
  legalComments: 'none',
} as const satisfies BuildOptions;

/**
 * Makes a folder of the bundle anew: `fleet.js`, the modules that users import, their chunks, and the licences of all. Fleet finds its package.json and
 * playbooks in the folders above it. Returns how many files there are, and their bytes.
 */
export async function bundle(dist: string): Promise<{ readonly files: number; readonly bytes: number }> {
  rmSync(dist, { recursive: true, force: true });
  // One build, so that the command and a custom step that imports the library share each class.
  const options = {
    ...common,
    entryPoints: {
      fleet: 'src/cli/main.ts',
      index: 'src/index.ts',
      // What custom steps and their tests import: fleet-k3s/steps and fleet-k3s/testing.
      steps: 'src/ansible/kit/step-kit.ts',
      testing: 'src/ansible/kit/step-harness.ts',
    },
    outdir: dist,
    splitting: true,
    chunkNames: 'chunks/[name]-[hash]',
    metafile: true,
  } as const satisfies BuildOptions;
  const plugins = [nativeBinding, listsAsData(), prebuiltScripts];
  const { metafile: imports } = await build({ ...options, plugins, write: false });
  const { metafile } = await build({
    ...options,
    ...minified,
    plugins: [...plugins, chunkLayers(root, imports)],
  });
  chmodSync(join(dist, 'fleet.js'), 0o755);
  const packages = packagesOf([...bundledFiles(metafile), ...(await pageScriptFiles())], root);
  writeDocuments(dist, documentsOf(packages, readFileSync(join(root, 'LICENSE'), 'utf8')));
  const outputs = Object.values(metafile.outputs);
  return { files: outputs.length, bytes: outputs.reduce((sum, { bytes }) => sum + bytes, 0) };
}

/** Bundles a program that imports fleet's sources into one file, for machines without the project's packages. */
export async function bundleProgram(entry: string, outfile: string): Promise<void> {
  await build({ ...common, entryPoints: [entry], outfile, plugins: [nativeBinding, prebuiltScripts] });
}
