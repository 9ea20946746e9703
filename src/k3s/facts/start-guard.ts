import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../core/package-root.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { configFolder } from '../rules/paths.ts';

/** The files with which the service of a server runs probes/start-guard.sh before each start of k3s. */

export const guardPath = `${configFolder}/fleet-guard.sh`;

/** OpenRC reads it before the init script, which belongs to the install script of k3s. Other lines in it belong to the user. */
const openRcConfig = '/etc/conf.d/k3s';
const openRcMark = '# Written by fleet';

/** Only exit code 78 stops the start, so a missing script does not. */
const openRcLine = `start() { reason=$(sh ${guardPath} "$command_args" 2>&1); [ $? = 78 ] || { default_start; return; }; echo "$reason" >> /var/log/k3s.log; eerror "$reason"; return 1; } ${openRcMark}`;

/** `Restart=always` repeats a start whose `ExecStartPre` has failed. systemd would never repeat one after `RequiresMountsFor`. */
const dropIn = `# Written by fleet. See ${guardPath}.
[Service]
ExecStartPre=/bin/sh -c '/bin/sh ${guardPath}; [ $$? != 78 ]'`;

function dropInPath(systemdFolder: string): string {
  return `${systemdFolder}/k3s.service.d/90-fleet-guard.conf`;
}

let script: string | undefined;

function guardScript(): string {
  script ??= readFileSync(join(packageRoot(), 'probes', 'start-guard.sh'), 'utf8');
  return script;
}

/** A shell test: whether the host has the guard of this version of fleet. */
export function hasGuard(systemdFolder: string): ShellScript {
  const sum = createHash('sha256').update(guardScript()).digest('hex');
  return sh`[ "$(sha256sum ${guardPath} 2> /dev/null)" = ${`${sum}  ${guardPath}`} ] &&
  if [ -d /run/systemd/system ]; then [ -s ${dropInPath(systemdFolder)} ]; else grep -qs ${openRcMark} ${openRcConfig}; fi`;
}

/** Defines `replace_file PATH MODE`, which writes its standard input atomically. */
export const replaceFileFunction: ShellScript = sh`replace_file() {
  (umask 022; mkdir -p "\${1%/*}") && new=\${1%/*}/.fleet-$$~ && (umask 077; cat > "$new") && chmod "$2" "$new" &&
    { sync "$new" 2> /dev/null || sync; } && mv -f "$new" "$1" && { sync "\${1%/*}" 2> /dev/null || sync; } || { rm -f "$new"; return 1; }
}`;

/**
 * Needs `replaceFileFunction`. The running k3s does not depend on the drop-in, so the file and its directory keep old timestamps: newer
 * ones would make the next run restart k3s.
 */
export function installGuard(systemdFolder: string): ShellScript {
  return sh`printf %s ${guardScript()} | replace_file ${guardPath} 0644 || exit 1
if [ -d /run/systemd/system ]; then
  hook=${dropInPath(systemdFolder)}
  if [ -d "\${hook%/*}" ]; then changed=$(date -u -r "\${hook%/*}" +%Y%m%d%H%M.%S); else changed=200001010000; fi
  printf '%s\\n' ${dropIn} | replace_file "$hook" 0644 || exit 1
  touch -t 200001010000 "$hook"; TZ=UTC0 touch -t "$changed" "\${hook%/*}"
  restorecon "$hook" 2> /dev/null
  systemctl daemon-reload || exit 1
elif ! grep -qs ${openRcMark} ${openRcConfig}; then
  [ ! -s ${openRcConfig} ] || [ -z "$(tail -c 1 ${openRcConfig})" ] || echo >> ${openRcConfig}
  (umask 022; printf '%s\\n' ${openRcLine} >> ${openRcConfig}) || exit 1
fi`;
}

/** The script itself is deleted with the other files in /etc/rancher/k3s. */
export function removeGuard(systemdFolder: string): ShellScript {
  return sh`hook=${dropInPath(systemdFolder)}
if [ -e "$hook" ]; then rm -f "$hook"; rmdir "\${hook%/*}" 2> /dev/null; fi
if grep -qs ${openRcMark} ${openRcConfig}; then
  if others=$(grep -v ${openRcMark} ${openRcConfig}); then printf '%s\\n' "$others" > ${openRcConfig}; else rm -f ${openRcConfig}; fi
fi`;
}
