import { podLines, short } from '../../ui/status-services.ts';
import type { ClusterSeen } from './observe-cluster.ts';

const inWords = {
  installing: 'is being installed',
  failed: 'has failed',
  removing: 'is being uninstalled',
} as const;

/** What keeps a cluster from being well, in the order of `fleet status`. Empty if all of it is. */
export function missingIn(seen: ClusterSeen): readonly string[] {
  const { nodes, services, servicesError, apiAnswers, api } = seen;
  return [
    ...nodes.flatMap(({ host, ready, reason, error }) => {
      if (error !== undefined) return `${host} does not answer`;
      if (ready === true || (ready === undefined && !apiAnswers)) return [];
      return reason === undefined ? `the state of ${host} is unknown` : `${host} is not ready: ${reason}`;
    }),
    ...(apiAnswers ? [] : ['no API server answers']),
    ...api.virtual.flatMap(({ address, heldBy }) =>
      heldBy?.length === 1
        ? []
        : `${address} is on ${heldBy && heldBy.length > 1 ? 'several servers' : 'no server'}`,
    ),
    ...(servicesError === undefined ? [] : [`the API does not tell what runs: ${servicesError}`]),
    ...(services?.charts ?? []).flatMap(({ name, state, reason }) =>
      state === 'deployed'
        ? []
        : `the chart ${name} ${inWords[state]}${reason === '' ? '' : `: ${short(reason)}`}`,
    ),
    ...(services?.manifests ?? []).flatMap(({ name, state, reason }) =>
      state === 'applied'
        ? []
        : `the manifest ${name} ${state === 'failed' ? `has failed: ${short(reason)}` : 'is not applied yet'}`,
    ),
    ...podLines(services?.pods ?? []),
    ...(services?.addresses ?? []).flatMap(({ kind, namespace, name, addresses }) =>
      kind === 'Service' && addresses.length === 0
        ? `the load balancer ${namespace}/${name} has no address`
        : [],
    ),
  ];
}
