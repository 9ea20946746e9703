import { expect, test } from 'vitest';
import { type HostFacts, parseHostFacts } from '../../../src/ansible/facts/host.ts';
import { type ServiceRoutes, serviceRoutes } from '../../../src/k3s/host/facts/service-routes.ts';
import { k3sServiceRouteStep } from '../../../src/k3s/host/service-route.ts';
import { routeServiceText } from '../../../src/k3s/host/service-route-files.ts';
import { serviceRouteCheck } from '../../../src/k3s/preflight/service-route-findings.ts';
import { clausesOf } from '../../ansible/steps/planned.ts';
import { findingsOf } from '../preflight/checked-host.ts';
import { actionsIn, decided, nodesOf, settled } from '../rules/inventory-of.ts';

const facts: HostFacts = parseHostFacts({
  stdout: '===os\nID=debian\n===uname\nx86_64\n6.1.0\n#1\nn\n',
  stderr: '',
  code: 0,
});
const usual = '10.43.0.0/16';
const gateway = 'default via 10.0.0.1 dev eth0';
const own = `${usual} dev kube-fleet0 scope link metric 32000`;

/** @param listed the networks in fleet's unit, which is then enabled */
function routesOf(byNetwork: Record<string, readonly string[]>, listed?: readonly string[]): ServiceRoutes {
  const networks = Object.entries(byNetwork).flatMap(([network, routes]) => [
    `network ${network}`,
    ...routes.map((route) => `route ${route}`),
  ]);
  const unit = listed === undefined ? '' : routeServiceText({ init: 'systemd', ip: '/sbin/ip' }, listed);
  const lines = ['systemd', '/sbin/ip', ...(listed ? ['enabled', 'device'] : []), ...networks];
  return serviceRoutes([]).parse({
    stdout: `${lines.join('\n')}\n--- fleet: service ---\n${unit}`,
    stderr: '',
    code: 0,
  });
}

const route = (networks: string): string[] => [
  'write /etc/systemd/system/fleet-k3s-service-route.service (0644 root:root)',
  `route ${networks} to the device kube-fleet0`,
];
const dual = { cluster_cidr: '10.42.0.0/16,fd42::/48', service_cidr: `${usual},fd43::/112` };

test.each<[string, object, ServiceRoutes, string[]]>([
  ['a default route', {}, routesOf({ [usual]: [gateway], 'fd00:43::/112': [] }), []],
  [
    'a default route with several gateways',
    {},
    routesOf({ [usual]: ['default', 'nexthop via 10.0.0.1'] }),
    [],
  ],
  ['no route', {}, routesOf({ [usual]: [] }), route(usual)],
  ['a default route that rejects', {}, routesOf({ [usual]: ['unreachable default'] }), route(usual)],
  [
    'private networks are rejected',
    {},
    routesOf({ [usual]: [gateway, 'prohibit 10.0.0.0/8'] }),
    route(usual),
  ],
  ["an administrator's route", {}, routesOf({ [usual]: [`${usual} dev eth0 scope link`] }), []],
  ['a wider route', {}, routesOf({ [usual]: ['10.0.0.0/8 via 10.0.0.1 dev eth0'] }), []],
  ['a route that would win over the new one', {}, routesOf({ [usual]: [`blackhole ${usual}`] }), []],
  ['routes that cannot be listed', {}, routesOf({}), []],
  [
    'a custom network',
    { service_cidr: '10.96.0.0/12' },
    routesOf({ '10.96.0.0/12': [] }),
    route('10.96.0.0/12'),
  ],
  ['dual stack', dual, routesOf({ [usual]: [], 'fd43::/112': [] }), route(`${usual} and fd43::/112`)],
  [
    'dual stack with a default route for IPv4',
    dual,
    routesOf({ [usual]: [gateway], 'fd43::/112': ['unreachable default dev lo  metric -1  error -101'] }),
    route('fd43::/112'),
  ],
  ['a default route that came later', {}, routesOf({ [usual]: [gateway, own] }, [usual]), []],
  ['a route that was deleted', {}, routesOf({ [usual]: [] }, [usual]), route(usual)],
  ['a disabled service', {}, { ...routesOf({ [usual]: [own] }, [usual]), enabled: false }, route(usual)],
  [
    'the route of an earlier cluster',
    {},
    routesOf({ [usual]: [gateway] }, ['10.96.0.0/12']),
    ['remove fleet-k3s-service-route and the device kube-fleet0'],
  ],
])('%s', async (_, vars, routes, actions) => {
  const host = (await nodesOf({ vars: { ...vars } }))('s1');
  expect(actionsIn(decided(k3sServiceRouteStep, { facts, routes }, host))).toEqual(actions);
  if (actions.length > 0)
    expect(settled(k3sServiceRouteStep, { facts, routes }, host).verdict).toBe('unchanged');
});

test.each<[string, string | undefined, readonly string[], RegExp]>([
  ['a route', undefined, [own], /^$/],
  ['no route', undefined, [], /no route to the service network 10.43.0.0\/16.*fleet up will fix this/],
  ['a black hole', undefined, [gateway, `blackhole ${usual}`], /ip route delete blackhole 10.43.0.0\/16/],
  ["a network in the server's config.yaml", '10.96.0.0/12', [], /Set "service_cidr: 10.96.0.0\/12"/],
])('the finding for %s', async (_, services, routes, expected) => {
  const answers = {
    config: { text: services === undefined ? '' : `service-cidr: ${services}` },
    serviceRoutes: routesOf({ [usual]: routes }),
  };
  const found = (await findingsOf(serviceRouteCheck, [{ name: 's1', facts, answers }])).map(
    ({ evidence, fix }) => `${evidence} ${fix}`,
  );
  expect(found.join('\n')).toMatch(expected);
});

test.each<[string, ServiceRoutes]>([
  ['add a route to the service network', routesOf({ [usual]: [] })],
  ['update the route to the service network', { ...routesOf({ [usual]: [own] }, [usual]), enabled: false }],
  ['remove the route to the service network', routesOf({ [usual]: [gateway] }, ['10.96.0.0/12'])],
])('the plan says: %s', async (clause, routes) => {
  const plan = decided(k3sServiceRouteStep, { facts, routes }, (await nodesOf({}))('s1'));
  expect(clausesOf(k3sServiceRouteStep, {}, plan)).toEqual([clause]);
});
