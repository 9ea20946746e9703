import { randomBytes } from 'node:crypto';
import { open, rm, writeFile } from 'node:fs/promises';
import { replaceFile } from './local-system.ts';

/**
 * Writes a file on the control node so that it is complete or unchanged, also after a power cut.
 * @param temporary in the same directory; by default a name that no other process uses
 */
export async function writeAtomically(
  path: string,
  content: string | Uint8Array | AsyncIterable<Uint8Array>,
  mode = 0o644,
  temporary = `${path}.${randomBytes(6).toString('hex')}`,
): Promise<void> {
  try {
    const handle = await open(temporary, 'w', mode);
    try {
      await writeFile(handle, content);
      await handle.sync();
    } finally {
      await handle.close();
    }
    await replaceFile(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => {});
    throw error;
  }
}
