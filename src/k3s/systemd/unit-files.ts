import { Secret } from '../../core/secrets/secret.ts';
import { raw, type ShellScript, sh } from '../../core/shell.ts';
import { standardEnvFiles, type UnitFile, unitDirectories } from './merged-unit.ts';
import { specifiersOf } from './unit-syntax.ts';

const marker = '--- fleet: unit file ';

/**
 * Prints the files from which systemd merges a service, and the environment files that they name. `systemctl show` would be
 * outdated until a `daemon-reload`, and does not report which file sets a value. A standard installation starts no program here.
 * Needs `$unit` and `$env`, the paths of the install script's files, and the unit's `$text`. These two files are left out.
 * The script may print too many environment files: `mergedUnit` decides which of them count.
 */
export function printUnitFiles(name: string): ShellScript {
  const dropIns = [
    `${name}.service.d`,
    ...(name.includes('-') ? [`${name.replace(/-.*/, '-')}.service.d`] : []),
  ];
  const paths = [
    ':join',
    '/EnvironmentFile.*\\\\$/{',
    '$!N; s/\\\\\\n/ /; t join',
    's/\\\\$//',
    '}',
    ...Object.entries({ '%%': '\\n', ...specifiersOf(name) }).map(([from, to]) => `s|${from}|${to}|g`),
    's/\\n/%/g; s/[[:space:]]*$//; s/^[[:space:]]*EnvironmentFile[[:space:]]*=[[:space:]]*-*//p',
  ].join('\n');
  const standard = standardEnvFiles('').map((path) => `\nEnvironmentFile=-${path}`);
  return sh`show() { printf '\\n%s%s %s\\n' ${marker} "$1" "$2"; cat "$2"; }
show_variables() {
  sed 's/\\r$//' "$1" | tr '\\r' '\\n' | sed '/^[[:space:]]*[#;]/d' | sed -n ${paths} | while IFS= read -r pattern || [ -n "$pattern" ]; do
    IFS=; for file in $pattern; do [ ! -f "$file" ] || [ "$file" = "$env" ] || show environment "$file"; done
  done
}
show_with_variables() { [ ! -e "$2" ] || { show "$1" "$2"; show_variables "$2"; }; }
case $text in
  *EnvironmentFile*EnvironmentFile*EnvironmentFile*EnvironmentFile*) show_variables "$unit" ;;
  *${standard.join('')}"$env"${'\n'}*) ;;
  *EnvironmentFile*) show_variables "$unit" ;;
esac
set -- ${unitDirectories}
for directory; do
  found=$directory/${name}.service
  if [ -e "$found" ]; then [ "$found" -ef "$unit" ] || show_with_variables unit "$found"; break; fi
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
