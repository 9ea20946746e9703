import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { type FileStat, parseStat, STAT_FORMAT } from './file.ts';

/** A regular file, or a link to one. */
export interface AptFile {
  readonly path: string;
  /** With all links resolved. */
  readonly realPath: string;
  readonly stat: FileStat;
  /** `undefined` if the user may not read the file. */
  readonly bytes: Buffer | undefined;
}

export const sourcesDirectory = '/etc/apt/sources.list.d';
export const trustedKeyring = '/etc/apt/trusted.gpg';
export const trustedDirectory = '/etc/apt/trusted.gpg.d';

/** The key is in the family `tree`, so that check mode knows that a change below `root` alters the fact. Source: `stat`, `base64`. */
function filesMatching(root: string, name: string, patterns: ShellScript): Fact<readonly AptFile[]> {
  return {
    key: `tree:${root}#${name}`,
    sh: sh`for f in ${patterns}; do
  [ -f "$f" ] || continue
  printf '= %s\\n' "$f"; readlink -f -- "$f"; stat -L -c ${STAT_FORMAT} -- "$f"
  if [ -r "$f" ]; then base64 <"$f"; else echo '!'; fi
done`,
    parse: (answer) =>
      answer.stdout
        .split(/^= /m)
        .slice(1)
        .map((entry) => {
          const [path = '', realPath = '', stat = '', ...content] = entry.split('\n');
          const bytes = content[0] === '!' ? undefined : Buffer.from(content.join(''), 'base64');
          return { path, realPath, stat: parseStat(stat, answer), bytes };
        }),
  };
}

/** The sources of apt in the one-line format. */
export const aptSourceFiles: Fact<readonly AptFile[]> = filesMatching(
  '/etc/apt',
  'sources',
  sh`/etc/apt/sources.list ${sourcesDirectory}/*.list`,
);

/** One keyring, or by default those that apt trusts for all sources. */
export function aptKeyrings(keyring: string | undefined): Fact<readonly AptFile[]> {
  return keyring === undefined
    ? filesMatching(
        '/etc/apt',
        'keyrings',
        sh`${trustedKeyring} ${trustedDirectory}/*.gpg ${trustedDirectory}/*.asc`,
      )
    : filesMatching(keyring, 'keyring', sh`${keyring}`);
}

/** `with-apt-key` up to Debian 12 and Ubuntu 24.04. The versions of apt without apt-key ignore /etc/apt/trusted.gpg. */
export type AptVariant = 'none' | 'with-apt-key' | 'without-apt-key';

export const aptVariant: Fact<AptVariant> = {
  key: 'tree:/usr/bin/apt-key#variant',
  sh: sh`if ! command -v apt-get >/dev/null; then echo none
elif command -v apt-key >/dev/null; then echo with-apt-key
else echo without-apt-key; fi`,
  parse: ({ stdout }) => stdout.trim() as AptVariant,
};
