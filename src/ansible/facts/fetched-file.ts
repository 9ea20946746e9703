import { sh } from '../../core/shell.ts';
import { type Fact, ofMany } from '../../engine/fact.ts';
import { sha256Of } from './file.ts';

export type FetchedFile =
  | { readonly kind: 'missing' }
  | { readonly kind: 'too-large' }
  | { readonly kind: 'not-a-file' }
  | { readonly kind: 'unreadable' }
  | { readonly kind: 'file'; readonly bytes: Uint8Array; readonly sha256: string };

const LARGEST_FETCHED_BYTES = 10 * 1024 * 1024;

/** The bytes of a file of at most 10 MiB. Source: `base64`. */
export function fetchedFile(path: string): Fact<FetchedFile> {
  return ofMany({
    key: `content:${path}#bytes`,
    ofMany: {
      about: path,
      each: sh`if [ ! -e "$p" ]; then echo missing
elif [ ! -f "$p" ]; then echo not-a-file
elif [ ! -r "$p" ]; then echo unreadable
elif [ "$(stat -L -c %s "$p")" -gt ${LARGEST_FETCHED_BYTES} ]; then echo too-large
else echo file; base64 <"$p"; fi`,
    },
    parse: (answer) => {
      const end = answer.stdout.indexOf('\n');
      const kind = answer.stdout.slice(0, end);
      if (kind === 'missing' || kind === 'too-large' || kind === 'not-a-file' || kind === 'unreadable')
        return { kind };
      if (kind !== 'file' || answer.code !== 0) throw new Error(`base64: ${answer.stderr.trim()}`);
      const bytes = Buffer.from(answer.stdout.slice(end + 1), 'base64');
      return { kind: 'file', bytes, sha256: sha256Of(bytes) };
    },
  });
}
