import { lines, raw, type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Answer } from '../../ssh/connection.ts';
import { assignmentsOf } from './answer-lines.ts';
import { inEnglish } from './english.ts';

export type ServiceState = ReturnType<typeof parseService>;

const PROPERTIES: readonly string[] = [
  ...['LoadState', 'ActiveState', 'SubState', 'UnitFileState', 'NeedDaemonReload'],
  ...['ActiveEnterTimestamp', 'ExecMainStartTimestamp', 'FragmentPath', 'DropInPaths'],
];

/** For the `status` of a registered result. Unlike a unit's counters, these are stable while its state is unchanged. */
const STATUS_PROPERTIES: readonly string[] = [
  ...[
    'Id',
    'Description',
    'Type',
    'Restart',
    'User',
    'Group',
    'WorkingDirectory',
    'ExecStart',
    'UnitFilePreset',
  ],
  ...['MainPID', 'ExecMainPID', 'ExecMainStatus', 'ExecMainCode', 'Result', 'NRestarts', 'StatusText'],
  ...['CanStart', 'CanStop', 'CanReload', 'ConditionResult', 'InactiveEnterTimestamp', 'ActiveExitTimestamp'],
];

/**
 * `has_unit NAME` checks from files alone whether a unit can exist. Most queried units do not exist, and `systemctl` is slower
 * than all other queries together. Units that have run have a file in /run/systemd/units.
 * @see https://www.freedesktop.org/software/systemd/man/latest/systemd.unit.html#Unit%20File%20Load%20Path
 */
export const hasUnit: ShellScript = raw(`has_unit() {
  case $1 in
    *@*|*.mount|*.swap|*.device|*.scope|*.slice) return 0 ;;
    *.service|*.socket|*.timer|*.path|*.target|*.automount) unit=$1 ;;
    *) unit=$1.service ;;
  esac
  for folder in /etc /run /usr/local/lib /usr/lib /lib; do
    for at in "$folder/systemd/system/$unit" "$folder/systemd/system.control/$unit"; do
      if [ -e "$at" ] || [ -L "$at" ]; then return 0; fi
    done
  done
  for at in /run/systemd/generator*/"$unit" /run/systemd/transient/"$unit" "/run/systemd/units/invocation:$unit" "/etc/init.d/\${unit%.service}"; do
    if [ -e "$at" ] || [ -L "$at" ]; then return 0; fi
  done
  return 1
}`);

/** State of one service or unit (`chrony`, `fstrim.timer`). Source: `systemctl show`, or `rc-service` and `rc-update`. */
export function service(name: string): Fact<ServiceState> {
  return serviceFact(name, sh`systemctl show --no-pager -p ${PROPERTIES.join(',')} -- "$n"`);
}

/** Whose units: those of the system, of the current user, or the defaults for all users. */
export type UnitScope = 'system' | 'user' | 'global';

/** The command for a scope. sudo does not set XDG_RUNTIME_DIR, where systemctl finds the user's systemd. */
export function systemctlIn(scope: UnitScope = 'system'): ShellScript {
  if (scope === 'system') return sh`systemctl`;
  return sh`XDG_RUNTIME_DIR=\${XDG_RUNTIME_DIR:-/run/user/$(id -u)} systemctl ${`--${scope}`}`;
}

/**
 * Like `service`, with more properties and the enablement state on disk; `systemctl show` reports it as of the last reload.
 * Source: also `systemctl is-enabled`.
 */
export function serviceInDetail(name: string, scope: UnitScope = 'system'): Fact<ServiceState> {
  const systemctl = systemctlIn(scope);
  const show = sh`${systemctl} show --no-pager -p ${[...PROPERTIES, ...STATUS_PROPERTIES].join(',')} -- "$n"`;
  const enablement = sh`e=$(${systemctl} is-enabled -- "$n" 2>/dev/null)
    printf 'Enablement=%s\\n' "$e"
    case $e in alias | indirect) ${systemctl} is-enabled --full -- "$n" 2>/dev/null | sed -n 's/^  */Link=/p' ;; esac`;
  if (scope === 'system')
    return { ...serviceFact(name, lines(show, enablement)), key: `service:${name} in detail` };
  // No process manages the global scope: it consists of files.
  const state =
    scope === 'user'
      ? sh`if shown=$(${show} 2>&1); then printf '%s\\n' "$shown"; else printf 'LoadState=\\nError=%s\\n' "$shown"; fi`
      : sh`case $(${systemctl} is-enabled -- "$n" 2>/dev/null) in ''|not-found) echo LoadState=not-found ;; *) echo LoadState=loaded ;; esac`;
  return {
    key: `service:${name} in scope ${scope}`,
    sh: sh`${inEnglish}
n=${name}
if [ -d /run/systemd/system ]; then
  echo systemd
  ${state}
  ${enablement}
else echo none; fi`,
    parse: parseService,
  };
}

