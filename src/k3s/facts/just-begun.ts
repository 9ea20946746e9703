import { type ShellScript, sh } from '../../core/shell.ts';

/**
 * A test whether a cluster has begun, or this server joined it, within the last minute. Then there is little to find yet, and kubectl
 * takes up to a second.
 * @param folder `server` in the data folder of k3s
 */
export function hasJustBegun(folder: string): ShellScript {
  return sh`[ -n "$(find -L ${`${folder}/tls/server-ca.crt`} -mmin -1 2> /dev/null)" ]`;
}
