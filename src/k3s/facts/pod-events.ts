import { ApiFailure } from '../../kubernetes/api-failure.ts';
import { apiPath, secondsOf } from '../../kubernetes/api-object.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import type { PodStatus } from './pod-trouble.ts';

/** Only its events say why a pod gets no sandbox or no volume. Source: pkg/kubelet/events in Kubernetes. */

/** These warnings repeat the pod's status, or keep no pod from starting. */
const idleWarnings = ['BackOff', 'FailedScheduling', 'DNSConfigForming', 'MissingClusterDNS'];

/** A list of events is read from the datastore, so it is requested only for a pod that is older. */
const usualStartS = 10;

/** The warning or the pull that holds a pod up. Events from before `createdAtS` are of an earlier pod with that name. */
export type LastEvent = (pod: {
  readonly namespace: string;
  readonly name: string;
  readonly createdAtS?: number | undefined;
}) => string | undefined;

interface EventObject {
  readonly involvedObject: { readonly namespace?: string; readonly name?: string };
  readonly lastTimestamp?: string | null;
  readonly type?: string;
  readonly reason?: string;
  readonly message?: string;
}

interface PodEvent {
  /** `namespace/name` */
  readonly pod: string;
  readonly atS: number | undefined;
  readonly reason: string;
  readonly message: string;
}

export function isSlowToStart(createdAtS: number | undefined, nowS: number): boolean {
  return nowS - (createdAtS ?? 0) > usualStartS;
}

/** Whether a container waits for its sandbox, its volumes, its image or the init containers. */
export function awaitsCreation({ initContainerStatuses = [], containerStatuses = [] }: PodStatus): boolean {
  return [...initContainerStatuses, ...containerStatuses].some(({ state }) =>
    ['ContainerCreating', 'PodInitializing'].includes(state?.waiting?.reason ?? ''),
  );
}

/**
 * Events only explain, so a failed request yields none.
 * @param isNeeded whether any pod is stuck: a list of events is read from the datastore
 * @param namespace default: all
 */
export async function lastEvents(api: Api, isNeeded: boolean, namespace?: string): Promise<LastEvent> {
  const fieldSelector = [
    'involvedObject.kind=Pod',
    ...idleWarnings.map((reason) => `reason!=${reason}`),
  ].join();
  const all = isNeeded
    ? await api
        .list({ path: apiPath('v1', 'events', { namespace, fieldSelector }), pick: eventOf })
        .catch(noneIfRefused)
    : [];
  // Within one second a start comes last, and a pull before a warning.
  const rank = ({ reason }: PodEvent): number => (reason === 'Started' ? 2 : Number(reason !== 'Pulling'));
  const inOrder = [...all].sort((a, b) => (a.atS ?? 0) - (b.atS ?? 0) || rank(a) - rank(b));
  const last = new Map(inOrder.map((event) => [event.pod, event]));
  return ({ namespace, name, createdAtS = 0 }) => {
    const event = last.get(`${namespace}/${name}`);
    const isOver =
      event === undefined || event.reason === 'Started' || (event.atS ?? createdAtS) < createdAtS;
    return isOver ? undefined : event.message;
  };
}

function eventOf({
  involvedObject,
  lastTimestamp,
  type,
  reason = '',
  message = '',
}: EventObject): PodEvent | undefined {
  // A pull or a start shows that the warnings before it are over.
  if (type !== 'Warning' && reason !== 'Pulling' && reason !== 'Started') return undefined;
  return {
    pod: `${involvedObject.namespace}/${involvedObject.name}`,
    atS: secondsOf(lastTimestamp),
    reason,
    // These parts explain nothing. The prefix comes after ten events that differ in their message.
    message: message
      .replace(/^\(combined from similar events\): |rpc error: code = \w+ desc = | "[0-9a-f]{64}"/g, '')
      .replace(/\s*\n\s*/g, ' ')
      .trim(),
  };
}

function noneIfRefused(error: unknown): readonly never[] {
  if (error instanceof ApiFailure) return [];
  throw error;
}
