import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Action } from '../../engine/action.ts';
import type { HostView } from '../../engine/step.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { kubeletKubeconfig } from '../facts/nodes.ts';
import type { ServerData } from '../facts/server-data.ts';
import { kubectl } from '../rules/paths.ts';
import { writtenNetworkOf } from './addresses.ts';
import { k3sNode } from './node.ts';
import { k3sSetting } from './written-settings.ts';

/** A start takes less. After that, the wait for the start explains the failure. */
const patienceS = 120;

const template = String.raw`jsonpath={.metadata.annotations.k3s\.io/internal-ip}|{.status.addresses[?(@.type=="InternalIP")].address}`;

/** Whether its Node may have a former address of the host. A server with etcd does not start at all after a move. */
export function mayHaveMoved(host: HostView, own: K3sNode | undefined, { datastore }: ServerData): boolean {
  if (own === undefined) return datastore !== 'none' && datastore !== 'etcd';
  const { nodeIps, address: first } = writtenNetworkOf(k3sNode(host), host.fleet);
  const expected = nodeIps.length > 0 ? nodeIps : [first];
  return own.addresses.length > 0 && !expected.every((address) => own.addresses.includes(address));
}

/**
 * For a start after addresses have changed. The network policy controller ends k3s while its Node has an address that
 * the host has lost, and mostly before the cloud controller has copied the new one from the annotation. This copies it at once.
 * Source: pkg/agent/netpol and pkg/cloudprovider of k3s.
 * @param name the name of its Node
 */
export function followAddress(host: HostView, name: string): readonly Action[] {
  const node = k3sNode(host);
  if (k3sSetting(node, 'disable-agent') === 'true') return [];
  const path = `/api/v1/nodes/${name}`;
  return [
    {
      kind: 'run',
      what: `give the Node ${name} the present address of its host`,
      danger: 'none',
      deadlineMs: 2 * patienceS * 1000,
      script: sh`own=$(ip -o addr show) || exit 0
as_kubelet() { ${kubectl} --kubeconfig ${kubeletKubeconfig(node.settings.k3sServerLocation)} --request-timeout=${scaled(5)}s "$@" 2> /dev/null; }
are_own() { for address in $1; do case $own in *" $address"[/\\ ]*) ;; *) return 1 ;; esac; done; }
end=$(($(date +%s) + ${scaled(patienceS)}))
while [ "$(date +%s)" -lt "$end" ]; do
  if found=$(as_kubelet get node ${name} -o ${template}); then
    if are_own "\${found#*|}"; then exit 0; fi
    new=$(echo "\${found%|*}" | tr , ' ')
    # Without the annotation, another cloud controller owns the addresses.
    [ -n "$new" ] || exit 0
    if are_own "$new"; then
      list=$(for address in $new; do printf '{"type":"InternalIP","address":"%s"},' "$address"; done)
      # kubectl patch would read the subresource, which a kubelet may not. The next turn shows that k3s has outlived the change.
      as_kubelet get --raw ${path} | sed 's/{"type":"InternalIP","address":"[^"]*"},//g; s/"addresses":\\[/&'"$list/" |
        as_kubelet replace --raw ${path}/status --validate=false -f - > /dev/null && sleep 2
    fi
  fi
  sleep 0.5 2> /dev/null || sleep 1
done`,
    },
  ];
}
