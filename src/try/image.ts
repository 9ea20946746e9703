import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FleetError } from '../core/errors.ts';
import { packageRoot } from '../core/package-root.ts';
import { docker } from './docker.ts';
import { machineImageNotBuilt } from './error-codes.ts';

const buildTimeoutMs = 15 * 60_000;

/** The machine image, built if this Docker does not have it. Its tag is a digest of its inputs. */
export async function machineImage(note: (text: string) => void): Promise<string> {
  const folder = join(packageRoot(), 'try');
  const hash = createHash('sha256');
  for (const name of (await readdir(folder)).sort())
    hash.update(`${name}\0`).update(await readFile(join(folder, name)));
  const tag = `fleet-try-machine:${hash.digest('hex').slice(0, 16)}`;
  if ((await docker(['images', '--quiet', tag])) !== '') return tag;
  note('Building the machine image from debian:12-slim (first run only, about a minute)');
  try {
    await docker(['build', '--tag', tag, folder], { timeoutMs: buildTimeoutMs });
  } catch (cause) {
    if (!(cause instanceof FleetError) || cause.code !== 'DOCKER_FAILED') throw cause;
    throw new FleetError({ ...machineImageNotBuilt({ output: cause.message }), cause });
  }
  return tag;
}
