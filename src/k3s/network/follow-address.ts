import { awakeMs } from '../../core/awake-clock.ts';
import { sh } from '../../core/shell.ts';
import { type Action, waitUntil } from '../../engine/action.ts';
import { combined } from '../../engine/combined-facts.ts';
import type { Fact } from '../../engine/fact.ts';
import type { HostView } from '../../engine/step.ts';
import { apiPath } from '../../kubernetes/api-object.ts';
import { type ApiWrites, mergePatch } from '../../kubernetes/api-write.ts';
import { wholeNode } from '../facts/node-objects.ts';
import { type K3sNode, kubeletKubeconfig, type NodeObject } from '../facts/nodes.ts';
import { hasOnlyCredentials, hasSqliteFiles, type ServerData } from '../facts/server-data.ts';
import { k3sNode } from '../node-view/node.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { writtenNetworkOf } from './addresses.ts';

/** A start takes less. After that, the wait for the start explains the failure. */
const patienceMs = 120_000;

/** k3s may have decided to exit before the change. It has outlived the change if its API still answers after this time. */
const survivalMs = 2000;

/** `undefined` if the host cannot tell. */
const hostAddresses: Fact<readonly string[] | undefined> = {
  key: 'k3s:host-addresses',
  sh: sh`ip -o addr show`,
  parse: ({ stdout, code }) =>
    code === 0 ? [...stdout.matchAll(/ inet6? ([^\s/]+)/g)].map(([, address = '']) => address) : undefined,
  volatile: true,
};

/** Whether its Node may have a former address of the host. A server with etcd does not start at all after a move. */
export function mayHaveMoved(host: HostView, own: K3sNode | undefined, data: ServerData): boolean {
  if (own === undefined) return hasSqliteFiles(data) || hasOnlyCredentials(data);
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
  const kubeconfig = kubeletKubeconfig(node.settings.k3sServerLocation);
  let writtenAtMs = -Infinity;
  return [
    waitUntil({
      what: `the Node ${name} to have the present address of its host`,
      does: `give the Node ${name} the present address of its host`,
      fact: combined(true, { own: hostAddresses, found: wholeNode(name, kubeconfig) }),
      holds: ({ own, found }) => {
        if (own === undefined) return true;
        if ('unavailable' in found) return `the API does not answer: ${found.unavailable}`;
        if (found.node === undefined) return 'it is not registered';
        // Without the annotation, another cloud controller owns the addresses.
        if (announcedIn(found.node).length === 0) return true;
        if (!hasOnly(own, found.node)) return 'it has a former one';
        return awakeMs() - writtenAtMs >= survivalMs || 'k3s may still exit';
      },
      retry: ({ own = [], found }) =>
        'node' in found && found.node ? copyAddresses(own, found.node) : undefined,
      written: () => {
        writtenAtMs = awakeMs();
      },
      everyMs: 300,
      deadlineMs: patienceMs,
      isOptional: true,
    }),
  ];
}

function announcedIn({ metadata }: NodeObject): readonly string[] {
  return (metadata.annotations?.['k3s.io/internal-ip'] ?? '').split(',').filter((address) => address !== '');
}

function hasOnly(own: readonly string[], { status }: NodeObject): boolean {
  return (status?.addresses ?? []).every(
    ({ type, address = '' }) => type !== 'InternalIP' || own.includes(address),
  );
}

/** Nothing until k3s has announced its new addresses. */
function copyAddresses(own: readonly string[], node: NodeObject): ApiWrites | undefined {
  const announced = announcedIn(node);
  if (hasOnly(own, node) || !announced.every((address) => own.includes(address))) return undefined;
  const { name, resourceVersion } = node.metadata;
  const addresses = [
    ...announced.map((address) => ({ type: 'InternalIP', address })),
    ...(node.status?.addresses ?? []).filter(({ type }) => type !== 'InternalIP'),
  ];
  const path = apiPath('v1', 'nodes', { name, subresource: 'status' });
  return [mergePatch(path, { metadata: { resourceVersion }, status: { addresses } })];
}
