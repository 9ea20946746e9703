import { type ShellScript, sh } from '../../core/shell.ts';
import { type Fact, ofMany } from '../../engine/fact.ts';
import { linesOf } from './answer-lines.ts';

/**
 * The record that fleet wrote when it last unpacked an archive into a directory. Its lines: the checksum or URL of the
 * archive, a hash of the step's options, Ansible's name for the archive type, a hash of `membersListing`, and the members.
 */
export interface UnpackedArchive {
  readonly record: string;
  readonly version?: string;
  readonly options?: string;
  readonly handler?: string;
  /** Whether all members still have the recorded type, attributes, size and mtime. */
  readonly isIntact: boolean;
  /** Empty unless requested. */
  readonly members: readonly string[];
}

/** Reads relative file names from stdin, one per line, and stats them. Omits the size and mtime of directories and symlinks. */
export const membersListing: ShellScript = sh`sed 's|^|./|' | tr '\\n' '\\0' | LC_ALL=C xargs -0 stat -c '%f %u %g %s %Y %N' 2>/dev/null | sed -E 's/^([4a]... [0-9]+ [0-9]+) [0-9]+ [0-9]+/\\1/'`;

/**
 * Source: the record, `stat`.
 * @param record the path of the record
 */
export function unpackedArchive(dest: string, record: string, withMembers: boolean): Fact<UnpackedArchive> {
  const each = sh`record=${record}
if [ -r "$record" ] && [ -d "$p" ]; then
  {
    read -r version; read -r options; read -r handler; read -r listed
    printf '%s\\n' "version $version" "options $options" "handler $handler"
    if [ "$listed" = "$(cd "$p" && ${membersListing} | sha256sum)" ]; then echo intact yes; fi
  } < "$record"
  ${withMembers ? sh`sed '1,4d; s/^/member /' "$record"` : sh``}
fi`;
  return ofMany({
    key: `tree:${dest}#unpacked ${record}${withMembers ? ' members' : ''}`,
    ofMany: { about: dest, each },
    parse: ({ stdout }) => {
      const [version, options, handler, intact] = ['version', 'options', 'handler', 'intact'].map(
        (word) => linesOf(stdout, word)[0],
      );
      const members = linesOf(stdout, 'member');
      return { record, version, options, handler, isIntact: intact !== undefined, members };
    },
  });
}
