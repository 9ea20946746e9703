import { viewOf } from '../../engine/step.ts';
import { lacksRoute, serviceNetworks, serviceRoutesOf } from '../host/service-route.ts';
import { cidrText } from '../network/rules/cidr.ts';
import { networksOf } from '../network/rules/network-settings.ts';
import { networkSettingsOf } from './address-findings.ts';
import { configQueries } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { autoFixed, type Problem, warning } from './finding.ts';

/** Hosts whose own programs, and pods on the host's network, cannot connect to Services. */
export const serviceRouteCheck = defineCheck({
  name: 'service-route',
  seen: 'No route of the host covers a service network, usually because it has no default route of that IP family. A warning.',
  why: 'The kernel looks for a route before kube-proxy rewrites the address of a Service. Without one, programs on the host and pods on its network get "Network is unreachable", and so does the API server when it calls a webhook.',
  fix: '`fleet up` adds a route that outlasts reboots, and `fleet reset` removes it. The network must be in the inventory (`service_cidr`) unless it is the default.',
  onRunningNode: 'warning',
  queries: { ...configQueries, serviceRoutes: (_node, host) => serviceRoutesOf(host) },
  judgeAll(hosts) {
    const server = hosts.find(({ role }) => role === 'server');
    const settings = server && networkSettingsOf(server);
    // A server's config.yaml can name networks that the inventory lacks.
    const configured =
      settings?.services === undefined ? undefined : networksOf(settings).services.map(cidrText);
    return hosts.flatMap(({ host, inventoryHost, fleet, facts, serviceRoutes }) => {
      // Host preparation routes these if necessary.
      const routed = serviceNetworks(viewOf(inventoryHost, fleet), facts);
      return (configured ?? routed).flatMap((network): readonly Problem[] => {
        const coverage = serviceRoutes?.coverage.get(network);
        const lacks = `it has no route to the service network ${network}, so the host cannot connect to Services`;
        if (coverage?.blockedBy !== undefined)
          return [
            warning(
              host,
              `its route "${coverage.blockedBy}" keeps the host from connecting to Services`,
              `Remove it (ip route delete ${coverage.blockedBy}), also from the network configuration.`,
            ),
          ];
        if (routed.includes(network))
          return lacksRoute(coverage)
            ? [autoFixed(host, lacks, 'it adds a route that outlasts reboots')]
            : [];
        const hasDefault = (network.includes(':') ? facts.defaultIpv6 : facts.defaultIpv4) !== undefined;
        if (hasDefault || serviceRoutes === undefined) return [];
        const evidence = `it has no default route, and needs a route to the service network ${network}, which is not in the inventory`;
        const fix = `Set "service_cidr: ${configured?.join(',')}": fleet up then adds the route if it is missing.`;
        return [warning(host, evidence, fix)];
      });
    });
  },
});
