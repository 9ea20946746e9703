import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FleetError } from '../core/errors.ts';
import { packageRoot } from '../core/package-root.ts';
import { slowHostAdvice } from '../core/timeout-factor.ts';
import { docker } from './docker.ts';

const longestBuildMs = 15 * 60_000;

/** The image of machines, built if this Docker does not have it. Its tag is a digest of its inputs. */
export async function machineImage(note: (text: string) => void): Promise<string> {
  const folder = join(packageRoot(), 'try');
  const hash = createHash('sha256');
  for (const name of (await readdir(folder)).sort())
    hash.update(`${name}\0`).update(await readFile(join(folder, name)));
  const tag = `fleet-try-machine:${hash.digest('hex').slice(0, 16)}`;
  if ((await docker(['images', '--quiet', tag])) !== '') return tag;
  note('Building the image of a machine from debian:12-slim, once: about a minute');
  try {
    await docker(['build', '--tag', tag, folder], { timeoutMs: longestBuildMs });
  } catch (cause) {
    if (!(cause instanceof FleetError) || cause.code !== 'DOCKER_FAILED') throw cause;
    throw new FleetError({
      code: 'MACHINE_IMAGE',
      message: `the image of a machine cannot be built: ${lastLines(cause.message)}`,
      fix: `It needs debian:12-slim and a mirror of Debian. Without them, build it from another base, as docs/try.md shows, and name it with --image. ${slowHostAdvice}`,
      cause,
    });
  }
  return tag;
}

function lastLines(text: string): string {
  return text.trim().split('\n').slice(-5).join('\n');
}
