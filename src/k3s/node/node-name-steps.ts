import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { askEach, askStable, type Queries } from '../../engine/fact.ts';
import { change, type HostView, type Plan, unchanged } from '../../engine/step.ts';
import { mergePatch } from '../../kubernetes/api-write.ts';
import { type InUse, withNewer } from '../facts/in-use.ts';
import { kubeletCertificatePath } from '../facts/node-identity.ts';
import { etcdLabel, type K3sNode, nodePath } from '../facts/nodes.ts';
import { askConfigFiles, type ConfigFiles } from '../node-view/host-settings.ts';
import { k3sNode } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askInstallation, askNodes, askService } from '../node-view/queries.ts';
import { nodeNamePath } from '../rules/paths.ts';
import { type PinnedVolume, pinnedVolumes } from '../volumes/facts/pinned-volumes.ts';
import { withoutNode } from './cluster-nodes.ts';
import { subnetFile } from './facts/flannel.ts';
import { deleteNode, sameNode } from './node-removal.ts';
import { type ObservedNodes, ownNode } from './own-node.ts';
import { usesCustomCni } from './readiness.ts';
import { followsHostName, type NameFacts, pinNodeName } from './registered-name.ts';
import { createdAtS, mayHaveVolumes, nodeToReturnTo, otherNodesOf } from './second-node.ts';

interface Observed extends ObservedNodes, ConfigFiles, Pick<NameFacts, 'there'> {
  /** By server. Queried only if the host has several Nodes. */
  readonly volumes?: ReadonlyMap<string, readonly PinnedVolume[] | undefined>;
}

function askNames(node: K3sNodeView): Queries<Observed> {
  return { ...askNodes(node), there: askStable(askInstallation(node).fact), ...askConfigFiles(askStable) };
}

interface HostNodes {
  readonly server: string;
  readonly nodes: readonly K3sNode[];
  readonly own: K3sNode;
  readonly others: readonly K3sNode[];
}

/** `undefined` unless the host has several Nodes. */
function nodesOfHost(observed: Observed, host: HostView): HostNodes | undefined {
  const { server, answer, own } = ownNode(k3sNode(host), host, observed);
  if (own === undefined || answer === undefined || 'unavailable' in answer) return undefined;
  const others = otherNodesOf(host, own, answer.nodes);
  return others.length === 0 ? undefined : { server, nodes: answer.nodes, own, others };
}

function askVolumes(
  observed: Observed,
  _args: unknown,
  host: HostView,
): Partial<Queries<Observed>> | undefined {
  const found = nodesOfHost(observed, host);
  return (
    found &&
    ({
      volumes: { ...askEach([found.server], pinnedVolumes), isContext: true, isStable: true },
    } as Queries<Observed>)
  );
}

export const k3sFirstNodeStep = nodeStep<Observed & { readonly service: InUse }>({
  name: 'k3s_first_node',
  nodeEffect: 'live',
  summary:
    'A host that has registered a second Node under another host name uses its first Node from the next start of k3s on. Not if the second one has local volumes, or if a setting names it.',
  does: 'return to the first Node',
  alters: [],
  look: (node) => ({ ...askNames(node), service: askService(node) }),
  followUp: askVolumes,
  plan(observed, node, host) {
    const found = nodesOfHost(observed, host);
    const first = found && nodeToReturnTo(host, found.own, found.nodes, observed.volumes?.get(found.server));
    if (found === undefined || first === undefined) return unchanged('the host has no Node to return to');
    const { own } = found;
    if (!followsHostName(node, observed)) return unchanged(`a setting names the node ${own.name}`);
    const forget: Action = {
      kind: 'run',
      what: `remove the kubelet certificate and the pod subnet of ${own.name}`,
      danger: 'none',
      // The new timestamp asks for a restart. The kubelet starts before flannel, and would give pods addresses of the other Node.
      script: sh`touch ${nodeNamePath} && rm -f ${subnetFile} ${kubeletCertificatePath(node.settings.k3sServerLocation)}`,
    };
    return change(
      `the host is the node ${first.name}, and has registered again as ${own.name}`,
      [pinNodeName(first.name), forget],
      {
        does: [`return from the Node ${own.name} to the Node ${first.name}`],
        after: {
          hostName: { ...observed.hostName, registered: first.name, pinned: first.name },
          service: withNewer(observed.service, nodeNamePath),
        },
      },
    );
  },
});

/** After the start, because a name that the servers have refused must stay correctable. */
export const k3sNodeNameStep = nodeStep<Observed>({
  name: 'k3s_node_name',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'installation' } },
  summary:
    'The name of the Node is pinned, so that k3s keeps it after a boot under another host name. A later Node of the same host is deleted, unless it has local volumes.',
  does: 'pin the node name',
  alters: [],
  look: askNames,
  followUp: askVolumes,
  plan(observed, node, host): Plan<Observed> {
    const { name } = ownNode(node, host, observed);
    const found = nodesOfHost(observed, host);
    const later =
      found?.others.filter(
        (one) =>
          createdAtS(one) > createdAtS(found.own) &&
          !mayHaveVolumes(one, found.nodes, observed.volumes?.get(found.server)),
      ) ?? [];
    const pins = observed.hostName.pinned !== name && followsHostName(node, observed);
    const [first, ...rest] = [
      ...(pins ? [pinNodeName(name)] : []),
      ...(found === undefined || later.length === 0
        ? []
        : [...routeToOwnPods(found.own, node), ...later.flatMap((one) => deleteSecondNode(one, found))]),
    ];
    if (first === undefined) return unchanged(`the node name ${name} does not follow the host name`);
    const because = pins
      ? 'k3s would register a second Node under another host name'
      : 'the host has a second Node';
    return change(because, [first, ...rest], {
      does: [
        ...(pins ? [`pin the node name ${name}`] : []),
        ...later.map((one) => `delete its second Node ${one.name}`),
      ],
      after: {
        ...(pins ? { hostName: { ...observed.hostName, registered: name, pinned: name } } : {}),
        nodes: later.reduce((all, one) => withoutNode(all, one.name), observed.nodes),
      },
    });
  },
});

/**
 * As the second Node, flannel took the first for a peer, and replaced the route to its pods. The bridge keeps its address, so nothing
 * adds the route again. IPv6 routes do not replace each other: their metrics differ. Source: pkg/backend of flannel.
 */
function routeToOwnPods({ podCidr }: K3sNode, node: K3sNodeView): readonly Action[] {
  if (podCidr === undefined || usesCustomCni(node)) return [];
  // A host may lack the bridge, and `ip` too.
  const script = sh`ip route replace ${podCidr} dev cni0 2> /dev/null || ip route flush exact ${podCidr} || :`;
  return [{ kind: 'run', what: `route ${podCidr} to the pods of this host`, danger: 'none', script }];
}

/**
 * The two Nodes share an etcd member and a tunnel endpoint. k3s would remove the member with any Node that has its label, and flannel on
 * the other nodes the endpoint. Source: pkg/etcd/member_controller.go of k3s, pkg/subnet/kube of flannel.
 */
function deleteSecondNode({ name }: K3sNode, found: HostNodes): readonly Action[] {
  const metadata = {
    labels: { [etcdLabel]: null },
    annotations: { 'flannel.alpha.coreos.com/kube-subnet-manager': null },
  };
  const detach: Action = {
    kind: 'request',
    what: `detach etcd and flannel from ${name}`,
    host: found.server,
    writes: [mergePatch(nodePath(name), { metadata })],
  };
  return [detach, ...deleteNode(name, found.server, sameNode(name, found))];
}
