import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { kubectl } from '../rules/paths.ts';

/**
 * Shell functions that ask the etcd member of this server, at the addresses in the config that k3s has given it. They fail silently.
 * - `etcd_setting KEY` prints the first value of a setting.
 * - `etcd_post PATH JSON` asks etcd's JSON gateway, which opens once the member has found a quorum.
 * @see https://etcd.io/docs/v3.6/dev-guide/api_grpc_gateway/
 */
export function etcdFunctions(dataFolder: string): ShellScript {
  return sh`etcd=${dataFolder}/server/db/etcd etcd_tls=${dataFolder}/server/tls/etcd
etcd_setting() { sed -n "s/^$1: \\([^,]*\\).*/\\1/p" "$etcd/config" 2> /dev/null; }
etcd_post() {
  url=$(etcd_setting listen-client-http-urls); url=\${url:-https://127.0.0.1:2382}
  if command -v curl > /dev/null; then
    curl -q -sf --noproxy '*' -m ${scaled(3)} --cacert "$etcd_tls/server-ca.crt" --cert "$etcd_tls/client.crt" --key "$etcd_tls/client.key" -d "$2" "$url$1"
  else
    printf %s "$2" | ${kubectl} create --raw "$1" -f - --kubeconfig /dev/null --server "$url" --request-timeout=${scaled(3)}s \\
      --certificate-authority "$etcd_tls/server-ca.crt" --client-certificate "$etcd_tls/client.crt" --client-key "$etcd_tls/client.key" 2> /dev/null
  fi
}`;
}

/**
 * Needs `etcdFunctions`. `etcd_get PATH` asks the port for metrics, which answers without a quorum. Without curl, an error prints only its
 * status.
 */
export const etcdGetFunction: ShellScript = sh`etcd_get() {
  url=$(etcd_setting listen-metrics-urls); url=\${url:-http://127.0.0.1:2381}
  if command -v curl > /dev/null; then curl -q -s --noproxy '*' -m ${scaled(3)} "$url$1"
  else ${kubectl} get --raw "$1" --kubeconfig /dev/null --server "$url" --request-timeout=${scaled(3)}s 2>&1; fi
}`;

/**
 * Needs `etcdFunctions`. k3s disarms only the alarm of its own member, and etcd keeps that of a removed member for ever. A member
 * that is still full raises its alarm again. Prints the alarms, and fails if etcd does not answer. Source: `clearAlarms` in pkg/etcd of k3s.
 */
export const disarmSpaceAlarms: ShellScript = sh`(
  alarms=$(etcd_post /v3/maintenance/alarm '{}') || exit 1
  for alarm in $(printf %s "$alarms" | tr -d ' ' | grep -o '"memberID":"[0-9]*","alarm":"NOSPACE"'); do
    echo "$alarm"
    etcd_post /v3/maintenance/alarm '{"action":"DEACTIVATE",'"$alarm}" > /dev/null || exit 1
  done
)`;
