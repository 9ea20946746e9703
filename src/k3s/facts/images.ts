import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

export interface ImageArchive {
  readonly sizeBytes: number;
  readonly sha256: string;
  /** fleet wrote it, and it has not changed since. */
  readonly ours?: true;
  /** fleet found the images of k3s in it when it wrote it. */
  readonly hasK3sImages?: true;
}

/** Archives in the directory from which k3s imports images at every start, by name. */
export type ImageArchives = ReadonlyMap<string, ImageArchive>;

/** The directory from which k3s imports images. @see https://docs.k3s.io/installation/airgap */
export function imagesFolderIn(dataFolder: string): string {
  return `${dataFolder}/agent/images`;
}

/**
 * fleet's record of the archives that it has written, one per line: sha256, size, modification time, kind, inode, name. If size, time
 * and inode are unchanged, the node does not read the archive again. The kind is `k3s` for the images of k3s; earlier releases write
 * a time there, and never read it. The record is deleted with the data of k3s.
 */
export function imagesRecordPath(folder: string): string {
  return `${folder.slice(0, folder.lastIndexOf('/'))}/fleet-image-archives`;
}

/** Fields that change when a file is written; GNU and BusyBox stat have all of them. */
const stateFormat = '%s %Y %i';

/** `openssl dgst` is three times as fast as sha256sum of coreutils, but not every host has it. */
export function imageArchives(folder: string): Fact<ImageArchives> {
  return {
    key: `k3s:images:${folder}`,
    sh: sh`cd ${folder} 2> /dev/null || exit 0
for file in *.tar *.tar.* *.tgz *.tbz *.tzst; do
  [ -f "$file" ] || continue
  state=$(stat -L -c ${stateFormat} "./$file"); sum=; by=other
  if [ -f ${imagesRecordPath(folder)} ]; then
    while read -r s a b kind d name; do
      if [ "$name" = "$file" ] && [ "$a $b $d" = "$state" ]; then
        sum=$s; by=ours; [ "$kind" != k3s ] || by=k3s
      fi
    done < ${imagesRecordPath(folder)}
  fi
  if [ -z "$sum" ]; then
    if command -v openssl > /dev/null; then sum=$(openssl dgst -sha256 -r "./$file"); else sum=$(sha256sum "./$file"); fi
  fi
  echo "\${sum%% *} \${state%% *} $by $file"
done`,
    parse: ({ stdout }) =>
      new Map(
        stdout.split('\n').flatMap((line) => {
          const match = /^([0-9a-f]{64}) (\d+) (ours|k3s|other) (.+)$/.exec(line);
          if (match === null) return [];
          const [, sha256 = '', size, by, name = ''] = match;
          const [ours, hasK3sImages] = [by !== 'other' || undefined, by === 'k3s' || undefined];
          return [[name, { sha256, sizeBytes: Number(size), ours, hasK3sImages }]];
        }),
      ),
  };
}

/** Replaces the record with these archives in their present state. */
export function recordImages(
  folder: string,
  archives: readonly ({ readonly name: string } & Pick<ImageArchive, 'sha256' | 'hasK3sImages'>)[],
): ShellScript {
  const record = imagesRecordPath(folder);
  return sh`umask 077; cd ${folder} || exit 1
set -- ${archives.flatMap(({ name, sha256, hasK3sImages }) => [sha256, hasK3sImages ? 'k3s' : '-', name])}
while [ $# -gt 0 ]; do echo "$1 $(stat -L -c "%s %Y $2 %i" "./$3") $3"; shift 3; done > ${`${record}.fleet-new~`}
mv -f ${`${record}.fleet-new~`} ${record}`;
}

/**
 * Backs up the image archives of the running version during an upgrade. They need a separate directory: k3s would otherwise
 * import both versions at every start, and a tag in both would resolve to the last import. The copies are hard links, so only
 * replaced files take space. A backup from an earlier attempt is kept, because it holds the last working images.
 */
export function keepImages(folder: string, version: string, names: readonly string[]): ShellScript {
  return sh`set -e; kept=${keptImages(folder, version)}; [ ! -d "$kept" ] || exit 0
rm -rf "$kept~"; mkdir "$kept~"; cd ${folder}
for name in ${names}; do ln "./$name" "$kept~/$name" 2> /dev/null || cp -p "./$name" "$kept~/$name"; done
[ ! -f ${imagesRecordPath(folder)} ] || cp -p ${imagesRecordPath(folder)} "$kept~/.record"
mv "$kept~" "$kept"`;
}

/** By version with a backup: the archives that are not in the backup, because they were sent after it. */
export function archivesSinceBackup(folder: string): Fact<ReadonlyMap<string, readonly string[]>> {
  return {
    key: `k3s:images-since-backup:${folder}`,
    sh: sh`cd ${folder} 2> /dev/null || exit 0
for kept in ${keptImages(folder, '')}*; do
  [ -d "$kept" ] || continue
  for file in *; do [ "./$file" -ef "$kept/$file" ] || echo "\${kept##*-of-} $file"; done
done`,
    parse: ({ stdout }) => {
      const names = new Map<string, readonly string[]>();
      for (const [, version = '', name = ''] of stdout.matchAll(/^(\S+) (.+)$/gm))
        names.set(version, [...(names.get(version) ?? []), name]);
      return names;
    },
  };
}

/** Restores the archives that `keepImages` kept. Unmanaged archives that were added since are left alone. */
export function restoreImages(folder: string, version: string): ShellScript {
  return sh`kept=${keptImages(folder, version)}; record=${imagesRecordPath(folder)}
if [ -d "$kept" ]; then
  if [ -f "$record" ]; then
    while read -r _ _ _ _ _ name; do [ -e "$kept/$name" ] || rm -f ${folder}/"$name"; done < "$record"
  fi
  for file in "$kept"/*; do
    [ ! -f "$file" ] || [ "$file" -ef ${folder}/"\${file##*/}" ] || mv -f "$file" ${folder}/
  done
  if [ -f "$kept/.record" ]; then mv -f "$kept/.record" "$record"; else rm -f "$record"; fi
  rm -rf "$kept"
fi`;
}

/** Removes the backed-up archives of all versions but one. @param version a script that prints the version to keep */
export function removeOtherImageBackups(folder: string, version: ShellScript): ShellScript {
  return sh`for images in ${keptImages(folder, '')}*; do
  [ "$images" = ${keptImages(folder, '')}${version} ] || rm -rf "$images"
done`;
}

/** The name must not start with `images`, because newer k3s versions import from all such directories. */
export function keptImages(folder: string, version: string): string {
  return `${folder.slice(0, folder.lastIndexOf('/'))}/fleet-images-of-${version}`;
}
