import { type ShellScript, sh } from '../../core/shell.ts';

/**
 * A shell test: whether the cluster was created, or this server joined it, within the last minute. There is little to query then,
 * and kubectl takes up to a second.
 * @param folder `server` in the k3s data directory
 */
export function isNewCluster(folder: string): ShellScript {
  return sh`[ -n "$(find -L ${`${folder}/tls/server-ca.crt`} -mmin -1 2> /dev/null)" ]`;
}
