import { describe, expect, it } from 'vitest';
import { type ServedAddress, servedAddresses } from '../../../../src/k3s/status/facts/served-addresses.ts';
import { readFrom } from '../../../kubernetes/api-with.ts';
import { ago } from '../../health/workload-objects.ts';

interface Desired {
  readonly spec: object;
  readonly status?: object;
  readonly annotations?: object;
}

async function addressesOf(kind: string, { spec, status, annotations }: Desired) {
  const metadata = { namespace: 'shop', name: 'shop', creationTimestamp: ago(30), annotations };
  const objects = [{ metadata, spec: { type: 'LoadBalancer', ...spec }, status }];
  const served = {
    '/api/v1/services': kind === 'Service' ? objects : [],
    '/apis/networking.k8s.io/v1/ingresses': kind === 'Ingress' ? objects : [],
  };
  return (await readFrom(served, servedAddresses)) as readonly ServedAddress[];
}

describe('where users reach what a cluster serves', () => {
  const at = (...ips: string[]) => ({ loadBalancer: { ingress: ips.map((ip) => ({ ip })) } });
  const urlsOf = async (kind: string, object: Desired) =>
    (await addressesOf(kind, object)).flatMap(({ urls }) => urls);
  const rules = [{ host: 'shop.example.org', http: { paths: [{ path: '/' }] } }];

  it.each<[string, Desired, readonly string[]]>([
    ['without TLS', { spec: { rules } }, ['http://shop.example.org']],
    [
      'with a certificate',
      { spec: { rules, tls: [{ hosts: ['shop.example.org'] }] } },
      ['https://shop.example.org'],
    ],
    [
      'with one for all names of the domain',
      { spec: { rules, tls: [{ hosts: ['*.example.org'] }] } },
      ['https://shop.example.org'],
    ],
    [
      'with one for another name',
      { spec: { rules, tls: [{ hosts: ['example.org'] }] } },
      ['http://shop.example.org'],
    ],
    ['with the default certificate', { spec: { rules, tls: [{}] } }, ['https://shop.example.org']],
    [
      "by Traefik's own annotation",
      { spec: { rules }, annotations: { 'traefik.ingress.kubernetes.io/router.tls': 'true' } },
      ['https://shop.example.org'],
    ],
    [
      'below a path',
      { spec: { rules: [{ host: 'example.org', http: { paths: [{ path: '/shop' }] } }] } },
      ['http://example.org/shop'],
    ],
    [
      'without a name, at the address of the controller',
      { spec: { rules: [{ http: { paths: [{ path: '/' }] } }] }, status: at('10.0.0.40') },
      ['http://10.0.0.40'],
    ],
  ])('an Ingress %s', async (_what, ingress, urls) => {
    expect(await urlsOf('Ingress', ingress)).toEqual(urls);
  });

  it.each<[readonly object[], readonly string[]]>([
    [
      [
        { name: 'web', port: 80 },
        { name: 'websecure', port: 443 },
      ],
      ['http://10.0.0.40', 'https://10.0.0.40'],
    ],
    [[{ name: 'https', port: 8443 }], ['https://10.0.0.40:8443']],
    [[{ port: 5432, protocol: 'TCP' }], ['10.0.0.40:5432']],
    [[{ name: 'dns', port: 53, protocol: 'UDP' }], ['10.0.0.40:53/udp']],
  ])('a load balancer with %j', async (ports, urls) => {
    expect(await urlsOf('Service', { spec: { ports }, status: at('10.0.0.40', '10.0.0.41') })).toEqual(urls);
  });

  it('an IPv6 address stands in brackets', async () => {
    const service = { spec: { ports: [{ port: 443 }] }, status: at('fd00::40') };
    expect(await urlsOf('Service', service)).toEqual(['https://[fd00::40]']);
  });

  it('a load balancer without an address has no place yet, and another Service none', async () => {
    expect(await addressesOf('Service', { spec: { ports: [{ port: 80 }] } })).toEqual([
      { kind: 'Service', namespace: 'shop', name: 'shop', urls: [], addresses: [], ageS: 30 },
    ]);
    expect(await addressesOf('Service', { spec: { type: 'ClusterIP' } })).toEqual([]);
  });
});
