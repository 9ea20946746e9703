import { resolve } from 'node:path';
import { usageError } from '../../core/errors.ts';
import { readFileOrPipe } from '../../core/readable.ts';
import { SourceText } from '../../core/source-text.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { decodeText, firstNonUtf8Byte, NotText, withoutComments } from '../../core/user-text.ts';
import { isFile } from './control-machine.ts';
import { limitFileNotUtf8, limitFileUnreadable } from './error-codes.ts';
import { splitPattern } from './host-selection.ts';

/**
 * The patterns of a `--limit`, with every `@FILE` replaced by the patterns in the file, one per line, such as Ansible's `.retry` files.
 * @throws FleetError `LIMIT_FILE` for an unreadable file
 */
export async function withLimitFiles(limit: string, cwd = process.cwd()): Promise<readonly string[]> {
  if (!/(?:^|[\s,:])@/.test(limit)) return [limit];
  // Spaces separate patterns, but a path may contain one.
  const wholePath = resolve(cwd, limit.slice(1));
  if (limit.startsWith('@') && isFile(wholePath)) return patternsIn(wholePath);
  const parts = await Promise.all(
    splitPattern(limit).map((part) =>
      part.startsWith('@') ? patternsIn(resolve(cwd, part.slice(1))) : [part],
    ),
  );
  return parts.flat();
}

async function patternsIn(file: string): Promise<readonly string[]> {
  const text = withoutComments(await textOf(file));
  const foreign = firstNonUtf8Byte(text);
  if (foreign !== undefined) {
    throw usageError({ ...limitFileNotUtf8(foreign), where: new SourceText(file, text).place(foreign.at) });
  }
  const patterns = text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  // An empty limit would mean all hosts.
  return patterns.length === 0 ? ['!all'] : patterns;
}

async function textOf(file: string): Promise<string> {
  try {
    return decodeText(await readFileOrPipe(file));
  } catch (error) {
    const isBinary = error instanceof NotText;
    throw usageError({
      ...limitFileUnreadable({ file, reason: whyFailed(error), isBinary }),
      where: { file },
    });
  }
}
