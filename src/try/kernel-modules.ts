import { existsSync } from 'node:fs';
import { release } from 'node:os';
import { type ShellScript, sh } from '../core/shell.ts';

const modulesDirectory = '/lib/modules';

/** The arguments of `docker run` that mount the host's kernel modules in a machine, if the running kernel has any there. */
export function modulesMount(): readonly string[] {
  const hasModules = existsSync(`${modulesDirectory}/${release()}/modules.dep`);
  return hasModules ? ['--volume', `${modulesDirectory}:${modulesDirectory}:ro`] : [];
}

/**
 * Loads the modules that `up` needs and that Docker may not have loaded. A machine's modprobe fails where the host keeps modules elsewhere
 * (NixOS, Docker Desktop) or compresses them with gzip, and in containers from older fleet versions, which lack the mount. The kernel then runs
 * the host's modprobe itself: for the iptables match physdev, and for a mount of a file system that it does not know. `up` reports a
 * module that is still missing.
 */
export const loadModulesScript: ShellScript = sh`{
  [ -d /proc/sys/net/bridge ] || modprobe br_netfilter
  [ -d /proc/sys/net/bridge ] || unshare --net iptables -A FORWARD -m physdev --physdev-is-bridged
  grep -qw overlay /proc/filesystems || unshare --mount mount -t overlay overlay /mnt
} > /dev/null 2>&1`;
