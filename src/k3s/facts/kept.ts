import { assignmentsOf } from '../../ansible/facts/answer-lines.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import {
  binaryPath,
  configFolder,
  configPath,
  formerAgentUnit,
  keptFolder,
  nodeNamePath,
  type Role,
  registriesPath,
  unitName,
} from '../rules/paths.ts';
import { versionFilter } from '../rules/version-line.ts';
import { sameContentFunction } from './same-content.ts';
import { addStartupFiles } from './written-files.ts';

/** The last working version and configuration, saved on the node for a rollback. */
export interface Kept {
  /** `v1.33.4+k3s1`, or empty if k3s printed none. */
  readonly version: string;
  /** The service's invocation id at that time. If it is unchanged, a rollback needs no restart. */
  readonly invocation: string;
  /** Paths that have changed, disappeared or been added since. */
  readonly differs: readonly string[];
  /** The binary differs, but has the saved version. */
  readonly isSameVersion?: true;
}

/** All files in this directory are saved. k3s reads only `*.yaml` and `*.yml`. */
export const configPartsFolder = `${configFolder}/config.yaml.d`;

/** For `touch -t`: the timestamp of that directory if k3s has started without it. No start is older, so no restart follows. */
export const beforeAnyStart = '197001020000';

/** The files that are saved besides the binary. */
export function keptPaths(role: Role, systemdFolder: string): readonly string[] {
  const unit = unitName(role);
  return [
    configPath,
    registriesPath,
    `${systemdFolder}/${unit}.service`,
    `${systemdFolder}/${unit}.service.env`,
    `/etc/init.d/${unit}`,
    `${configFolder}/${unit}.env`,
    ...(role === 'agent' ? [formerAgentUnit] : []),
  ];
}

/** The rollback state saved for this role; `undefined` if there is none. */
export function kept(role: Role, systemdFolder: string): Fact<Kept | undefined> {
  return {
    key: `k3s:kept:${role}`,
    sh: sh`kept=${keptFolder}
first_line() { line=; [ ! -r "$1" ] || read -r line < "$1" || [ -n "$line" ]; }
first_line "$kept/current"; from="$kept/$line"
first_line "$from/role"; [ "$line" = ${role} ] || exit 0
first_line "$from/version"; printf 'Version=%s\\n' "$line"
first_line "$from/invocation"; printf 'Invocation=%s\\n' "$line"
binary=${binaryPath}
if [ ! "$binary" -ef "$from/k3s" ] && [ "$(stat -L -c '%s %Y' "$binary" 2> /dev/null)" != "$(stat -c '%s %Y' "$from/k3s" 2> /dev/null)" ]; then
  echo "Differs=$binary"; echo "Installed=$("$binary" --version 2> /dev/null | ${versionFilter})"
fi
set -- ${keptPaths(role, systemdFolder)}
${addStartupFiles}
is_read() { case $1 in *${nodeNamePath}) false ;; *.[yY][aA][mM][lL]|*.[yY][mM][lL]) [ -f "$1" ] ;; *) false ;; esac; }
for path in ${configPartsFolder}/*; do ! is_read "$path" || set -- "$@" "$path"; done
for path in "$from/files"${configPartsFolder}/*; do
  ! is_read "$path" || [ -e "\${path#"$from/files"}" ] || set -- "$@" "\${path#"$from/files"}"
done
${sameContentFunction}
for path; do
  if [ -e "$path" ] && [ -e "$from/files$path" ]; then same_content "$path" "$from/files$path" || echo "Differs=$path"
  elif [ -e "$path" ] || [ -e "$from/files$path" ]; then echo "Differs=$path"; fi
done
true`,
    parse: ({ stdout }) => {
      const pairs = assignmentsOf(stdout);
      if (pairs.length === 0) return undefined;
      const values = new Map(pairs);
      const version = values.get('Version') ?? '';
      return {
        version,
        ...(values.get('Installed') === version && { isSameVersion: true }),
        invocation: values.get('Invocation') ?? '',
        differs: pairs.flatMap(([name, path]) => (name === 'Differs' ? [path] : [])),
      };
    },
    // Any change on the node can change `differs`.
    volatile: true,
  };
}
