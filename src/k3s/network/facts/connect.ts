import { sh } from '../../../core/shell.ts';

/** Before a command: runs it in the network namespace whose path the variable `netns` has, if any. */
export const inNamespace = sh`\${netns:+nsenter "-n$netns"}`;

/**
 * Defines `connect ADDRESS PORT SECONDS`, which opens a TCP connection with bash or nc, and sets `end`: `open`, `refused`, `forbidden`,
 * `silent`, `unresolved`, or `unknown` without these programs. `ended STATUS OUTPUT WORD_FOR_SUCCESS` does so for any other command.
 * It connects `inNamespace`.
 */
export const connectFunction = sh`LC_ALL=C; export LC_ALL; netns=
if command -v bash >/dev/null 2>&1 && command -v timeout >/dev/null 2>&1; then bash=yes; else bash=; fi
ended() {
  case $1:$2 in
    0:*) end=$3 ;;
    *refused*|*Port\\ Unreachable*) end=refused ;;
    *name\\ resolution*|*not\\ known*|*not\\ resolve*|*[Nn]o\\ address*|*bad\\ address*) end=unresolved ;;
    *[Nn]o\\ route*|*nreachable*|*ermission*|*ermitted*|*rohibited*) end=forbidden ;;
    *) end=silent ;;
  esac
}
connect() {
  if [ -n "$bash" ]; then
    said=$(timeout "$3" ${inNamespace} bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2" 2>&1)
  elif command -v nc >/dev/null 2>&1; then
    # The small nc of BusyBox lacks -z, and ends without input. The others name a refusal only with -v, and then look up an address.
    case $1 in *:*) options='-z -v -n' ;; *[!0-9.]*) options='-z -v' ;; *) options='-z -v -n' ;; esac
    nc -h 2>&1 | grep -q -e '-z' || options=
    said=$(timeout "$3" ${inNamespace} nc $options "$1" "$2" 2>&1 </dev/null)
  else end=unknown; return; fi
  ended $? "$said" open
}`;
