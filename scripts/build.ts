import { execFileSync } from 'node:child_process';
import { renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundle } from './bundle.ts';
import { copyDeclarations } from './declarations.ts';
import { schemas } from './schemas.ts';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const begun = new Date();

const { files, bytes } = await bundle(join(root, 'dist'));
for (const [path, text] of schemas()) writeFileSync(join(root, path), text);

const [all, needed] = [join(root, '.cache/declarations'), join(root, '.cache/types')];
for (const folder of [all, needed]) rmSync(folder, { recursive: true, force: true });
// The library imports nearly all of src/. Its public types are written out, so it is compiled without its imports.
for (const project of ['tsconfig.types.json', 'scripts/tsconfig.library.json'])
  execFileSync(process.execPath, [join(root, 'node_modules/typescript/bin/tsc'), '-p', project], {
    cwd: root,
    stdio: 'inherit',
  });
copyDeclarations(all, needed, ['index.d.ts', 'ansible/kit/step-kit.d.ts', 'ansible/kit/step-harness.d.ts']);
// Last and at once, so that a broken build is not taken for a whole one. What changes during a build is newer than its beginning.
utimesSync(needed, begun, begun);
renameSync(needed, join(root, 'dist/types'));
process.stdout.write(`dist/: ${files} files, ${Math.round(bytes / 1000)} kB\n`);
