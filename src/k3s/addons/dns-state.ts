import type { ApiFact, AskOnHost } from '../../engine/fact.ts';
import { ApiFailure } from '../../kubernetes/api-failure.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import { noKubeconfig } from '../../kubernetes/relay-script.ts';
import {
  type AddonSetup,
  absentAddons,
  addonNamespace,
  enabledAddons,
} from '../health/facts/absent-addons.ts';
import { listWorkloadObjects } from '../health/facts/workload-objects.ts';
import { type NotRunning, notRunningIn } from '../health/not-running.ts';
import { dnsEndpoints } from '../network/probe/facts/excuses.ts';

/** The CoreDNS that k3s deploys. `off`: the user has turned it off. `pending`: it should run, and does not. */
export type DnsState =
  | { readonly kind: 'running' }
  | {
      readonly kind: 'off' | 'pending';
      readonly because: string;
      readonly hasFailed?: boolean;
      /** The nodes of its pods that are not ready. */
      readonly nodes?: readonly string[];
    };

export const dnsDisabled = { kind: 'off', because: 'CoreDNS is disabled' } as const satisfies DnsState;

type Deployment = ApiObject<{ readonly replicas?: number }, { readonly availableReplicas?: number }>;

const coreDnsPath = apiPath('apps/v1', 'deployments', {
  namespace: addonNamespace,
  fieldSelector: 'metadata.name=coredns',
});

function replicasOf({ spec, status }: Deployment): { desired: number; available: number } {
  return { desired: spec?.replicas ?? 1, available: status?.availableReplicas ?? 0 };
}

export function dnsState(setup: AddonSetup): ApiFact<DnsState> {
  return {
    key: `k3s:dns:${JSON.stringify(setup)}`,
    read: (api, onHost) => readState(api, setup, onHost),
    unavailable: ({ message }) => ({ kind: 'pending', because: `the API does not answer: ${message}` }),
    volatile: true,
  };
}

async function readState(api: Api, setup: AddonSetup, onHost: AskOnHost): Promise<DnsState> {
  const found = await api.list({ path: coreDnsPath, pick: replicasOf }).catch((error: unknown) => {
    // The disk tells without the API whether CoreDNS is disabled, but only after the first start.
    if (error instanceof ApiFailure && error.relay?.code !== noKubeconfig) return error;
    throw error;
  });
  if (!(found instanceof ApiFailure) && found.some(({ available }) => available > 0))
    return { kind: 'running' };
  if (!(await enabledAddons(setup, onHost)).includes('coredns')) return dnsDisabled;
  if (found instanceof ApiFailure) throw found;
  // Other pods may serve the Service instead.
  if (found[0]?.desired === 0)
    return (await dnsEndpoints(api)).length > 0
      ? { kind: 'running' }
      : { kind: 'off', because: 'CoreDNS is scaled to 0', hasFailed: true };
  const objects = await listWorkloadObjects(api, addonNamespace);
  const workloads = {
    nowS: api.nowS(),
    objects,
    absentAddons: await absentAddons(api, ['coredns'], objects),
  };
  const own = notRunningIn(workloads, new Set()).find(isCoreDns);
  const nodes = objects.flatMap(({ metadata, nodeName }) =>
    metadata.name.startsWith('coredns-') ? nodeName : [],
  );
  return {
    kind: 'pending',
    because: own?.reason ?? 'it is starting',
    hasFailed: own?.isStarting === false,
    nodes,
  };
}

export function isCoreDns({ namespace, name }: NotRunning): boolean {
  return namespace === addonNamespace && name === 'coredns';
}