function serviceFact(name: string, show: ShellScript): Fact<ServiceState> {
  return {
    key: `service:${name}`,
    sh: sh`${inEnglish}
n=${name}
if [ -d /run/systemd/system ]; then
  echo systemd
  ${hasUnit}
  if has_unit "$n"; then ${show}
  else printf '%s\\n' LoadState=not-found ActiveState=inactive SubState=dead FragmentPath= UnitFileState=; fi
elif command -v rc-service >/dev/null 2>&1; then
  echo openrc
  if [ -e "/etc/init.d/$n" ]; then
    echo LoadState=loaded
    s=$(rc-service "$n" status 2>&1); c=$?
    printf 'Status=%s %s\\n' "$c" "$(printf '%s' "$s" | tail -n 1)"
    if rc-update show 2>/dev/null | grep -q "^ *$n |.*[a-z]"; then echo UnitFileState=enabled; else echo UnitFileState=disabled; fi
  fi
else echo none; fi`,
    parse: parseService,
  };
}

/** Parses the output of `service`: the name of the init system, then `Key=value` lines. */
export function parseService(answer: Answer) {
  const [manager = '', ...rest] = answer.stdout.split('\n');
  if (manager !== 'systemd' && manager !== 'openrc' && manager !== 'none') {
    throw new Error(`unknown init system ${JSON.stringify(manager)} ${answer.stderr.trim()}`);
  }
  const values = new Map(assignmentsOf(rest.join('\n')));
  if (manager === 'systemd' && !values.has('LoadState')) {
    throw new Error(`unexpected output from systemctl: ${JSON.stringify(answer.stderr.trim())}`);
  }
  const read = (key: string) => values.get(key) ?? '';
  const load = read('LoadState');
  const enablement = values.get('Enablement') ?? read('UnitFileState');
  return {
    /** `none`: systemd does not run and OpenRC is not installed, as in most containers. */
    manager,
    exists: load === 'loaded' || load === 'masked',
    /** `active`, `reloading`, `inactive`, `failed`, `activating` or `deactivating`, for OpenRC too. */
    active: manager === 'openrc' ? activeOfOpenRc(read('Status')) : read('ActiveState') || 'inactive',
    /** More detail, only from systemd: `running`, `exited`, `dead`, `auto-restart`. */
    sub: read('SubState'),
    /** `enabled`, `disabled`, `static`, `masked`, `generated`, `alias`, `indirect`, `linked` …; empty if there is none. */
    enablement,
    masked: enablement.startsWith('masked') || (load === 'masked' && !values.has('Enablement')),
    /** The unit file changed after systemd loaded it. */
    needsDaemonReload: read('NeedDaemonReload') === 'yes',
    /** For an `alias` or `indirect` unit: it, or a unit in its `Also=`, has symlinks that `systemctl disable` would remove. */
    ...(values.has('Link') ? { hasLinks: true } : {}),
    /** Why the systemd of a user does not respond. */
    ...(values.has('Error') ? { error: read('Error') } : {}),
    /** The properties from `systemctl show`, under systemd's names. */
    properties: Object.fromEntries(
      [...values]
        .filter(([name]) => name !== 'Enablement' && name !== 'Link')
        // systemd keeps UnitFileState from the first query until the next reload.
        .map(([name, value]) => [name, name === 'UnitFileState' && value !== '' ? enablement : value]),
    ),
  } as const;
}

// ` * status: started` with exit 0; `stopped` 3, `crashed` 32, `starting` 8, `inactive` 16.
function activeOfOpenRc(status: string): string {
  if (status.startsWith('0')) return 'active';
  if (/crashed/.test(status)) return 'failed';
  if (/starting/.test(status)) return 'activating';
  return 'inactive';
}

/** The `touches` of a change to one unit or service, under each name by which a task may query it. */
export function touchesOfUnit(unit: string): readonly string[] {
  const name = unit.replace(/\.service$/, '');
  return [name, `${name}.service`].flatMap((each) => [`service:${each}`, `service:${each} *`]);
}
