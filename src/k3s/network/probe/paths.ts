import { isIP } from 'node:net';
import { type Static, Type } from '@sinclair/typebox';
import type { ServiceAddresses } from './facts/api-view.ts';
import type { Attachment, Family, Sandbox, Subnet } from './facts/attachment.ts';

/** Chooses the paths to test, so that the work of one node does not grow with the cluster. */

export const pathSchema = Type.Object({
  /**
   * From a node to the pods of another, from a node or one of its pods to cluster DNS, from a pod to the API's Service, or from an
   * API server to a kubelet.
   */
  kind: Type.Union([Type.Literal('pods'), Type.Literal('dns'), Type.Literal('api'), Type.Literal('kubelet')]),
  /** Inventory names. */
  from: Type.String(),
  /** For `dns` and `api`, the address of the Service. */
  to: Type.String(),
  /** Only for `pods`. */
  family: Type.Optional(Type.Union([Type.Literal(4), Type.Literal(6)])),
});

export type Path = Static<typeof pathSchema>;

export function keyOf({ kind, from, to, family }: Path): string {
  return JSON.stringify([kind, from, to, family]);
}

export function reverseOf(path: Path): Path {
  return { ...path, from: path.to, to: path.from };
}

/** The cluster, as far as it can be tested. */
export interface Network {
  /** By inventory name: the hosts on which k3s runs, and whose Node is Ready. */
  readonly members: ReadonlyMap<string, Attachment>;
  /** The hosts whose API server answers. */
  readonly apiServers: readonly string[];
  readonly services: ServiceAddresses;
  /** `unknown` if the inventory names no other plugin, and no node has flannel. */
  readonly plugin: 'flannel' | 'other' | 'unknown';
}

export function subnetOf({ members }: Network, host: string, family: Family | undefined): Subnet | undefined {
  return members.get(host)?.subnets.find((subnet) => subnet.family === family);
}

export function isToService(path: Path): path is Path & { readonly kind: 'dns' | 'api' } {
  return path.kind === 'dns' || path.kind === 'api';
}

/**
 * The pod in which a path to a Service starts. One of kube-system has no sidecar that would see the packets. CoreDNS comes last, because
 * a query to itself is translated in another way than those of its neighbors.
 * @param unfit pods whose own rules explain a loss
 */
export function senderOf({ members }: Network, path: Path, unfit: ReadonlySet<string>): Sandbox | undefined {
  if (!isToService(path)) return undefined;
  const rank = ({ pod }: Sandbox): number =>
    pod.startsWith('kube-system/') ? (pod.includes('/coredns-') ? 2 : 0) : 1;
  return members
    .get(path.from)
    ?.sandboxes?.filter(
      ({ pod, addresses }) => !unfit.has(pod) && addresses.some((one) => isIP(one) === isIP(path.to)),
    )
    .sort((one, other) => rank(one) - rank(other))[0];
}

const kubeletSample = 10;

/** Each node tests three others. A connection crosses a link in both directions, so up to seven nodes have all their links tested. */
export function firstPaths(network: Network): readonly Path[] {
  const { members, apiServers, services, plugin } = network;
  const hosts = [...members.keys()];
  const sampleSize = Math.min(kubeletSample, hosts.length);
  const kubeletsOf = (server: string, shift: number): readonly Path[] =>
    Array.from({ length: sampleSize }, (_, index) => ({
      kind: 'kubelet',
      from: server,
      to: hosts[(Math.floor((index * hosts.length) / sampleSize) + shift) % hosts.length] ?? '',
    }));
  return [
    ...podPaths(network, hosts, (size) => [1, 2, Math.floor(size / 2)]),
    ...(plugin === 'unknown' ? [] : hosts).flatMap((from) => [
      ...services.dns.map((to): Path => ({ kind: 'dns', from, to })),
      ...(members.get(from)?.sandboxes?.length ? services.api : []).map(
        (to): Path => ({ kind: 'api', from, to }),
      ),
    ]),
    ...apiServers.flatMap(kubeletsOf),
  ];
}

/** The paths that tell a bad node from a bad link: the way back, and two more partners for each node of a lost path. */
export function furtherPaths(network: Network, lost: readonly Path[]): readonly Path[] {
  const ofPods = lost.filter(({ kind }) => kind === 'pods');
  const suspects = new Set(ofPods.flatMap(({ from, to }) => [from, to]));
  const more = podPaths(network, [...network.members.keys()], () => [3, 4]);
  return [
    ...ofPods
      .map(reverseOf)
      .filter(({ to, family }) => family !== undefined && receives(network, to, family)),
    ...more.filter(({ from, to }) => suspects.has(from) || suspects.has(to)),
  ];
}

/** A node on which flannel has not started counts, because that is a failure. */
function receives(network: Network, host: string, family: Family): boolean {
  const subnet = subnetOf(network, host, family);
  return subnet === undefined || (subnet.pod ?? subnet.own) !== undefined;
}

/** The nodes that can receive form a ring, and each node sends to those at these distances from its place in it. */
function podPaths(
  network: Network,
  hosts: readonly string[],
  distancesIn: (size: number) => readonly number[],
): readonly Path[] {
  if (network.plugin !== 'flannel') return [];
  const found = new Set(
    [...network.members.values()].flatMap(({ subnets }) => subnets.map((one) => one.family)),
  );
  const families = found.size > 0 ? [...found] : [isIP(network.services.dns[0] ?? '') === 6 ? 6 : 4];
  return (families as readonly Family[]).flatMap((family) => {
    const ring = hosts.filter((host) => receives(network, host, family));
    const places = new Map(ring.map((host, place) => [host, place]));
    return hosts.flatMap((from, index) => {
      const place = places.get(from) ?? index;
      const partners = distancesIn(ring.length).flatMap(
        (distance) => ring[(place + distance) % ring.length] ?? [],
      );
      return [...new Set(partners)]
        .filter((to) => to !== from)
        .map((to): Path => ({ kind: 'pods', from, to, family }));
    });
  });
}
