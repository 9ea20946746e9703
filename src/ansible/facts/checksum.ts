import { sh } from '../../core/shell.ts';
import { type Fact, ofMany } from '../../engine/fact.ts';

export type ChecksumAlgorithm = 'md5' | 'sha1' | 'sha224' | 'sha256' | 'sha384' | 'sha512';

/**
 * Checksum of a regular file in lower-case hex, following links; `undefined` if there is none or the user may not read it.
 * Source: `sha1sum`, `sha512sum` and so on.
 */
export function checksumOf(path: string, algorithm: ChecksumAlgorithm): Fact<string | undefined> {
  return ofMany({
    key: `digest:${path}#${algorithm}`,
    ofMany: { about: path, each: sh`if [ -f "$p" ] && [ -r "$p" ]; then ${`${algorithm}sum`} <"$p"; fi` },
    parse: (answer) => {
      const sum = /^[0-9a-f]+/.exec(answer.stdout)?.[0];
      // Hosts in FIPS mode refuse MD5.
      if (sum === undefined && answer.code !== 0 && algorithm !== 'md5')
        throw new Error(`${algorithm}sum: ${answer.stderr.trim()}`);
      return sum;
    },
  });
}
