import { oneLine } from '../../core/wording.ts';
import type { Shortfall } from './baseline.ts';
import { type Pod, titleOf, type Workload } from './workload-state.ts';

/** The messages about workloads that are not back. */

const mostNamedWorkloads = 5;

/** `Deployment shop/web has 1 of 2 replicas available (pod web-x on agent-1: it is starting)` */
export function shortfallText(all: readonly Shortfall[]): string {
  const named = all
    .toSorted((one, other) => one.available / one.required - other.available / other.required)
    .slice(0, mostNamedWorkloads)
    .map(({ workload, available, required }) =>
      workload.kind === 'Volume'
        ? `${titleOf(workload)} was healthy, and ${workload.problem}`
        : `${titleOf(workload)} has ${available} of ${required} replicas available (${causeOf(workload)})`,
    );
  const more = all.length > named.length ? [`and ${all.length - named.length} more`] : [];
  return oneLine([...named, ...more].join('; '));
}

function causeOf({ pods, problem, desired }: Workload): string {
  const rank = ({ isTerminating, isStarting }: Pod): number => (isTerminating ? 2 : Number(isStarting));
  const [pod] = pods
    .filter(({ isAvailable }) => !isAvailable)
    .sort((one, other) => rank(one) - rank(other) || one.ageS - other.ageS);
  if (problem !== '') return problem;
  if (pod !== undefined) return `pod ${pod.name}${pod.node && ` on ${pod.node}`}: ${pod.reason}`;
  return pods.length < desired
    ? 'its pods have not been created'
    : 'its status does not count all ready pods yet';
}

export function unreadableText({ unavailable }: { readonly unavailable: string }): string {
  return `the workloads cannot be listed: ${oneLine(unavailable)}`;
}
