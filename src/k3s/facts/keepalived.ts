import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { withSbin } from '../../ansible/facts/sbin.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

/** Separate from keepalived.conf, which belongs to the user. */
export const vipConfigPath = '/etc/keepalived/fleet-api-vip.conf';
/** Runs keepalived while k3s serves the API. */
export const servingUnit = 'fleet-api-vip.service';
/** Runs keepalived at all other times, so that the virtual IP stays on a live server if none serves the API. */
export const spareUnit = 'fleet-api-vip-spare.service';
/** The policy of SELinux lets keepalived run `ip` only through a script in this directory. */
export const notifyScriptPath = '/usr/libexec/keepalived/fleet-deprecate-vip';
export const unitFolder = '/etc/systemd/system';
/** Touched whenever keepalived loads its configuration; cleared by a reboot. */
export const vipLoadedMarker = '/run/fleet-api-vip.loaded';

/** The state of fleet's keepalived setup on a host. */
export interface VipService {
  readonly init: 'systemd' | 'other';
  /** The path of the program; empty if it is not installed. */
  readonly program: string;
  /** File contents; empty for a missing file. */
  readonly config: string;
  readonly serving: string;
  readonly spare: string;
  /** The content of `notifyScriptPath`. Absent if the host has no SELinux, or its /usr is read-only. */
  readonly notifyScript?: string;
  readonly enabled: boolean;
  /** The serving unit is running, or the spare unit while k3s is not active. */
  readonly running: boolean;
  /** The configuration has changed since keepalived loaded it. */
  readonly isStale: boolean;
}

/** For clusters without a virtual IP. */
export const vipUnneeded: Fact<undefined> = {
  key: 'address:vip-unneeded',
  sh: sh`true`,
  parse: () => undefined,
};

const mark = '--- fleet: next file ---';

export const vipService: Fact<VipService> = {
  key: 'service:fleet-api-vip',
  sh: sh`${withSbin}
show() { [ ! -e "$1" ] || cat "$1"; echo ${mark}; }
show ${vipConfigPath}; show ${`${unitFolder}/${servingUnit}`}; show ${`${unitFolder}/${spareUnit}`}; show ${notifyScriptPath}
if [ -e /sys/fs/selinux/enforce ] && [ -w /usr ]; then echo 'selinux yes'; fi
echo "program $(command -v keepalived)"
[ -d /run/systemd/system ] || exit 0
echo 'init systemd'
if [ -e ${`${unitFolder}/${servingUnit}`} ]; then
  systemctl is-enabled ${servingUnit} ${spareUnit} 2> /dev/null | sed 's/^/enabled /'
  systemctl is-active k3s.service ${servingUnit} ${spareUnit} | sed 's/^/active /'
  if [ -e ${vipLoadedMarker} ] && [ ${vipConfigPath} -nt ${vipLoadedMarker} ]; then echo 'stale yes'; fi
fi
true`,
  parse: ({ stdout }) => {
    const [config = '', serving = '', spare = '', script = '', rest = ''] = stdout.split(`${mark}\n`);
    const enabled = linesOf(rest, 'enabled');
    const [k3s, ...units] = linesOf(rest, 'active');
    // One unit starts while the other stops.
    const [serves = false, isSpare = false] = units.map((state) => !['inactive', 'failed'].includes(state));
    return {
      init: linesOf(rest, 'init').length > 0 ? 'systemd' : 'other',
      program: linesOf(rest, 'program')[0] ?? '',
      config,
      serving,
      spare,
      ...(script !== '' || linesOf(rest, 'selinux').length > 0 ? { notifyScript: script } : {}),
      enabled: enabled.length === 2 && enabled.every((state) => state === 'enabled'),
      running: serves || (isSpare && k3s !== 'active'),
      isStale: linesOf(rest, 'stale').length > 0,
    };
  },
};

/**
 * `vipService` for hosts that need no virtual IP. The separate key keeps it valid after earlier package and service changes, so
 * that check mode can predict the cleanup.
 */
export const leftoverVipService: Fact<VipService> = { ...vipService, key: 'k3s:api-vip-left' };
