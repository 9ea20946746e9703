import type { ApiFact, AskOnHost } from '../../engine/fact.ts';
import { ApiFailure } from '../../kubernetes/api-failure.ts';
import { type ApiObject, apiPath, type StringMap } from '../../kubernetes/api-object.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import { noKubeconfig } from '../../kubernetes/relay-script.ts';
import {
  type AddonSetup,
  absentAddons,
  addonNamespace,
  enabledAddons,
} from '../health/facts/absent-addons.ts';
import { eventsFor, listRunning } from '../health/facts/cluster-workloads.ts';
import type { NotRunning } from '../health/finding.ts';
import { atPresent, notRunningIn } from '../health/not-running.ts';
import { dnsEndpoints } from '../network/probe/facts/excuses.ts';
import { readyNodes } from '../pods/pod-verdict.ts';
import { selects } from '../rules/selectors.ts';

/** The CoreDNS that k3s deploys. `off`: the user has turned it off, or taken it out of its Service. `pending`: it should run, and does not. */
export type DnsState =
  | { readonly kind: 'running' }
  | {
      readonly kind: 'off' | 'pending';
      readonly because: string;
      readonly hasFailed?: boolean;
      /** The nodes of its pods that are not ready. */
      readonly nodes?: readonly string[];
    };

const running: DnsState = { kind: 'running' };

export const dnsDisabled = { kind: 'off', because: 'CoreDNS is disabled' } as const satisfies DnsState;

type Deployment = ApiObject<
  { readonly replicas?: number; readonly template?: { readonly metadata?: { readonly labels?: StringMap } } },
  { readonly availableReplicas?: number }
>;

type Service = ApiObject<{ readonly selector?: StringMap }>;

interface CoreDns {
  readonly desired: number;
  readonly available: number;
  /** Of its pods. */
  readonly labels: StringMap;
}

const servicePath = apiPath('v1', 'services', { namespace: addonNamespace, name: 'kube-dns' });

const coreDnsPath = apiPath('apps/v1', 'deployments', {
  namespace: addonNamespace,
  fieldSelector: 'metadata.name=coredns',
});

function coreDnsOf({ spec, status }: Deployment): CoreDns {
  const labels = spec?.template?.metadata?.labels ?? {};
  return { desired: spec?.replicas ?? 1, available: status?.availableReplicas ?? 0, labels };
}

/** Why the Service will never lead to a pod of CoreDNS. */
function disconnection(
  { desired, available, labels }: CoreDns,
  service: Service | undefined,
): string | undefined {
  if (desired === 0) return 'CoreDNS is scaled to 0';
  // k3s creates the Service after the Deployment.
  if (available === 0) return undefined;
  if (service === undefined) return 'its Service was deleted; to create it again, run fleet restart';
  const matchLabels = service.spec?.selector;
  return matchLabels !== undefined && selects({ matchLabels }, labels)
    ? undefined
    : 'the Service kube-system/kube-dns does not select the pods of CoreDNS';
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
  const reading = Promise.all([
    api.list({ path: coreDnsPath, pick: coreDnsOf }),
    api.get<Service>(servicePath),
  ]);
  const found = await reading.catch((error: unknown) => {
    // The disk tells without the API whether CoreDNS is disabled, but only after the first start.
    if (error instanceof ApiFailure && error.relay?.code !== noKubeconfig) return error;
    throw error;
  });
  const [[coreDns], service] = found instanceof ApiFailure ? [[]] : found;
  const runs = coreDns !== undefined && coreDns.available > 0;
  const because = coreDns && disconnection(coreDns, service);
  if (runs && because === undefined) return running;
  // The user's own CoreDNS may have any Service.
  const isOverdue = (await enabledAddons(setup, onHost)).get('coredns');
  if (isOverdue === undefined) return runs ? running : dnsDisabled;
  if (found instanceof ApiFailure) throw found;
  // Other pods may serve the Service instead.
  if (because !== undefined)
    return (await dnsEndpoints(api)).length > 0 ? running : { kind: 'off', because, hasFailed: true };
  const listed = await listRunning(api, addonNamespace);
  const workloads = {
    ...listed,
    events: await eventsFor(api, listed, addonNamespace),
    absentAddons: await absentAddons(api, new Map([['coredns', isOverdue]]), listed.controllers),
  };
  const own = atPresent(notRunningIn(workloads, readyNodes)).find(isCoreDns);
  const nodes = listed.pods.flatMap(({ name, node, isReady }) =>
    name.startsWith('coredns-') && !isReady ? node : [],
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
