import { lacksRoute } from '../host/service-route.ts';
import { cidrText } from '../rules/cidr.ts';
import { networksOf } from '../rules/network-settings.ts';
import { autoFixed, type Found, type PreflightHost, warning } from './finding.ts';

/** Hosts whose own programs, and pods on the host's network, cannot connect to Services. */
export function serviceRouteFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  const settings = hosts.find(({ role }) => role === 'server')?.networks;
  // A server's config.yaml can name networks that the inventory lacks.
  const configured =
    settings?.services === undefined ? undefined : networksOf(settings).services.map(cidrText);
  return hosts.flatMap(({ host, facts, serviceRoutes, serviceNetworks = [] }) =>
    (configured ?? serviceNetworks).flatMap((network): readonly Found[] => {
      const coverage = serviceRoutes?.coverage.get(network);
      const lacks = `it has no route to the service network ${network}, so the host cannot connect to Services`;
      if (coverage?.blockedBy !== undefined)
        return [
          warning(
            'service-route',
            host,
            `its route "${coverage.blockedBy}" keeps the host from connecting to Services`,
            `Remove it (ip route delete ${coverage.blockedBy}), also from the network configuration.`,
          ),
        ];
      if (serviceNetworks.includes(network))
        return lacksRoute(coverage)
          ? [autoFixed('service-route', host, lacks, 'it adds a route that outlasts reboots')]
          : [];
      const hasDefault = (network.includes(':') ? facts.defaultIpv6 : facts.defaultIpv4) !== undefined;
      if (hasDefault || serviceRoutes === undefined) return [];
      return [
        warning(
          'service-route',
          host,
          `it has no default route, and needs a route to the service network ${network}, which is not in the inventory`,
          `Set "service_cidr: ${configured?.join(',')}": fleet up then adds the route if it is missing.`,
        ),
      ];
    }),
  );
}
