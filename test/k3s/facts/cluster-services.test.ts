import { describe, expect, it, test } from 'vitest';
import {
  parseClusterServices,
  type ServedObject,
  type ServedSpec,
} from '../../../src/k3s/status/facts/cluster-services.ts';
import { servedAddresses } from '../../../src/k3s/status/facts/cluster-services-addresses.ts';
import { type Desired, nowS, served } from './served-objects.ts';

test('an API that does not answer has not said that there is nothing', () => {
  const stderr = 'Unable to connect to the server: net/http: TLS handshake timeout\n';
  expect(parseClusterServices({ code: 0, stdout: 'now 1800000000\nended 1\n', stderr })).toEqual({
    unavailable: 'Unable to connect to the server: net/http: TLS handshake timeout',
  });
});

describe('where users reach what a cluster serves', () => {
  const at = (...ips: string[]): ServedObject['status'] => ({
    loadBalancer: { ingress: ips.map((ip) => ({ ip })) },
  });
  const urlsOf = (...args: Parameters<typeof served>): readonly string[] =>
    servedAddresses({ nowS, objects: [served(...args)] }).flatMap(({ urls }) => urls);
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
    ["by Traefik's own annotation", { spec: { rules }, routerTls: 'true' }, ['https://shop.example.org']],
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
  ])('an Ingress %s', (_what, ingress, urls) => {
    expect(urlsOf('Ingress', 'shop', ingress)).toEqual(urls);
  });

  it.each<[ServedSpec['ports'], readonly string[]]>([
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
  ])('a load balancer with %j', (ports, urls) => {
    expect(urlsOf('Service', 'shop', { spec: { ports }, status: at('10.0.0.40', '10.0.0.41') })).toEqual(
      urls,
    );
  });

  it('an IPv6 address stands in brackets', () => {
    const service = { spec: { ports: [{ port: 443 }] }, status: at('fd00::40') };
    expect(urlsOf('Service', 'shop', service)).toEqual(['https://[fd00::40]']);
  });

  it('a load balancer without an address has no place yet', () => {
    const objects = [served('Service', 'shop', { spec: { ports: [{ port: 80 }] } })];
    expect(servedAddresses({ nowS, objects })).toEqual([
      { kind: 'Service', namespace: 'shop', name: 'shop', urls: [], addresses: [] },
    ]);
  });
});
