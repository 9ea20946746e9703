import { nodePrograms } from '../../src/k3s/preflight/rules/node-programs.ts';
import { realReleases } from './k3s-artifacts.ts';

/** sshd, the init system and the way to root, as shell patterns. `mawk` is Debian's `awk`. */
const system = 'sh dash mawk sshd sudo init systemd* systemctl journalctl dbus-* mount reboot'.split(' ');

/** A published k3s brings these, but one that is built from source may not. */
const ofK3s = ['iptables*', 'ip6tables*', 'xtables-*', 'ps'];

/** Shell code that deletes all programs of a Debian node that docs/machines.md does not ask for. */
export function keepOnlyListedPrograms(...more: readonly string[]): string {
  const listed = [...Object.values(nodePrograms).flat(), 'ip', 'bash'];
  const kept = [...listed, ...system, ...(realReleases() === undefined ? [] : ofK3s), ...more];
  return `sed -i 's,/bin/bash$,/bin/sh,' /etc/passwd
set --
for program in /usr/bin/* /usr/sbin/*; do case \${program##*/} in ${kept.join('|')}) ;; *) set -- "$@" "$program" ;; esac; done
rm -f "$@"; ! command -v tar`;
}
