import { posix } from 'node:path';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { membersListing } from '../facts/unpacked-archive.ts';
import { chown } from './file-attributes.ts';
import type { UnpackArgs } from './unarchive-arguments.ts';

/** The first two lines of the record that `unpackedArchive` reads, and its path. */
interface ArchiveRecord {
  readonly record: string;
  readonly version: string;
  readonly options: string;
}

/**
 * Unpacks an archive unless GNU tar finds its members in place, sets their attributes, and writes the record. Prints
 * `handler NAME`, `changed yes` if any member changed, and with `list_files` a line `member NAME` for each.
 */
export function unpackScript(
  args: UnpackArgs,
  archive: string,
  record: ArchiveRecord | undefined,
): ShellScript {
  return lines(
    sh`set -e`,
    sh`cd ${args.dest}`,
    // The file extension is unreliable, and BusyBox's tar does not detect the compression.
    sh`handler=TarArchive
case $(od -An -tx1 -N3 ${archive} | tr -d ' ') in
  504b*) handler=ZipArchive ;; 1f8b*) z=-z handler=TgzArchive ;; 425a68) z=-j ;; fd377a) z=-J ;; 28b52f) z=--zstd ;; *) z= ;;
esac`,
    sh`if [ "$handler" = ZipArchive ]; then`,
    zipFunctions(args, archive),
    sh`else`,
    tarFunctions(args, archive),
    sh`fi`,
    sh`members=$(list)`,
    sh`members=$(printf '%s\\n' "$members" | sed -E 's|^/+||; /^$/d; /(^|\\/)\\.\\.(\\/|$)/d')`,
    sh`[ -n "$members" ] || { echo 'the archive has no files to unpack' >&2; exit 1; }`,
    sh`members() { printf '%s\\n' "$members"; }`,
    sh`checksums() { members | ${existing(sh`[ -f "$name" ]`)} | xargs -0 -r cksum 2>/dev/null || true; }`,
    sh`state() { members | ${membersListing}; checksums; }`,
    sh`before=$(state)`,
    sh`if differs; then unpack >&2; fi`,
    ...attributeScripts(args),
    sh`[ "$before" = "$(state)" ] || echo changed yes`,
    sh`echo "handler $handler"`,
    ...(args.list_files === true ? [sh`members | sed 's/^/member /'`] : []),
    ...(record === undefined ? [] : [recordScript(record)]),
  );
}

function recordScript({ record, version, options }: ArchiveRecord): ShellScript {
  return sh`mkdir -p ${posix.dirname(record)}
{ printf '%s\\n' ${version} ${options} "$handler"; members | ${membersListing} | sha256sum; members; } > ${record}`;
}

function zipFunctions(args: UnpackArgs, archive: string): ShellScript {
  const { extra_opts: extra = [], include = [], exclude = [] } = args;
  const selection = sh`${archive} ${include} ${exclude.length > 0 ? ['-x', ...exclude] : []}`;
  return lines(
    sh`command -v unzip >/dev/null || { echo 'the host has no unzip' >&2; exit 127; }`,
    sh`list() { unzip -l ${selection} | sed -n -E 's/^ *[0-9]+ +[-0-9]+ +[:0-9]+   //p' ${extra.includes('-j') ? sh`| sed 's|.*/||'` : sh``}; }`,
    sh`differs() { true; }`,
    sh`extract() { unzip -q -o ${args.keep_newer === true ? ['-u'] : []} ${extra} ${selection}; }`,
    // BusyBox's unzip gives each file the current time. If no content has changed, the files get their earlier times back.
    sh`unpack() {
  if unzip -v 2>&1 | grep -q Info-ZIP; then extract; return; fi
  sums=$(checksums); mtimes=$(members | ${existing(sh`[ -f "$name" ] && [ ! -L "$name" ]`)} | xargs -0 -r stat -c '%Y %n')
  extract
  [ -n "$mtimes" ] && [ "$sums" = "$(checksums)" ] || return 0
  printf '%s\\n' "$mtimes" | while IFS= read -r line; do touch -c -d "@\${line%% *}" "\${line#* }"; done
}`,
  );
}

function tarFunctions(args: UnpackArgs, archive: string): ShellScript {
  const { extra_opts: extra = [], include = [], exclude = [] } = args;
  const excluded = exclude.map((name) => `--exclude=${name.replace(/\/+$/, '')}`);
  const selection = sh`$z -f ${archive} ${excluded} ${extra} ${include}`;
  const newer = args.keep_newer === true ? ['--keep-newer-files'] : [];
  // tar restores owners only as root. Attributes that the task overrides are not compared with the archive.
  const differences = [
    'Mod time differs|Symlink differs|Contents differ|Size differs|No such file',
    ...(args.mode === undefined ? ['Mode differs'] : []),
  ].join('|');
  const owners = [...(args.owner === undefined ? ['Uid'] : []), ...(args.group === undefined ? ['Gid'] : [])];
  const stripped = Number(/--strip(?:-components)?[= ](\d+)/.exec(extra.join(' '))?.[1] ?? 0);
  return lines(
    sh`if tar --version 2>/dev/null | grep -q GNU; then`,
    // --strip-components leaves an empty name, which stands for dest.
    sh`  list() { names=$(tar -t --quoting-style=literal --show-transformed-names ${selection} && echo .) && printf '%s\\n' "\${names%.}" | sed '$d; s/^$/./'; }`,
    sh`  differences=${differences}; [ "$(id -u)" != 0 ] || differences=$differences${owners.map((id) => `|${id} differs`).join('')}`,
    sh`  differs() { LC_ALL=C tar --diff ${selection} 2>&1 | grep -E ": ($differences)" >/dev/null; }`,
    sh`else`,
    sh`  list() { tar -t ${selection} ${stripped === 0 ? sh`` : sh`| cut -s -d / -f ${stripped + 1}-`}; }`,
    sh`  differs() { true; }`,
    sh`fi`,
    sh`unpack() { tar -x ${newer} ${selection}; }`,
  );
}

/** As in Ansible, attributes apply to the archive's members and their top-level directories, not to other files in dest. */
function attributeScripts(args: UnpackArgs): readonly ShellScript[] {
  const targets = sh`{ members; members | cut -s -d / -f 1; } | sed 's|/$||' | sort -u`;
  // The fifth digit makes GNU chmod clear the setgid bit of a directory.
  const mode = args.mode?.replace(/^\d/, '0$&');
  return [
    ...chown(args, [], ['-h']).map(
      (command) =>
        sh`${targets} | ${existing(sh`[ -e "$name" ] || [ -L "$name" ]`)} | xargs -0 -r ${command}`,
    ),
    ...(mode === undefined
      ? []
      : [
          sh`${targets} | ${existing(sh`[ -e "$name" ] && [ ! -L "$name" ]`)} | xargs -0 -r chmod -- ${mode}`,
        ]),
  ];
}

/** Filters lines by a test of `$name`, and NUL-separates them for `xargs -0`. */
function existing(test: ShellScript): ShellScript {
  return sh`while IFS= read -r name; do if ${test}; then printf './%s\\n' "$name"; fi; done | tr '\\n' '\\0'`;
}
