import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { kubeconfigPath } from '../rules/paths.ts';

/**
 * A command that prints what the API of this server has at a path, as JSON without spaces. It needs a tenth of the processor time of
 * kubectl. It fails silently, also on a host without curl, so the caller must then use kubectl, which explains its errors.
 * @param folder `server` in the k3s data directory
 */
export function apiGet(folder: string, path: string): ShellScript {
  return curlGet(kubeconfigPath, `${folder}/tls`, 'client-admin', path);
}

export const requireStarted = sh`[ -e ${kubeconfigPath} ] || { echo 'k3s has not started yet' >&2; exit 1; }`;

function curlGet(kubeconfig: string, tls: string, client: string, path: string | ShellScript): ShellScript {
  // The API indents its answer to a client that calls itself curl.
  return sh`{ api=; while read -r key value; do [ "$key" != server: ] || { api=$value; break; }; done < ${kubeconfig} &&
  curl -q -sf -A fleet --noproxy '*' -m ${scaled(3)} --cacert ${`${tls}/server-ca.crt`} --cert ${`${tls}/${client}.crt`} --key ${`${tls}/${client}.key`} "$api"${path}; } 2> /dev/null`;
}
