import { urlHost } from '../../../core/host-address.ts';
import type { ApiFact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath, lastWriteS } from '../../../kubernetes/api-object.ts';

/** An Ingress or a service with a load balancer, and where users reach it. */
export interface ServedAddress {
  readonly kind: 'Ingress' | 'Service';
  readonly namespace: string;
  readonly name: string;
  /** `https://shop.example.org`; `10.0.0.40:5432` for a non-HTTP port. */
  readonly urls: readonly string[];
  /** The addresses that the load balancer or ingress controller has assigned; empty while pending. */
  readonly addresses: readonly string[];
  /** Since its last write. */
  readonly ageS: number;
}

interface IngressRule {
  readonly host?: string;
  readonly http?: { readonly paths?: readonly { readonly path?: string }[] };
}

type ServedObject = ApiObject<
  {
    readonly type?: string;
    readonly rules?: readonly IngressRule[];
    readonly tls?: readonly { readonly hosts?: readonly string[] }[];
    readonly ports?: readonly {
      readonly name?: string;
      readonly port?: number;
      readonly protocol?: string;
      readonly appProtocol?: string;
    }[];
  },
  {
    readonly loadBalancer?: {
      readonly ingress?: readonly { readonly ip?: string; readonly hostname?: string }[];
    };
  }
>;

/** Sorted by namespace and name. */
export const servedAddresses: ApiFact<readonly ServedAddress[] | { readonly unavailable: string }> = {
  key: 'kubernetes:served-addresses',
  read: async (api) => {
    const lists = await Promise.all([
      api.list({ path: apiPath('v1', 'services'), pick: balancerOf }),
      api.list({ path: apiPath('networking.k8s.io/v1', 'ingresses'), pick: ingressOf }),
    ]);
    const nameOf = ({ namespace, name, kind }: ServedAddress): string => `${namespace}/${name} ${kind}`;
    return lists
      .flat()
      .map(({ changedAtS, ...address }) => ({ ...address, ageS: api.nowS() - changedAtS }))
      .sort((one, other) => (nameOf(one) < nameOf(other) ? -1 : 1));
  },
  unavailable: ({ message }) => ({ unavailable: message }),
  volatile: true,
};

type Listed = Omit<ServedAddress, 'ageS'> & { readonly changedAtS: number };

function balancerOf(service: ServedObject): Listed | undefined {
  return service.spec?.type === 'LoadBalancer' ? listedOf('Service', service) : undefined;
}

function ingressOf(ingress: ServedObject): Listed {
  return listedOf('Ingress', ingress);
}

function listedOf(kind: Listed['kind'], object: ServedObject): Listed {
  const { metadata, status } = object;
  const addresses = (status?.loadBalancer?.ingress ?? []).flatMap(({ ip, hostname }) => ip ?? hostname ?? []);
  const urls = kind === 'Ingress' ? ingressUrls(object, addresses) : serviceUrls(object, addresses);
  return {
    kind,
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    urls,
    addresses,
    changedAtS: lastWriteS(metadata),
  };
}

/** An Ingress without a host answers at the address of its controller. */
function ingressUrls(ingress: ServedObject, [address]: readonly string[]): readonly string[] {
  const { rules = [] } = ingress.spec ?? {};
  const urls = (rules.length === 0 ? [{}] : rules).flatMap(({ host, http }: IngressRule) => {
    const name = host || (address && urlHost(address));
    if (name === undefined) return [];
    return `${isEncrypted(ingress, host) ? 'https' : 'http'}://${name}${onlyPath(http?.paths ?? [])}`;
  });
  return [...new Set(urls)];
}

function isEncrypted({ spec, metadata }: ServedObject, host = ''): boolean {
  const router = (key: string): string | undefined =>
    metadata.annotations?.[`traefik.ingress.kubernetes.io/router.${key}`];
  if (router('tls') === 'true' || router('entrypoints') === 'websecure') return true;
  const covered = (spec?.tls ?? []).map(({ hosts = [] }) => hosts);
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
  return (spec?.ports ?? []).map(({ name = '', port, protocol = 'TCP', appProtocol }) => {
    const at = `${urlHost(address)}:${port}`;
    if (protocol !== 'TCP') return `${at}/${protocol.toLowerCase()}`;
    const portName = appProtocol ?? name;
    if (port === 443 || /^(https|websecure)$/i.test(portName)) return `https://${at.replace(/:443$/, '')}`;
    if (port === 80 || /^(http|web)$/i.test(portName)) return `http://${at.replace(/:80$/, '')}`;
    return at;
  });
}
