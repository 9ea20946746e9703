import * as nodeModule from 'node:module';
import { join } from 'node:path';
import { getAsset, getRawAsset } from 'node:sea';
import { pathToFileURL } from 'node:url';
import { brotliDecompressSync } from 'node:zlib';
import { FleetError } from '../../core/errors.ts';
import { createPalette, wantsColor } from '../../ui/color.ts';
import { problemView } from '../../ui/problem-view.ts';
import { exit } from '../exit-codes.ts';
import { bytesAsset, type Program, programAsset } from './program.ts';
import { unpackedProgram } from './unpack.ts';

type Resolve = (specifier: string, context: { readonly parentURL?: string }) => object;

/** The types are those of Node 20. */
const { createRequire, enableCompileCache, registerHooks } = nodeModule as typeof nodeModule & {
  enableCompileCache(folder: string): unknown;
  registerHooks(hooks: {
    resolve(specifier: string, context: { readonly parentURL?: string }, next: Resolve): object;
  }): unknown;
};

function start(): void {
  const program = JSON.parse(getAsset(programAsset, 'utf8')) as Program;
  const folder = unpackedProgram(program, () => brotliDecompressSync(getRawAsset(bytesAsset) as ArrayBuffer));
  enableCompileCache(join(folder, 'compiled'));
  const about = join(folder, 'package.json');
  resolveOwnName(pathToFileURL(about).href);
  createRequire(about)('./dist/fleet.js');
}

/** Lets custom steps import `fleet-k3s/steps`. A copy in the project takes precedence, as with a global npm installation. */
function resolveOwnName(parentURL: string): void {
  registerHooks({
    resolve(specifier, context, next) {
      if (!specifier.startsWith('fleet-k3s/')) return next(specifier, context);
      try {
        return next(specifier, context);
      } catch {
        return next(specifier, { ...context, parentURL });
      }
    },
  });
}

try {
  start();
} catch (error) {
  if (!(error instanceof FleetError)) throw error;
  const color = wantsColor({ choice: 'auto', env: process.env, isTerminal: process.stderr.isTTY });
  process.stderr.write(`${problemView(error, createPalette(color))}\n`);
  process.exitCode = exit.failed;
}
