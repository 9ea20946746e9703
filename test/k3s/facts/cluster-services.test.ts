import { describe, expect, it, test } from 'vitest';
import {
  type ClusterServices,
  clusterServices,
  type ServedObject,
  type ServedSpec,
} from '../../../src/k3s/status/facts/cluster-services.ts';
import { servedAddresses } from '../../../src/k3s/status/facts/cluster-services-addresses.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { apiWith, readFrom, type Served } from '../../kubernetes/api-with.ts';
import { ago, type Desired, nowS, served } from './served-objects.ts';

const empty: Served = Object.fromEntries(
  [
    'apis/apps/v1/deployments',
    'apis/apps/v1/statefulsets',
    'apis/apps/v1/daemonsets',
    'api/v1/pods',
    'api/v1/services',
    'apis/networking.k8s.io/v1/ingresses',
  ].map((path) => [`/${path}`, []]),
);

const objectsIn = async (api: Parameters<typeof readFrom>[0]) =>
  ((await readFrom(api, clusterServices)) as ClusterServices).objects;

const pod = (name: string, status: object, metadata: object = {}) => ({
  metadata: { namespace: 'shop', name, creationTimestamp: ago(3600), ...metadata },
  spec: { nodeName: 'agent-1', restartPolicy: 'Always', containers: [{ env: [{ value: 'secret' }] }] },
  status,
});

test('an API that does not answer has not said that there is nothing', async () => {
  const failing = { ...empty, '/api/v1/pods': new ApiFailure('no TLS handshake in time') };
  expect(await readFrom(failing, clusterServices)).toEqual({ unavailable: 'no TLS handshake in time' });
});

test('healthy pods, Services without a load balancer and the rest of a spec are left out', async () => {
  const healthy = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
  const objects = await objectsIn({
    ...empty,
    '/api/v1/pods': [
      pod('unready', { phase: 'Running' }),
      pod('healthy', healthy),
      pod('restarted', { ...healthy, containerStatuses: [{ restartCount: 1 }] }),
      pod('released', healthy, { annotations: { 'fleet.k3s/released-template-hash': '5d8f' } }),
    ],
    '/api/v1/services': ['ClusterIP', 'LoadBalancer'].map((type) => ({
      metadata: { name: type },
      spec: { type },
    })),
  });
  expect(objects.map(({ metadata }) => metadata.name)).toEqual([
    'unready',
    'restarted',
    'released',
    'LoadBalancer',
  ]);
  expect(objects[0]).toEqual(served('Pod', 'unready', { status: { phase: 'Running' }, isReleased: false }));
  expect(objects[2]?.isReleased).toBe(true);
});

test.each([
  [5, undefined],
  [60, 'no volume'],
])('the event of a pod that is being created for %i s is %s', async (ageS, expected) => {
  const status = { containerStatuses: [{ state: { waiting: { reason: 'ContainerCreating' } } }] };
  const event = {
    involvedObject: { namespace: 'shop', name: 'web' },
    lastTimestamp: ago(1),
    type: 'Warning',
    message: 'no volume',
  };
  const pods = [pod('web', status, { creationTimestamp: ago(ageS) })];
  const [web] = await objectsIn(apiWith({ ...empty, '/api/v1/pods': pods, '/api/v1/events': [event] }, nowS));
  expect(web?.lastEvent).toBe(expected);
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
