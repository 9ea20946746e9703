import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Upload } from '../action.ts';
import { chownNewFile } from '../hosts/fat.ts';
import type { LocalFile } from './local-file.ts';

/** Exit statuses of a script that failed to receive a file. */
export const exits = { damaged: 65, incomplete: 66, full: 67, invalid: 68 } as const;

/** An incomplete file is kept from this size on. */
const resumedFromBytes = 1024 * 1024;

/**
 * From this size on the checksum is computed while the file arrives: on a slow processor it takes as long as the transfer. The host then
 * also reports how much has arrived.
 */
export const summedAlongFromBytes = 8 * 1024 * 1024;

/** While a file arrives, it is flushed to the disk whenever this many bytes are unflushed. */
const flushedEveryBytes = 64 * 1024 * 1024;

/** The name of an incomplete file on a host. It depends on the content, so that a later attempt finds it. */
export function stagedBeside(path: string, sha256: string): string {
  return `${stagedPrefix(path)}${sha256.slice(0, 16)}.part`;
}

/** The incomplete file of a download that runs beside the upload of the same content. */
export function downloadedBeside(path: string, sha256: string): string {
  return stagedBeside(path, sha256).replace(/\.part$/, '-download.part');
}

function stagedPrefix(path: string): string {
  const slash = path.lastIndexOf('/');
  return `${path.slice(0, slash + 1)}.fleet-${path.slice(slash + 1)}-`;
}

/**
 * Receives a file beside its destination, checks it and renames it. The first line of output is `have N`, the number of bytes that are
 * there already. For a large file, `at N` follows ten times a second.
 * @param fill adds the missing bytes to `$part`, which has `$have` of `$want` bytes. It may use stdin and stdout. If it fails, the script
 * ends with its exit status
 * @param mayLand exits if the file must not replace its destination any more. `$part` is kept then
 * @param isDownload it runs beside the upload of the same file, and leaves the disk space for that
 */
export function receiveScript(
  upload: Upload,
  file: LocalFile,
  fill: ShellScript,
  mayLand: ShellScript,
  isDownload = false,
): ShellScript {
  const part = (isDownload ? downloadedBeside : stagedBeside)(upload.path, file.sha256);
  return lines(
    sh`fill() {
${fill}
}`,
    readyPart(upload, file, part, isDownload ? file.size : 0),
    file.size < summedAlongFromBytes ? filledThenSummed : filledAndSummed,
    mayLand,
    landPart(upload, file, part),
  );
}

/**
 * Finds how much of `$part` is there already, removes the parts of other files, and ends before anything is sent if the disk is
 * too full. `df` leaves out the blocks that are reserved for root.
 */
function readyPart(upload: Upload, file: LocalFile, part: string, spareBytes: number): ShellScript {
  const folder = upload.path.slice(0, upload.path.lastIndexOf('/') + 1);
  return sh`umask 077; part=${part}; want=${file.size}
for other in ${stagedPrefix(upload.path)}*.part; do
  case $other in ${stagedBeside(upload.path, file.sha256)} | ${downloadedBeside(upload.path, file.sha256)}) ;; *) rm -f -- "$other" ;; esac
done
have=$(stat -c %s -- "$part" 2>/dev/null) || have=0
[ "$have" -le "$want" ] || { rm -f -- "$part"; have=0; }
needed=$(((want - have + ${spareBytes}) / 1024))
free=$(df -Pk ${folder} 2>/dev/null | { read -r _; read -r _ _ _ free _; echo "$free"; })
if [ -n "$free" ] && [ "$free" -lt "$needed" ] && [ "$(id -u)" = 0 ] && unused=$(stat -f -c '%f %S' ${folder}); then
  free=$((\${unused% *} * \${unused#* } / 1024))
fi
if [ -n "$free" ] && [ "$free" -lt "$needed" ]; then
  echo "$needed KiB are needed, $free KiB are free"; exit ${exits.full}
fi
echo "have $have"
summed() { if command -v openssl > /dev/null 2>&1; then openssl dgst -sha256 -r; else sha256sum; fi; }`;
}

const filledThenSummed = sh`if [ "$have" -lt "$want" ]; then fill || exit $?; fi
sum=$(summed < "$part")`;

/**
 * Checksums the file while it is written. `beat` sends a line every 0.1 s, and for each one the reader hashes the new bytes. The last
 * line is the exit status of `fill`. `beat` also reports the size, and flushes the file in steps, so that neither the final flush nor a
 * database on the same disk waits long. A file that was deleted counts as complete, so that the sender does not wait for its bytes.
 */
const filledAndSummed = sh`: >> "$part"
beat() {
  flushed=$have
  while sleep 0.1 || sleep 1; do
    echo
    now=$(stat -c %s -- "$part") || now=$want
    echo "at $now" >&5
    [ "$((now - flushed))" -lt ${flushedEveryBytes} ] || { sync -d "$part"; flushed=$now; }
  done
}
exec 3<&0 5>&1
sum=$(
  {
    over=0
    if [ "$have" -lt "$want" ]; then
      beat 2> /dev/null 3<&- & beat=$!
      (fill) <&3 >&5 || over=$?
      kill "$beat"
    fi
    echo "$over"
    [ "$over" != 0 ] || sync -d "$part" 2> /dev/null
  } | {
    {
      while read -r over; do
        cat <&4
        [ -z "$over" ] || break
      done
      [ "$over" = 0 ] || echo "over \${over:-1}" >&6
    } 4< "$part" | summed
  } 6>&1
)
exec 3<&- 5>&-
case "$sum" in over*) sum=\${sum#over }; exit "\${sum%%[!0-9]*}" ;; esac`;

/** Checks `$part`, whose checksum is `$sum`, and renames it. */
function landPart(upload: Upload, file: LocalFile, part: string): ShellScript {
  return lines(
    sh`[ "$(stat -c %s -- "$part")" = "$want" ] || { [ "$want" -ge ${resumedFromBytes} ] || rm -f -- "$part"; exit ${exits.incomplete}; }
[ "\${sum%% *}" = ${file.sha256} ] || { rm -f -- "$part"; echo "sha256 is \${sum%% *}"; exit ${exits.damaged}; }
trap 'rm -f -- "$part"' EXIT; trap 'exit 1' HUP INT PIPE TERM
set -e
${chownNewFile(sh`"$part"`, upload.owner, upload.group)}
chmod ${upload.mode} "$part"`,
    ...(upload.validate === undefined
      ? []
      : [
          sh`( ${upload.validate(part)}
) || exit ${exits.invalid}`,
        ]),
    sh`sync "$part" 2>/dev/null || sync
mv -f -- "$part" ${upload.path}
trap - EXIT`,
  );
}

/** Reads the output of `receiveScript` as it comes. */
export class ReceiverOutput {
  #text = '';
  #rest = '';

  constructor(private readonly onSize: (report: 'have' | 'at', bytes: number) => void) {}

  /** What the host has printed besides the sizes. */
  get text(): string {
    return this.#text + this.#rest;
  }

  readonly read = (chunk: Buffer): void => {
    const complete = `${this.#rest}${chunk.toString('utf8')}`.split('\n');
    this.#rest = complete.pop() ?? '';
    for (const line of complete) {
      const [, report, bytes] = /^(have|at) (\d+)$/.exec(line) ?? [];
      if (report === 'have' || report === 'at') this.onSize(report, Number(bytes));
      else this.#text += `${line}\n`;
    }
  };
}
