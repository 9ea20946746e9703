import { type ShellScript, sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';

/**
 * Makes k3s extract its binaries in the background, which otherwise adds several seconds to its first start. Any command that needs
 * them triggers the extraction. No wait is needed: k3s holds a lock, and an early start blocks on it.
 * Skipped if k3s has already extracted a version, which may be running and uses the symlinks that this replaces. Also skipped with
 * SELinux: the files would get the labels of the login session instead of the service's.
 * @see https://github.com/k3s-io/k3s/blob/main/cmd/k3s/main.go (`extract`)
 */
export function beginToUnpack(binary: string, dataFolder: string): Run {
  return {
    kind: 'run',
    what: 'begin to unpack it',
    subject: dangerSubject('k3s-unpack'),
    script: sh`[ -e /sys/fs/selinux/enforce ] || [ -L ${`${dataFolder}/data/current`} ] || setsid sh -c ${unpackCommand(binary, dataFolder).text} > /dev/null 2>&1 < /dev/null &`,
  };
}

/** Replaces the shell that runs it. */
export function unpackCommand(binary: string, dataFolder: string): ShellScript {
  // The extraction frees almost no memory before it ends, so Go's garbage collector only adds time: about a seventh.
  const memory = sh`GOGC=off GOMEMLIMIT=256MiB`;
  return sh`umask 022; ${memory} HOME=/run/k3s/fleet-kubectl K3S_DATA_DIR=${dataFolder} exec ${binary} kubectl version --client`;
}
