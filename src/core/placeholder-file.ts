import { open } from 'node:fs/promises';

/** The first bytes of a file: a tar header, or less if the file is shorter. */
export async function headOf(path: string): Promise<Buffer> {
  const file = await open(path);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(512), 0, 512, 0);
    return buffer.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
}

/**
 * Recognizes what a failed checkout or download leaves in place of a binary file.
 * @see https://github.com/git-lfs/git-lfs/blob/main/docs/spec.md
 */
export function placeholderProblem(head: Buffer): string | undefined {
  if (head.length === 0) return 'it is empty';
  const text = head.toString('utf8').trimStart();
  if (/^version https:\/\/(git-lfs|hawser)\.github\.com\/spec\//.test(text))
    return 'it is a Git LFS pointer, not the file (run git lfs pull)';
  if (/^<(!doctype html|html|head|body|\?xml)/i.test(text)) return 'it is a web page, not the file';
  return undefined;
}
