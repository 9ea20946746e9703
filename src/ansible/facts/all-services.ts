import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { linesOf } from './answer-lines.ts';
import { inEnglish } from './english.ts';
import { withSbin } from './sbin.ts';

/** An entry of `ansible_facts.services`. */
export interface ListedService {
  readonly name: string;
  readonly source: 'systemd' | 'sysv' | 'openrc';
  readonly state: string;
  readonly status?: string;
  /** OpenRC: `null` if the service is in no runlevel. */
  readonly runlevels?: readonly string[] | null;
}

export type ListedServices = Readonly<Record<string, ListedService>>;

/**
 * The services of all init systems on the host. The key is outside of the family `service`: as in Ansible, check mode lists the
 * present services, so that conditions on them can be evaluated.
 * Source: `service --status-all` or `chkconfig`; `rc-status` and `rc-update`; `systemctl`.
 */
export const allServices: Fact<ListedServices> = {
  key: 'services:all',
  sh: sh`${inEnglish}
${withSbin}
set -f
has() { command -v "$1" >/dev/null 2>&1; }
if has chkconfig; then
  chkconfig --list 2>/dev/null | while read -r name levels; do
    case $levels in 0:o*) ;; *) continue ;; esac
    if service "$name" status >/dev/null 2>&1 </dev/null; then state=running; else state=stopped; fi
    printf 'chkconfig %s %s %s\\n' "$name" "$state" "$levels"
  done
elif has rc-status; then
  rc-update show -v 2>/dev/null | sed 's/^/runlevels /'
  rc-status -a -s -m 2>/dev/null | sed -n 's/^ /openrc /p'
elif has service; then
  service --status-all 2>/dev/null | sed 's/^/sysv /'
fi
if [ -d /run/systemd/system ]; then
  list() { systemctl "$1" --no-pager --no-legend --plain --full --all --type service; }
  units=$(list list-units) && files=$(list list-unit-files) || exit
  printf '%s\\n' "$units" | sed 's/^[ *]*/unit /'
  printf '%s\\n' "$files" | sed 's/^/file /'
  # A unit that is not loaded is inactive, unless it is an alias. Asking loads a unit, which is slow.
  set --
  for name in $files; do
    case $name in *@.service) continue ;; *.service) ;; *) continue ;; esac
    for folder in /etc /run /usr/local/lib /usr/lib /lib; do
      if [ -L "$folder/systemd/system/$name" ]; then set -- "$@" "$name"; break; fi
    done
  done
  if [ $# -gt 0 ]; then
    printf 'link %s\\n' "$@"
    systemctl is-active -- "$@" 2>/dev/null | sed 's/^/active /'
  fi
fi`,
  parse({ stdout, stderr, code }) {
    if (code !== 0) throw new Error(`systemctl cannot list the services: ${stderr.trim()}`);
    const services = [...sysvServices(stdout), ...openRcServices(stdout), ...systemdServices(stdout)];
    return Object.fromEntries(services.map((service) => [service.name, service]));
  },
};

function rowsOf(stdout: string, word: string): readonly (readonly string[])[] {
  return linesOf(stdout, word)
    .map((line) => line.split(/[\s[\]|]+/).filter((field) => field !== ''))
    .filter((fields) => fields.length > 0);
}

function sysvServices(stdout: string): readonly ListedService[] {
  // ` [ + ]  cron`; `?` is for a script without the command `status`.
  const scripts = rowsOf(stdout, 'sysv').flatMap(([sign, name]): ListedService[] =>
    name !== undefined && (sign === '+' || sign === '-')
      ? [{ name, state: sign === '+' ? 'running' : 'stopped', source: 'sysv' }]
      : [],
  );
  // `network running 0:off 1:off 2:on 3:on 4:on 5:on 6:off`
  const configured = rowsOf(stdout, 'chkconfig').map(
    ([name = '', state = '', ...levels]): ListedService => ({
      name,
      state,
      status: levels.includes('3:on') ? 'enabled' : 'disabled',
      source: 'sysv',
    }),
  );
  return [...scripts, ...configured];
}

function openRcServices(stdout: string): readonly ListedService[] {
  // `sshd | boot default`, and `sshd [ started ]`
  const runlevelsOf = new Map(rowsOf(stdout, 'runlevels').map(([name, ...levels]) => [name, levels]));
  return rowsOf(stdout, 'openrc').flatMap(([name = '', state]): ListedService[] => {
    const runlevels = runlevelsOf.get(name);
    if (runlevels === undefined || state === undefined) return [];
    return [{ name, runlevels: runlevels.length === 0 ? null : runlevels, state, source: 'openrc' }];
  });
}

/** In `status` these take precedence over the state of the unit file. */
const PROBLEMS: readonly string[] = ['not-found', 'masked', 'failed'];

/** As in Ansible, a loaded unit is `running` or `stopped`, and any other has its ActiveState as `state`. */
function systemdServices(stdout: string): readonly ListedService[] {
  const services = new Map<string, ListedService>();
  // `ssh.service loaded active running OpenBSD Secure Shell server`
  for (const [name = '', load = '', active = '', sub] of rowsOf(stdout, 'unit')) {
    const status = PROBLEMS.includes(load) ? load : active;
    services.set(name, { name, state: sub === 'running' ? 'running' : 'stopped', status, source: 'systemd' });
  }
  const states = linesOf(stdout, 'active');
  const stateOf = new Map(linesOf(stdout, 'link').map((name, index) => [name, states[index]]));
  // `ssh.service enabled enabled`
  for (const [name = '', status] of rowsOf(stdout, 'file')) {
    const loaded = services.get(name);
    if (PROBLEMS.includes(loaded?.status ?? '')) continue;
    const state = loaded?.state ?? stateOf.get(name) ?? (name.includes('@.') ? 'unknown' : 'inactive');
    services.set(name, { name, state, status, source: 'systemd' });
  }
  return [...services.values()];
}
