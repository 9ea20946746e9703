import { touchesOfPath } from '../../ansible/facts/file.ts';
import { type HostFacts, hostFacts } from '../../ansible/facts/host.ts';
import { touchesOfUnit } from '../../ansible/facts/service.ts';
import { argumentsOf, choice } from '../../ansible/steps/arguments.ts';
import { run } from '../../ansible/steps/run-action.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { ask, askStable, type Fact } from '../../engine/fact.ts';
import { change, type HostView, type Plan, unchanged } from '../../engine/step.ts';
import { isInnerInterface } from '../facts/firewall.ts';
import { clusterNetworks } from '../network/cluster-networks.ts';
import { cidrText } from '../network/rules/cidr.ts';
import { networksOf } from '../network/rules/network-settings.ts';
import { rootFile } from '../node/root-files.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import {
  type Coverage,
  routeDevice,
  routeService,
  routeServicePaths,
  type ServiceRoutes,
  serviceRoutes,
} from './facts/service-routes.ts';
import { routedNetworksIn, routeServiceText } from './service-route-files.ts';

const args = argumentsOf([], {
  state: choice(
    ['present', 'absent'],
    "present (the default): adds a route to each service network that has none; absent: removes fleet's routes.",
  ),
});

interface Observed {
  readonly facts: HostFacts;
  readonly routes: ServiceRoutes;
}

/** The service networks in the inventory, or else the default of k3s, which is IPv6 on a host that has only IPv6. */
export function serviceNetworks(host: HostView, facts: HostFacts): readonly string[] {
  const hasIpv4 = facts.addresses.some(
    (one) => one.family !== 'ipv6' && one.scope === 'global' && !isInnerInterface(one.interface),
  );
  const settings = clusterNetworks(k3sNode(host), host.fleet, undefined, hasIpv4 ? undefined : facts);
  return networksOf(settings).services.map(cidrText);
}

/** Queries the routes to all networks that `serviceNetworks` can return. */
export function serviceRoutesOf(host: HostView): Fact<ServiceRoutes> {
  const settings = clusterNetworks(k3sNode(host), host.fleet);
  const networks = ([4, 6] as const).flatMap((family) => networksOf({ ...settings, family }).services);
  return serviceRoutes([...new Set(networks.map(cidrText))]);
}

/** Whether the host cannot connect to a network, and fleet's route would change that. */
export function lacksRoute(coverage: Coverage | undefined): boolean {
  return (
    coverage !== undefined && !coverage.byFleet && !coverage.byOthers && coverage.blockedBy === undefined
  );
}

const removeRoute = 'remove the route to the service network';

/**
 * The kernel looks for a route before kube-proxy's rules rewrite the address of a Service. A route stays when a default route appears,
 * because that may be there only for a maintenance.
 * @see https://docs.k3s.io/installation/airgap
 */
export const k3sServiceRouteStep = k3sStep<typeof args, Observed>({
  name: 'k3s_service_route',
  nodeEffect: 'live',
  summary:
    'The host has a route to the service networks, now and after a reboot. Only a host without a default route needs one.',
  does: ({ state }) => (state === 'absent' ? removeRoute : 'add a route to the service network'),
  args,
  examples: ['- k3s_service_route:\n', '- k3s_service_route: {state: absent}\n'],
  alters: ['routes'],
  look: ({ state }, host) => ({
    facts: askStable(hostFacts),
    routes: ask(state === 'absent' ? serviceRoutes([]) : serviceRoutesOf(host)),
  }),
  plan({ facts, routes }, { state }, host): Plan<Observed> {
    const listed = routedNetworksIn(routes.service);
    const networks = (state === 'absent' ? [] : serviceNetworks(host, facts)).filter(
      (network) => listed.includes(network) || lacksRoute(routes.coverage.get(network)),
    );
    return networks.length === 0 || routes.ip === '' ? planAbsent(routes) : planPresent(routes, networks);
  },
});

function planPresent(routes: ServiceRoutes, networks: readonly string[]): Plan<Observed> {
  const { init } = routes;
  const { file } = routeServicePaths[init];
  const service = routeServiceText(routes, networks);
  const missing = networks.filter((network) => routes.coverage.get(network)?.byFleet !== true);
  if (missing.length === 0 && service === routes.service && routes.enabled)
    return unchanged(`${routeService} routes ${networks.join(' and ')}`);
  const start =
    init === 'systemd'
      ? sh`systemctl daemon-reload; systemctl enable --quiet ${routeService}
systemctl restart ${routeService} || { journalctl --no-pager -o cat -n 8 -u ${routeService} >&2; exit 1; }`
      : sh`rc-update add ${routeService} default; rc-service ${routeService} restart`;
  return change(
    missing.length > 0
      ? `the host needs a route to the service network ${missing.join(' and ')}`
      : `${routeService} is out of date, or does not start at boot`,
    [
      rootFile(file, service, init === 'systemd' ? '0644' : '0755'),
      run(`route ${networks.join(' and ')} to the device ${routeDevice}`, sh`set -e; ${start}`),
    ],
    {
      does: missing.length === 0 ? ['update the route to the service network'] : undefined,
      diff:
        service === routes.service
          ? []
          : [{ subject: file, before: routes.service || undefined, after: service }],
      shortDiff: missing.map((after) => ({ subject: 'route', before: undefined, after })),
      after: { routes: withService(routes, service) },
      touches: touchesOf(routes),
    },
  );
}

function planAbsent(routes: ServiceRoutes): Plan<Observed> {
  if (routes.service === '' && !routes.enabled && !routes.hasDevice)
    return unchanged('the host needs no route from fleet');
  const { file, link } = routeServicePaths[routes.init];
  const removeFiles = sh`rm -f ${[link, file]}`;
  const stop: ShellScript =
    routes.init === 'systemd'
      ? sh`systemctl stop ${routeService} 2> /dev/null; systemctl reset-failed ${routeService} 2> /dev/null
${removeFiles}; systemctl daemon-reload`
      : sh`rc-service ${routeService} stop 2> /dev/null; ${removeFiles}`;
  const script = sh`${stop}
[ ! -e /sys/class/net/${routeDevice} ] || ip link delete ${routeDevice}`;
  return change(
    "the host no longer needs fleet's route to the service network",
    [{ ...run(`remove ${routeService} and the device ${routeDevice}`, script), danger: 'none' }],
    { does: [removeRoute], after: { routes: withService(routes, '') }, touches: touchesOf(routes) },
  );
}

function withService(routes: ServiceRoutes, service: string): ServiceRoutes {
  const networks = routedNetworksIn(service);
  const coverage = [...routes.coverage].map(
    ([network, one]) => [network, { ...one, byFleet: networks.includes(network) }] as const,
  );
  const isPresent = service !== '';
  return { ...routes, service, enabled: isPresent, hasDevice: isPresent, coverage: new Map(coverage) };
}

function touchesOf({ init }: ServiceRoutes): readonly string[] {
  return [...touchesOfUnit(routeService), ...touchesOfPath(routeServicePaths[init].file)];
}
