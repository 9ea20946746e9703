import { type ShellScript, sh } from '../../core/shell.ts';

/**
 * Defines `write_tar FILE…`, which prints a tar of files in the working directory that have short names without blanks. Minimal
 * installations of RHEL have no tar. A size of 8 GiB or more fills its field without a terminator, which GNU tar and BusyBox read.
 * @see https://pubs.opengroup.org/onlinepubs/9799919799/utilities/pax.html (ustar Interchange Format)
 */
export const writeTarFunction: ShellScript = sh`tar_header() {
  printf '%-100s0000600 0000000 0000000 %-12s%-12s%-8s0%-100sustar 00%-247s' "$1" "$2" "$3" "$4" '' '' | tr ' ' '\\000'
}
write_tar() {
  modified=$(printf %011o "$(date +%s)")
  for member; do
    size=$(stat -c %s "$member") || return
    octal=$(printf %011o "$size")
    [ \${#octal} -le 12 ] || { echo "$member is too large for a snapshot" >&2; return 1; }
    bytes=$(tar_header "$member" "$octal" "$modified" '' | od -An -v -tu1) || return
    # The checksum counts its own field as eight blanks.
    sum=256; for byte in $bytes; do sum=$((sum + byte)); done
    tar_header "$member" "$octal" "$modified" "$(printf %06o "$sum")" && cat "$member" &&
      head -c $(((512 - size % 512) % 512)) /dev/zero || return
  done
  head -c 1024 /dev/zero
}`;

/**
 * Defines `read_tar`, which extracts the files of a SQLite snapshot from stdin to the working directory, and skips all other members.
 * It also reads what tar programs write: extended headers, names that begin with `./`, and binary sizes. It returns 2 for input that is
 * no tar or ends early, and 1 if it cannot write.
 */
export const readTarFunction: ShellScript = sh`read_tar() {
  while :; do
    dd bs=512 count=1 iflag=fullblock status=none > header || return 1
    [ "$(stat -c %s header)" = 512 ] || return 2
    member=$(head -c 100 header | tr -d '\\000')
    [ -n "$member" ] || break
    size=0 base=8
    for byte in $(od -An -v -tu1 -j 124 -N 12 header); do
      case $base:$size:$byte in
        8:0:128) base=256 ;;
        256:*) size=$((size * 256 + byte)) ;;
        *:4[89]|*:5[0-5]) size=$((size * 8 + byte - 48)) ;;
        *:0|*:32) ;;
        *) return 2 ;;
      esac
    done
    [ "$size" -ge 0 ] || return 2
    case \${member#./} in state.db|state.db-wal|state.db-shm|SHA256SUMS) ;; *) member=skipped ;; esac
    blocks=$(((size + 511) / 512))
    { dd bs=65536 count=$((blocks / 128)) iflag=fullblock status=none &&
      dd bs=512 count=$((blocks % 128)) iflag=fullblock status=none; } > "$member" || return 1
    [ "$(stat -c %s "$member")" = $((blocks * 512)) ] || return 2
    truncate -s "$size" "$member" || return 1
  done
  rm -f header skipped
}`;
