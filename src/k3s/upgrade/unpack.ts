import { sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';

/**
 * Has k3s begin to unpack its programs, which otherwise takes several seconds of its first start. Nothing waits for it: k3s holds a lock
 * meanwhile, and a start that comes before the end waits for that. Any command that needs the programs unpacks them.
 *
 * Not where k3s has already unpacked a release, because that one may be running and uses the links that this replaces. Not with SELinux
 * either: the files would get the labels of the login instead of those of the service.
 * @param binary k3s
 * @see https://github.com/k3s-io/k3s/blob/main/cmd/k3s/main.go (`extract`)
 */
export function beginToUnpack(binary: string, dataFolder: string): Run {
  // Nearly all memory of the unpacking is in use until its end, so that Go's collection of garbage only costs time: a seventh of it.
  const memory = sh`GOGC=off GOMEMLIMIT=256MiB`;
  const command = sh`umask 022; ${memory} HOME=/run/k3s/fleet-kubectl K3S_DATA_DIR=${dataFolder} exec ${binary} kubectl version --client`;
  return {
    kind: 'run',
    what: 'begin to unpack it',
    script: sh`[ -e /sys/fs/selinux/enforce ] || [ -L ${`${dataFolder}/data/current`} ] || setsid sh -c ${command.text} > /dev/null 2>&1 < /dev/null &`,
  };
}
