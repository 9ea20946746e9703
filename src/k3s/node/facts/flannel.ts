import { assignmentsOf } from '../../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { ProcessStart } from '../../facts/process-start.ts';

/** What the flannel of k3s has written and created on a node. Times are in seconds since 1970, by the node's clock. */
export interface Flannel {
  /** The `flannel-backend` in net-conf.json; `undefined` for one that fleet does not know. */
  readonly backend: string | undefined;
  /** k3s writes net-conf.json at each start. */
  readonly configuredAt: number | undefined;
  /** Flannel writes subnet.env when its backend runs. */
  readonly startedAt: number | undefined;
  /** The interfaces of other backends. */
  readonly staleInterfaces: readonly string[];
  /** Destinations of host-gw routes that take precedence over WireGuard's one route for all pods. */
  readonly staleRoutes: readonly string[];
  /** The host ends of pod interfaces with another MTU than new pods get. */
  readonly staleMtus: readonly string[];
}

const backendOfType: Readonly<Record<string, string>> = {
  vxlan: 'vxlan',
  'host-gw': 'host-gw',
  wireguard: 'wireguard-native',
};

export const subnetFile = '/run/flannel/subnet.env';

/**
 * Calls the functions `stale_interface NAME`, `stale_route DESTINATION` and `stale_mtu INTERFACE MTU`, and sets `$type` to the
 * backend. vxlan and host-gw replace each other's routes. Source: pkg/backend of flannel 0.28.
 */
export function findLeftovers(dataFolder: string): ShellScript {
  return sh`type=$(sed -n 's/.*"Type": *"\\([^"]*\\)".*/\\1/p' ${configFile(dataFolder)} 2> /dev/null)
case $type in
  vxlan) others='flannel-wg flannel-wg-v6' ;;
  host-gw) others='flannel.1 flannel-v6.1 flannel-wg flannel-wg-v6' ;;
  wireguard) others='flannel.1 flannel-v6.1' ;;
  *) others= ;;
esac
for name in $others; do [ ! -e "/sys/class/net/$name" ] || stale_interface "$name"; done
[ ! -r ${subnetFile} ] || while IFS='=' read -r key value; do
  case $type:$key in
    wireguard:FLANNEL_NETWORK) family=-4; network=$value ;;
    wireguard:FLANNEL_IPV6_NETWORK) family=-6; network=$value ;;
    wireguard:FLANNEL_SUBNET | wireguard:FLANNEL_IPV6_SUBNET)
      ip "$family" route show root "$network" 2> /dev/null | while read -r to via _; do
        if [ "$via" = via ] && [ "\${to#*/}" = "\${value#*/}" ]; then stale_route "$to"; fi
      done ;;
    *:FLANNEL_MTU)
      for port in /sys/class/net/cni0/brif/veth*; do
        mtu=$value; read -r mtu 2> /dev/null < "/sys/class/net/\${port##*/}/mtu"
        [ "$mtu" = "$value" ] || stale_mtu "\${port##*/}" "$value"
      done ;;
  esac
done < ${subnetFile}`;
}

function configFile(dataFolder: string): string {
  return `${dataFolder}/agent/etc/flannel/net-conf.json`;
}

export function flannel(dataFolder: string): Fact<Flannel> {
  return {
    key: `k3s:flannel:${dataFolder}`,
    sh: sh`[ -e ${configFile(dataFolder)} ] || exit 0
stale_interface() { echo "Interface=$1"; }
stale_route() { echo "Route=$1"; }
stale_mtu() { echo "Mtu=$1"; }
${findLeftovers(dataFolder)}
echo "Type=$type"
stat -c ConfiguredAt=%Y ${configFile(dataFolder)}
stat -c StartedAt=%Y ${subnetFile} 2> /dev/null
true`,
    parse: ({ stdout }) => {
      const pairs = assignmentsOf(stdout);
      const all = (name: string): string[] => pairs.flatMap(([key, value]) => (key === name ? value : []));
      return {
        backend: backendOfType[all('Type')[0] ?? ''],
        configuredAt: all('ConfiguredAt').map(Number)[0],
        startedAt: all('StartedAt').map(Number)[0],
        staleInterfaces: all('Interface'),
        staleRoutes: all('Route'),
        staleMtus: all('Mtu'),
      };
    },
  };
}

/** Whether the running k3s has written a file. Those of an earlier process stay, for example with `flannel-backend: none`. */
export function isWrittenSince(writtenAt: number | undefined, start: ProcessStart | undefined): boolean {
  return writtenAt !== undefined && start !== undefined && writtenAt >= start.at;
}
