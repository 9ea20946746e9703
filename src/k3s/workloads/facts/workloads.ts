import { globMatcher } from '../../../core/glob.ts';
import type { ApiFact } from '../../../engine/fact.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import type { Collection } from '../../../kubernetes/collection.ts';
import { lastEvents } from '../../pods/pod-events.ts';
import type { WorkloadState } from '../workload-state.ts';
import { type ListedObjects, workloadCollections } from './listed-objects.ts';
import { longhornVolumes } from './longhorn.ts';
import { stateOf } from './state-of.ts';

export type WorkloadReading = WorkloadState | { readonly unavailable: string };

/**
 * The first reading of a run lists the collections, and the later ones follow their watches. The events are read while a pod is slow to
 * start.
 * @param exempt patterns of `namespace/name`: these workloads are left out
 */
export function workloadsFact(exempt: readonly string[], withLonghorn: boolean): ApiFact<WorkloadReading> {
  return {
    key: `kubernetes:workloads:${withLonghorn}:${exempt.join(' ')}`,
    read: async (api) => {
      const [listed, volumes] = await Promise.all([
        listObjects(api),
        withLonghorn ? longhornVolumes(api) : [],
      ]);
      const state = stateOf(listed, api.nowS(), await lastEvents(api, listed.pods));
      return withoutExempt({ ...state, workloads: [...state.workloads, ...volumes] }, exempt);
    },
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}

function withoutExempt(state: WorkloadState, exempt: readonly string[]): WorkloadState {
  const matchers = exempt.map(globMatcher);
  return { ...state, workloads: state.workloads.filter(({ name }) => !matchers.some((is) => is(name))) };
}

async function listObjects(api: Api): Promise<ListedObjects> {
  const named = Object.entries<Collection<unknown>>(workloadCollections);
  return Object.fromEntries(await Promise.all(named.map(async ([name, one]) => [name, await api.list(one)])));
}
