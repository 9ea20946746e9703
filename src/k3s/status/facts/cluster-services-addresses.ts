import { urlHost } from '../../../core/host-address.ts';
import type { ClusterServices, ServedObject, ServedSpec } from './cluster-services.ts';

/** An Ingress or a service with a load balancer, and where users reach it. */
export interface ServedAddress {
  readonly kind: 'Ingress' | 'Service';
  readonly namespace: string;
  readonly name: string;
  /** `https://shop.example.org`; `10.0.0.40:5432` for a non-HTTP port. */
  readonly urls: readonly string[];
  /** The addresses that the load balancer or ingress controller has assigned; empty while pending. */
  readonly addresses: readonly string[];
}

type Balancer = { readonly ingress?: readonly { readonly ip?: string; readonly hostname?: string }[] };

/** Sorted by namespace and name. */
export function servedAddresses({ objects }: ClusterServices): readonly ServedAddress[] {
  const served = objects.flatMap((object): ServedAddress[] => {
    const { kind, metadata, status } = object;
    if (kind !== 'Ingress' && kind !== 'Service') return [];
    const balancer = (status.loadBalancer ?? {}) as Balancer;
    const addresses = (balancer.ingress ?? []).flatMap(({ ip, hostname }) => ip ?? hostname ?? []);
    const urls = kind === 'Ingress' ? ingressUrls(object, addresses) : serviceUrls(object, addresses);
    return [{ kind, namespace: metadata.namespace, name: metadata.name, urls, addresses }];
  });
  const nameOf = ({ namespace, name, kind }: ServedAddress): string => `${namespace}/${name} ${kind}`;
  return served.sort((one, other) => (nameOf(one) < nameOf(other) ? -1 : 1));
}

/** An Ingress without a host answers at the address of its controller. */
function ingressUrls(ingress: ServedObject, [address]: readonly string[]): readonly string[] {
  const { rules } = ingress.spec;
  const urls = (rules.length === 0 ? [{}] : rules).flatMap(({ host, http }: ServedSpec['rules'][number]) => {
    const name = host || (address && urlHost(address));
    if (name === undefined) return [];
    return `${isEncrypted(ingress, host) ? 'https' : 'http'}://${name}${onlyPath(http?.paths ?? [])}`;
  });
  return [...new Set(urls)];
}

function isEncrypted({ spec, routerTls, entryPoints }: ServedObject, host = ''): boolean {
  if (routerTls === 'true' || entryPoints === 'websecure') return true;
  const covered = spec.tls.map(({ hosts = [] }) => hosts);
  // A certificate for `*.example.org` covers one more label.
  const names = [host, host.replace(/^[^.]+/, '*')];
  return covered.some((hosts) => hosts.length === 0 || hosts.some((one) => names.includes(one)));
}

/** The path, if the rule has exactly one and it is not a pattern. */
function onlyPath(paths: readonly { readonly path?: string }[]): string {
  const [first, ...more] = paths;
  const path = first?.path ?? '/';
  return more.length === 0 && path !== '/' && /^\/[\w./~-]+$/.test(path) ? path : '';
}

/** Uses only the first address, because a Service exposes every port on all of them. */
function serviceUrls({ spec }: ServedObject, [address]: readonly string[]): readonly string[] {
  if (address === undefined) return [];
  return spec.ports.map(({ name = '', port, protocol = 'TCP', appProtocol }) => {
    const at = `${urlHost(address)}:${port}`;
    if (protocol !== 'TCP') return `${at}/${protocol.toLowerCase()}`;
    const portName = appProtocol ?? name;
    if (port === 443 || /^(https|websecure)$/i.test(portName)) return `https://${at.replace(/:443$/, '')}`;
    if (port === 80 || /^(http|web)$/i.test(portName)) return `http://${at.replace(/:80$/, '')}`;
    return at;
  });
}
