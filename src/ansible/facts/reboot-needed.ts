import { raw, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Fact } from '../../engine/fact.ts';
import { inEnglish } from './english.ts';

/** Marker file, created before fleet upgrades packages. A reboot empties /run. */
export const packagesUpgradedMarker = '/run/fleet/packages-upgraded';

export const rebootReasonTexts = {
  upgraded: 'fleet has upgraded packages since the last boot',
  kernel: 'a kernel was installed since the last boot',
  asked: 'its package manager asks for it',
} as const;

/** Why a host needs a reboot; empty if it needs none. */
export type RebootReasons = readonly (keyof typeof rebootReasonTexts)[];

/**
 * Prints `asked` if the package manager requests a reboot, and `kernel` if a new kernel was installed since the last boot:
 * either the running kernel's modules are gone (Arch, Alpine), or a kernel image is newer than the boot. Packages preserve
 * mtime, so ctime is compared. Containers skip the kernel check.
 */
export const rebootChecks =
  raw(`if [ -e /run/reboot-required ] || [ -e /run/reboot-needed ]; then echo asked; fi
if [ ! -e /run/systemd/container ] && [ ! -e /.dockerenv ]; then
  set -- /lib/modules/*/kernel
  if [ -d "$1" ] && [ ! -d "/lib/modules/$(uname -r)" ]; then echo kernel
  else
    set --
    for f in /boot/vmlinuz-* /usr/lib/modules/*/vmlinuz /boot/firmware/kernel*.img /boot/kernel*.img; do if [ -f "$f" ] && [ ! -L "$f" ]; then set -- "$@" "$f"; fi; done
    booted=$(sed -n 's/^btime //p' /proc/stat)
    if [ $# -gt 0 ]; then for f in $(stat -c %Z "$@"); do if [ "$f" -gt "$booted" ]; then echo kernel; break; fi; done; fi
  fi
fi`);

/** Sources: update-notifier and unattended-upgrades (Debian), transactional-update and zypper (SUSE), needs-restarting (dnf), a plugin of dnf5. */
export const rebootReasons: Fact<RebootReasons> = {
  key: 'reboot:reasons',
  sh: sh`${inEnglish}
[ ! -e ${packagesUpgradedMarker} ] || echo upgraded
${rebootChecks}
if command -v needs-restarting > /dev/null 2>&1; then needs-restarting -r 2> /dev/null | sed -n '/^Reboot is required/s/.*/asked/p'
elif command -v dnf5 > /dev/null 2>&1; then timeout ${scaled(20)} dnf5 -q -C needs-restarting 2> /dev/null | sed -n '/^Reboot is required/s/.*/asked/p'
elif command -v zypper > /dev/null 2>&1; then zypper --non-interactive -q needs-rebooting > /dev/null 2>&1; [ "$?" != 102 ] || echo asked; fi
true`,
  parse: ({ stdout }) => {
    const signs = new Set(stdout.split('\n'));
    return (['upgraded', 'kernel', 'asked'] as const).filter((reason) => signs.has(reason));
  },
};
