import { commaParts } from '../../core/words.ts';
import { type Wait, waitUntil } from '../../engine/action.ts';
import { askEach } from '../../engine/fact.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { addonSetupOf } from '../health/facts/cluster-workloads.ts';
import { importsInCluster } from '../node/import-watch.ts';
import { type ObservedNodes, ownNode } from '../node/own-node.ts';
import { servesApi, usesCustomCni } from '../node/readiness.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askNodes } from '../node-view/queries.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import type { Taint } from '../rules/node-marks.ts';
import { type DnsState, dnsDisabled, dnsState } from './dns-state.ts';
import { dnsNotReady, noNodeForCoreDns } from './error-codes.ts';

interface Observed extends ObservedNodes {
  /** Empty on a host without an API server. */
  readonly dns: ReadonlyMap<string, DnsState | undefined>;
}

/** The result of `k3s_dns`. */
export type ClusterState = {
  /** `unknown` on a host without an API server, `pending` only in check mode. */
  readonly dns: DnsState['kind'] | 'unknown';
  /** Why there is no cluster DNS. */
  readonly because?: string;
  /** The k3s versions of the nodes, without repetitions. */
  readonly versions: readonly string[];
  /** Without servers in the inventory, only the step's own node counts. */
  readonly nodes: number;
  readonly ready: number;
};

/** Runs on one node of the cluster, a server if there is one: `run_once`. */
export const k3sDnsStep = nodeStep<Observed>({
  name: 'k3s_dns',
  k3s: { isDocumented: true },
  summary:
    'Waits up to node_ready_timeout until CoreDNS has an available pod. Does not wait if CoreDNS is disabled, if the cluster has no network plugin yet, or if no node can run CoreDNS.',
  readsOnly: true,
  look: (node) => ({
    ...askNodes(node),
    dns: askEach(servesApi(node) ? [node.host] : [], dnsStateOn(node)),
  }),
  plan(observed, node, host): Plan<Observed> {
    const { answer } = ownNode(node, host, observed);
    const nodes = answer !== undefined && 'nodes' in answer ? answer.nodes : undefined;
    const stateWith = (dns: ClusterState['dns'], because?: string): ClusterState => ({
      dns,
      ...(because === undefined ? {} : { because }),
      versions: [...new Set(nodes?.map(({ version }) => version))].filter((version) => version !== ''),
      nodes: nodes?.length ?? 0,
      ready: nodes?.filter(({ ready }) => ready).length ?? 0,
    });
    const without = (because: string) => unchanged(`no cluster DNS: ${because}`, stateWith('off', because));
    if (!servesApi(node)) return unchanged('only a server can check cluster DNS', stateWith('unknown'));
    const dns: DnsState = observed.dns.get(node.host) ?? {
      kind: 'pending',
      because: 'the server does not answer',
    };
    if (dns.kind === 'running') return unchanged('CoreDNS is running', stateWith('running'));
    if (dns.kind === 'off') return without(dns.because);
    if (commaParts(k3sSetting(node, 'disable') ?? '').includes('coredns'))
      return without(dnsDisabled.because);
    const hasCustomCni = usesCustomCni(node);
    if (hasCustomCni && nodes?.some(({ ready }) => ready) !== true)
      return without('flannel-backend is none, and no other network plugin runs yet');
    if (nodes !== undefined && !nodes.some((one) => canRunCoreDns(one, node))) {
      return { ...without('no node can run CoreDNS'), warning: noNodeForCoreDns() };
    }
    // The run has left out a node that is down. Kubernetes moves its pods only after five minutes.
    if (!hasCustomCni && nodes?.some(({ name, ready }) => !ready && dns.nodes?.includes(name)))
      return without('the node of CoreDNS is down');
    if (host.vars.get('ansible_check_mode') === true)
      return unchanged(`CoreDNS is not running: ${dns.because}`, stateWith('pending', dns.because));
    let last: DnsState = dns;
    const wait = dnsWait(node, (now) => {
      last = now;
    });
    return change(`CoreDNS is not running: ${dns.because}`, [wait], {
      changesNothing: true,
      imperative: true,
      result: () => (last.kind === 'off' ? stateWith('off', last.because) : stateWith('running')),
    });
  },
});

function dnsStateOn(node: K3sNodeView): ReturnType<typeof dnsState> {
  return dnsState(addonSetupOf(node));
}

/** The tolerations are those of manifests/coredns.yaml in k3s. */
function canRunCoreDns({ unschedulable, marks }: K3sNode, server: K3sNodeView): boolean {
  const isTolerated = ({ key, effect }: Taint): boolean =>
    effect === 'PreferNoSchedule' ||
    key === 'CriticalAddonsOnly' ||
    (key === 'node-role.kubernetes.io/control-plane' && effect === 'NoSchedule');
  // Kubernetes, a network plugin or k3s' cloud controller removes these when the node has started.
  const isTemporary = ({ key }: Taint): boolean =>
    /^node\.(?:kubernetes|cilium)\.io\//.test(key) ||
    (key === 'node.cloudprovider.kubernetes.io/uninitialized' &&
      k3sSetting(server, 'disable-cloud-controller') !== 'true');
  return !unschedulable && (marks?.taints ?? []).every((taint) => isTolerated(taint) || isTemporary(taint));
}

/** Also ends if CoreDNS turns out to be off. @param onState receives each reading */
function dnsWait(node: K3sNodeView, onState: (now: DnsState) => void): Wait {
  return waitUntil({
    what: 'cluster DNS',
    fact: dnsStateOn(node),
    holds: (now) => {
      onState(now);
      return now.kind !== 'pending' || now.because;
    },
    deadlineMs: node.settings.nodeReadyTimeoutS * 1000,
    delay: importsInCluster(node),
    fault: (_reason, { message }) => dnsNotReady({ reason: message }),
  });
}
