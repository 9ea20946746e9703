import { Secret } from '../../core/secret.ts';
import { raw, type ShellScript, sh } from '../../core/shell.ts';
import { pathSpecifiers, type UnitFile, unitDirectories } from '../rules/merged-unit.ts';

const marker = '--- fleet: unit file ';

/**
 * Prints the files from which systemd merges a service, and the environment files that they name. `systemctl show` would be
 * outdated until a `daemon-reload`, and does not report which file sets a value. A standard installation starts no program here.
 * Needs `$unit` and `$env`, the paths of the install script's files, and the unit's `$text`. These files are left out, unless the
 * unit has been given another environment or a second command.
 */
export function printUnitFiles(name: string): ShellScript {
  const dropIns = [
    `${name}.service.d`,
    ...(name.includes('-') ? [`${name.replace(/-.*/, '-')}.service.d`] : []),
  ];
  const expansions = Object.entries(pathSpecifiers(name)).map(([from, to]) => `s|${from}|${to}|g; `);
  const environmentFiles = `${expansions.join('')}s/[[:space:]]*$//; s/^[[:space:]]*EnvironmentFile[[:space:]]*=[[:space:]]*-*//p`;
  return sh`show() { printf '\\n%s%s %s\\n' ${marker} "$1" "$2"; cat "$2"; }
show_with_variables() {
  [ -e "$2" ] || return 0
  show "$1" "$2"
  sed -n ${environmentFiles} "$2" | while IFS= read -r pattern; do
    IFS=; for file in $pattern; do [ ! -f "$file" ] || [ "$file" = "$env" ] || show environment "$file"; done
  done
}
set -- ${unitDirectories}
for directory; do
  found=$directory/${name}.service
  if [ "$found" -ef "$unit" ]; then
    found=$unit
    case $text in *"$env"*EnvironmentFile*|*Environment=*|*ExecStart=*ExecStart=*) ;; *"$env"*) break ;; esac
  fi
  if [ -e "$found" ]; then show_with_variables unit "$found"; break; fi
done
for directory; do for found in ${raw(dropIns.map((one) => `"$directory"/${one}/*.conf`).join(' '))}; do show_with_variables drop-in "$found"; done; done
for directory; do for found in "$directory"/service.d/*.conf; do show_with_variables drop-in "$found"; done; done
for found in /etc/default/${name} /etc/sysconfig/${name}; do [ ! -f "$found" ] || show environment "$found"; done`;
}

/** Parses the output of `printUnitFiles`. */
export function unitFilesIn(output: string): readonly UnitFile[] {
  return output
    .split(`\n${marker}`)
    .slice(1)
    .map((part): UnitFile => {
      const [, kind, path = '', text = ''] = /^(\S+) (.*)\n?([\s\S]*)$/.exec(part) ?? [];
      return { kind: kind as UnitFile['kind'], path, text: new Secret(text) };
    });
}
