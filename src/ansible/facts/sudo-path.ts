import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

/** fleet's sudoers drop-in. Its name sorts late, because the last setting wins. */
export const sudoPathFile = '/etc/sudoers.d/zz-fleet-k3s';

/** sudo's `secure_path`, ignoring fleet's drop-in. */
export interface SudoPath {
  /** `undefined` if there is no sudo or no such setting. sudo then uses the PATH of the user. */
  readonly folders: readonly string[] | undefined;
  /** Whether sudo reads /etc/sudoers.d, the directory of fleet's file. */
  readonly includesSudoersDirectory: boolean;
  /** The setting comes after fleet's file, which therefore has no effect. */
  readonly isSetLater: boolean;
  /** Per-user, per-host or per-command settings that override the global one, and that fleet's drop-in would override. */
  readonly exceptions: readonly string[];
}

const dropInMarker = '# fleet';

/**
 * Prints the settings in the order in which sudo reads them. In a directory, sudo skips names that contain a dot or end with a
 * tilde. Source: /etc/sudoers and its includes. sudo-rs prefers /etc/sudoers-rs; openSUSE has its default in /usr/etc.
 * @see https://www.sudo.ws/docs/man/sudoers.man/#Including_other_files_from_within_sudoers
 */
export const sudoPath: Fact<SudoPath> = {
  key: 'content:/etc/sudoers#secure_path',
  sh: sh`settings() {
  [ -f "$1" ] && [ -r "$1" ] && [ "\${#2}" -lt 8 ] || return 0
  while read -r line || [ -n "$line" ]; do
    while case $line in '#'*) false ;; *\\\\) read -r more ;; *) false ;; esac; do line=\${line%?}$more; done
    case $line in
      Defaults*secure_path*) printf '%s\\n' "$line" ;;
      [@#]include[[:space:]]*|[@#]includedir[[:space:]]*)
        path=\${line#*[[:space:]]}; path=\${path#"\${path%%[![:space:]\\"]*}"}; path=\${path%\\"}
        case $path in *%h*) name=$(uname -n); path=\${path%%%h*}\${name%%.*}\${path#*%h} ;; esac
        case $path in /*) ;; *) path=\${1%/*}/$path ;; esac
        case $line in ?includedir*) directory "\${path%/}" "$2." ;; *) settings "$path" "$2." ;; esac ;;
    esac
  done < "$1"
}
directory() {
  [ "$1" != /etc/sudoers.d ] || echo "@includedir $1"
  for file in "$1"/*; do
    case \${file##*/} in *~|*.*) continue ;; esac
    if [ "$1" = /etc/sudoers.d ] && [ "$file" \\> ${sudoPathFile} ]; then echo ${dropInMarker}; fi
    [ "$file" = ${sudoPathFile} ] || settings "$file" "$2"
  done
  [ "$1" != /etc/sudoers.d ] || echo ${dropInMarker}
}
if [ -f /etc/sudoers-rs ] && sudo --version 2>&1 | grep -q sudo-rs; then main=/etc/sudoers-rs
elif [ -e /etc/sudoers ]; then main=/etc/sudoers
else main=/usr/etc/sudoers; fi
settings "$main" ''; true`,
  parse: ({ stdout }) => parseSudoPath(stdout),
};

/** `Defaults env_reset, secure_path = /sbin:/bin`, `Defaults:ops secure_path="/opt/bin"`, `Defaults !secure_path`. */
const setting =
  /^\s*Defaults([:@>!]\s*[^\s,]+(?:\s*,\s*[^\s,]+)*)?\s(?:[^#]*,)?\s*(!\s*secure_path|secure_path\s*=\s*(?:"([^"]*)"|((?:\\.|[^\s,#])*)))/;

export function parseSudoPath(stdout: string): SudoPath {
  const lines = stdout.split('\n');
  const settings = lines.flatMap((line, index) => {
    const [, scope, text, quoted, bare] = setting.exec(line) ?? [];
    return text === undefined
      ? []
      : [{ index, scope, text, value: quoted ?? bare?.replaceAll(/\\(.)/g, '$1') }];
  });
  const general = settings.findLast(({ scope }) => scope === undefined);
  const dropInIndex = lines.includes(dropInMarker) ? lines.indexOf(dropInMarker) : lines.length;
  return {
    folders: general?.value?.split(':').filter((folder) => folder !== ''),
    includesSudoersDirectory: /^[@#]includedir/m.test(stdout),
    isSetLater: general !== undefined && general.index > dropInIndex,
    exceptions: settings
      .filter(({ index }) => index > (general?.index ?? dropInIndex) && index < dropInIndex)
      .map(({ scope, text }) => `Defaults${scope} ${text}`),
  };
}
