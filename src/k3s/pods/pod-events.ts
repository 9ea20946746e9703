import { ApiFailure } from '../../kubernetes/api-failure.ts';
import { apiPath, secondsOf } from '../../kubernetes/api-object.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import type { ListedPod } from './listed-pod.ts';

/**
 * Only events say why a pod gets no sandbox or no volume, and what became of pods that are gone. A list of them is read from the datastore,
 * so it is requested only where something does not work. Source: pkg/kubelet/events in Kubernetes.
 */

/** These warnings repeat the pod's status, or keep no pod from starting. */
const idleWarnings = ['BackOff', 'FailedScheduling', 'DNSConfigForming', 'MissingClusterDNS'];

const usualStartS = 10;

/** The warning or the pull that holds a pod up. Events from before `createdAtS` are of an earlier pod with that name. */
export type LastEvent = (pod: Pick<ListedPod, 'namespace' | 'name' | 'createdAtS'>) => string | undefined;

interface EventObject {
  readonly involvedObject: Partial<Record<'kind' | 'namespace' | 'name' | 'uid' | 'fieldPath', string>>;
  readonly firstTimestamp?: string | null;
  readonly lastTimestamp?: string | null;
  readonly count?: number;
  /** The scheduler writes these two instead. */
  readonly eventTime?: string | null;
  readonly series?: { readonly count?: number; readonly lastObservedTime?: string };
  readonly type?: string;
  readonly reason?: string;
  readonly message?: string;
}

/** With its repetitions. Kubernetes keeps it for an hour after the last. */
export interface ListedEvent {
  /** Of its object. */
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** It is about a container that is no init container. */
  readonly isOfMainContainer: boolean;
  readonly isWarning: boolean;
  readonly reason: string;
  readonly message: string;
  /** Its first time, since when it has been repeated without a break, and its last time. */
  readonly firstAtS: number;
  readonly sinceS: number;
  readonly atS: number;
}

/** On average, for an event without a break. The back-off of a kubelet ends at five minutes, and so does the throttling of events. */
const repeatedWithinS = 600;

/** Whether a container waits for its sandbox, its volumes, its image or the init containers. */
export function awaitsCreation({ containers }: Pick<ListedPod, 'containers'>): boolean {
  return containers.some(({ reason }) => reason === 'ContainerCreating' || reason === 'PodInitializing');
}

export function isSlowToStart(pod: ListedPod, nowS: number): boolean {
  return awaitsCreation(pod) && nowS - pod.createdAtS > usualStartS;
}

/** A request that fails yields none. @param namespace default: all */
export async function listEvents(
  api: Api,
  fieldSelector: 'involvedObject.kind=Pod' | 'reason=FailedCreate',
  namespace?: string,
): Promise<readonly ListedEvent[]> {
  try {
    return await api.list({ path: apiPath('v1', 'events', { namespace, fieldSelector }), pick: listedEvent });
  } catch (error) {
    if (error instanceof ApiFailure) return [];
    throw error;
  }
}

/** Reads the events only if one of these pods is slow to start. @param namespace default: all */
export async function lastEvents(
  api: Api,
  pods: readonly ListedPod[],
  namespace?: string,
): Promise<LastEvent> {
  const isNeeded = pods.some((pod) => isSlowToStart(pod, api.nowS()));
  return lastEventAmong(isNeeded ? await listEvents(api, 'involvedObject.kind=Pod', namespace) : []);
}

export function lastEventAmong(events: readonly ListedEvent[]): LastEvent {
  // A pull or a start shows that the warnings before it are over. Within one second a start comes last, and a pull before a warning.
  const rank = ({ reason }: ListedEvent): number => (reason === 'Started' ? 2 : Number(reason !== 'Pulling'));
  const inOrder = events
    .filter(({ isWarning, reason }) =>
      isWarning ? !idleWarnings.includes(reason) : /^(?:Pulling|Started)$/.test(reason),
    )
    .sort((a, b) => a.atS - b.atS || rank(a) - rank(b));
  const last = new Map(inOrder.map((event) => [`${event.namespace}/${event.name}`, event]));
  return ({ namespace, name, createdAtS }) => {
    const event = last.get(`${namespace}/${name}`);
    return event === undefined || event.reason === 'Started' || event.atS < createdAtS
      ? undefined
      : event.message;
  };
}

export function listedEvent(event: EventObject): ListedEvent {
  const { kind = '', namespace = '', name = '', uid = '', fieldPath = '' } = event.involvedObject;
  const { series, type, reason = '', message = '' } = event;
  const atS = secondsOf(series?.lastObservedTime ?? event.lastTimestamp ?? event.eventTime) ?? 0;
  const firstAtS = secondsOf(event.firstTimestamp ?? event.eventTime) ?? atS;
  const repetitions = (series?.count ?? event.count ?? 1) - 1;
  return {
    kind,
    namespace,
    name,
    uid,
    isOfMainContainer: fieldPath.startsWith('spec.containers'),
    isWarning: type === 'Warning',
    reason,
    // These parts explain nothing. The prefix comes after ten events that differ in their message.
    message: message
      .replace(/^\(combined from similar events\): |rpc error: code = \w+ desc = | "[0-9a-f]{64}"/g, '')
      .replace(/\s*\n\s*/g, ' ')
      .trim(),
    firstAtS,
    sinceS: atS - firstAtS <= repetitions * repeatedWithinS ? firstAtS : atS,
    atS,
  };
}
