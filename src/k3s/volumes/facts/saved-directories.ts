import { type Static, Type } from '@sinclair/typebox';
import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { lines, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { serverNote } from '../../facts/server-notes.ts';
import {
  type FoundDirectory,
  idOf,
  type SavedDirectory,
  savedDirectorySchema,
} from '../rules/saved-directory.ts';

const schema = Type.Object({
  format: Type.Integer({ enum: [1] }),
  /** Grows with each write. */
  serial: Type.Integer(),
  /** By the name of the PersistentVolume. */
  volumes: Type.Record(Type.String(), savedDirectorySchema),
});

export type SavedDirectories = Static<typeof schema>;

/** The directory that each volume had when it was last saved or restored. */
export const savedDirectories = serverNote('saved-directories', schema);

export function newestDirectories(notes: readonly (SavedDirectories | undefined)[]): SavedDirectories {
  const [newest] = notes.flatMap((one) => one ?? []).sort((one, other) => other.serial - one.serial);
  return newest ?? { format: 1, serial: 0, volumes: {} };
}

/** The parent counts too: `cp -a` and `rsync -a` set its time back, and the kubelet does not. */
const oldTimesProgram = `BEGIN { count = split(ENVIRON["times"], list, " "); for (at in list) saved[list[at]] }
$1 in saved || (count > 0 && $1 > list[count] + 0 && $1 < born) || ($1 == "parent" && $2 == device && $3 < born) { found = 1; exit }
END { print found + 0 }`;

/** By path, of the directories that exist. One that cannot be read is not empty. */
export function foundDirectories(
  dataFolder: string,
  volumes: readonly { readonly path: string; readonly saved?: SavedDirectory | undefined }[],
): Fact<ReadonlyMap<string, FoundDirectory>> {
  const looks = volumes.map(
    ({ path, saved }, index) =>
      sh`look ${index} ${path} ${saved === undefined ? '' : idOf(saved)} ${saved?.writtenAtS.join(' ') ?? ''}`,
  );
  return {
    key: `k3s:found-directories:${JSON.stringify(volumes)}`,
    sh: sh`look() {
  found=$(stat -L -c '%i %d %W' "$2" 2> /dev/null) || return 0
  inode=\${found%% *}; born=\${found##* }; device=\${found#* }; old=0
  case $born in '' | 0 | *[!0-9]*) born=0; id="inode $inode" ;; *) id="born $born" ;; esac
  [ -z "$3" ] || [ "$3" = "$id" ] || old=$({
    stat -c 'parent %d %Y' "$2/.."; PATH=${`${dataFolder}/data/current/bin`}:$PATH find "$2/" -printf '%Ts\\n'
  } 2> /dev/null | times=$4 awk -v born="$born" -v device="\${device% *}" ${oldTimesProgram})
  echo "directory $1 $inode $born $old $(find -H "$2" ! -type d 2>&1 | head -n 1 | wc -l)"
}
${lines(...looks)}`,
    parse: ({ stdout }) =>
      new Map(
        linesOf(stdout, 'directory').map((line) => {
          const [index, inode = '', bornS, old, files] = line.split(/ +/);
          return [
            volumes[Number(index)]?.path ?? '',
            { inode, bornS: Number(bornS), hasOldTimes: old === '1', isEmpty: files === '0' },
          ];
        }),
      ),
    volatile: 'cluster',
  };
}
