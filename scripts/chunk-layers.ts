/**
 * esbuild makes a chunk for each set of `import()` calls that reach a module. That would give `fleet plan` over 200 chunks, and Node takes
 * longer to resolve and link them than to compile them. So the modules of `fleet plan` are put into a few layers, and an `import()` that
 * needs one module of a layer gets all of them.
 */
import { posix, relative, resolve, sep } from 'node:path';
import type { Metafile, Plugin } from 'esbuild';

const commandLine = 'src/cli/run-command-line.ts';
const commands = (...names: readonly string[]): string[] =>
  names.map((name) => `src/cli/commands/${name}.ts`);

/** These answer at once, so what they import belongs to no layer. */
const quickEntries = [
  'src/core/fleet-version.ts',
  'src/cli/compile-cache.ts',
  'src/cli/run-cli.ts',
  ...commands('help', 'complete', 'completion'),
];

/** A module is in the first layer whose entries import it. */
const layerEntries = [
  [commandLine],
  ['src/cli/inventory-names.ts'],
  commands('ping', 'facts', 'validate', 'inventory', 'init', 'history', 'certs', 'report'),
  [...commands('status', 'check', 'explain'), 'src/cli/since.ts', 'src/validate/validation-order.ts'],
  commands('plan'),
];

/** @param metafile of the same build without this plugin */
export function chunkLayers(root: string, { inputs }: Metafile): Plugin {
  const importedBy = (entries: readonly string[]): ReadonlySet<string> => {
    const files = new Set(entries);
    for (const file of files)
      for (const { path, kind, external } of inputs[file]?.imports ?? [])
        if (kind !== 'dynamic-import' && !external) files.add(path);
    return files;
  };
  const quick = importedBy(quickEntries);
  const layers = layerEntries.map(importedBy);
  const layerOf = new Map(
    [...importedBy([commandLine, ...commands('plan')])]
      // A package comes with the module that imports it.
      .filter((file) => file.startsWith('src/') && !quick.has(file))
      .map((file) => [file, layers.findIndex((layer) => layer.has(file))]),
  );
  /** The modules of all layers up to the last one that a file needs. */
  const loadedWith = (file: string): readonly string[] => {
    const last = Math.max(...[...importedBy([file])].map((one) => layerOf.get(one) ?? -1));
    return [...layerOf].flatMap(([one, layer]) => (layer <= last ? one : []));
  };
  return {
    name: 'chunk-layers',
    setup: ({ onResolve, onLoad }) => {
      onResolve({ filter: /\.ts$/ }, ({ path, kind, resolveDir }) => {
        if (kind !== 'dynamic-import') return undefined;
        const file = relative(root, resolve(resolveDir, path)).replaceAll(sep, posix.sep);
        return { path: file, namespace: 'layered' };
      });
      onLoad({ filter: /./, namespace: 'layered' }, ({ path }) => {
        const imports = loadedWith(path).map((file) => `import './${file}';`);
        return { contents: [...imports, `export * from './${path}';`].join('\n'), resolveDir: root };
      });
    },
  };
}
