import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { linesOf } from './answer-lines.ts';

export interface TimeService {
  /** The running time services: `chronyd`, `systemd-timesyncd`. */
  readonly active: readonly string[];
  /** The time services that are installed, running or not. */
  readonly installed: readonly string[];
  /** The host is a container or WSL, so it does not control its clock. */
  readonly guest: boolean;
}

const services = ['chronyd', 'chrony', 'systemd-timesyncd', 'ntpd', 'ntpsec', 'ntp', 'openntpd'];

/** Source: systemctl or rc-service, /run/systemd/container, /.dockerenv, /proc/sys/kernel. */
export const timeService: Fact<TimeService> = {
  key: 'service:time',
  sh: sh`for s in ${services}; do
  if [ -d /run/systemd/system ]; then
    for d in /usr/lib/systemd/system /lib/systemd/system /etc/systemd/system; do
      if [ -e "$d/$s.service" ] && [ ! -L "$d/$s.service" ]; then echo "installed $s"; if systemctl is-active -q "$s.service"; then echo "active $s"; fi; break; fi
    done
  elif [ -e "/etc/init.d/$s" ]; then echo "installed $s"; if rc-service "$s" status >/dev/null 2>&1; then echo "active $s"; fi; fi
done
if [ -e /run/systemd/container ] || [ -e /.dockerenv ]; then echo guest; fi
read -r kernel </proc/sys/kernel/osrelease; case $kernel in *icrosoft*) echo guest ;; esac; true`,
  parse: ({ stdout }) => ({
    active: linesOf(stdout, 'active'),
    installed: linesOf(stdout, 'installed'),
    guest: /^guest$/m.test(stdout),
  }),
};
