import { setTimeout as sleep } from 'node:timers/promises';
import { commaParts } from '../../../core/words.ts';
import type { ApiFact } from '../../../engine/fact.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import type { K3sNodeView } from '../../node-view/node-view.ts';
import { k3sSetting } from '../../node-view/written-settings.ts';
import { type ListedPod, podsIn, unfinishedPods } from '../../pods/listed-pod.ts';
import { isSlowToStart, type ListedEvent, listEvents } from '../../pods/pod-events.ts';
import { startGraceS } from '../../pods/pod-verdict.ts';
import { outageLimitS } from '../outage.ts';
import { isOverdue } from '../runs.ts';
import { type AbsentAddon, type AddonSetup, absentAddons, enabledAddons } from './absent-addons.ts';
import { type Controller, listControllers } from './controllers.ts';
import { type CronJob, type Job, listedCronJobs, listedJobs } from './jobs.ts';
import { type UnmetBudget, unmetBudgets } from './unmet-budgets.ts';

/** What should run in a cluster. */
export interface ClusterWorkloads {
  /** The time on the server that answered, in seconds since 1970. */
  readonly nowS: number;
  readonly controllers: readonly Controller[];
  /** Without those that have completed. */
  readonly pods: readonly ListedPod[];
  readonly jobs?: readonly Job[];
  readonly cronJobs?: readonly CronJob[];
  readonly budgets?: readonly UnmetBudget[];
  /** Of pods, and of controllers that cannot create something. Empty while all runs. */
  readonly events?: readonly ListedEvent[];
  readonly absentAddons?: readonly AbsentAddon[];
}

export type WorkloadsReading = ClusterWorkloads | { readonly unavailable: string };

export function addonSetupOf(server: K3sNodeView): AddonSetup {
  return {
    folder: `${server.settings.k3sServerLocation}/server/manifests`,
    disabled: [
      ...commaParts(k3sSetting(server, 'disable') ?? ''),
      ...(installsCharts(server) ? [] : ['traefik']),
    ],
  };
}

export function installsCharts(server: K3sNodeView): boolean {
  return k3sSetting(server, 'disable-helm-controller') !== 'true';
}

export function clusterWorkloads(server: K3sNodeView): ApiFact<WorkloadsReading> {
  const setup = addonSetupOf(server);
  return {
    key: `k3s:cluster-workloads:${JSON.stringify(setup)}`,
    read: async (api, onHost) => {
      const [running, jobs, cronJobs, budgets, enabled] = await Promise.all([
        listRunning(api),
        api.list(listedJobs),
        api.list(listedCronJobs),
        unmetBudgets(api),
        enabledAddons(setup, onHost),
      ]);
      const listed = { ...running, jobs, cronJobs, budgets };
      const [events, absent] = await Promise.all([
        eventsFor(api, listed),
        absentAddons(api, enabled, listed.controllers),
      ]);
      return { ...listed, events, absentAddons: absent };
    },
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}

/** A controller acts within milliseconds. */
const controllerLagMs = 1000;

/** A change of the scale leaves no time in the object, so one that its controller has not seen gets a moment. @param namespace default: all */
export async function listRunning(api: Api, namespace?: string): Promise<ClusterWorkloads> {
  const list = async (): Promise<ClusterWorkloads> => {
    const [controllers, pods] = await Promise.all([
      listControllers(api, namespace),
      // `status --wait` would otherwise transfer all pods at each poll.
      api.list({ ...podsIn({ ...unfinishedPods, namespace }), staysWatched: true }),
    ]);
    return { nowS: api.nowS(), controllers, pods };
  };
  const first = await list();
  if (first.controllers.every((one) => one.isObserved || first.nowS - one.changedAtS < startGraceS))
    return first;
  await sleep(controllerLagMs);
  return list();
}

/** Lists those events that can matter to the verdict. @param namespace default: all */
export async function eventsFor(
  api: Api,
  { nowS, pods, controllers, jobs = [], cronJobs = [] }: ClusterWorkloads,
  namespace?: string,
): Promise<readonly ListedEvent[]> {
  const isNew = ({ hasBeenReady, mayEnd, createdAtS }: ListedPod): boolean =>
    !hasBeenReady && !mayEnd && nowS - createdAtS < outageLimitS;
  const lacksPods =
    controllers.some(({ ready, wanted }) => ready < wanted) ||
    jobs.some(({ hasEnded, isIdle, active }) => !hasEnded && !isIdle && active === 0) ||
    cronJobs.some((one) => isOverdue(one, nowS));
  const lists = await Promise.all([
    pods.some((pod) => isNew(pod) || isSlowToStart(pod, nowS)) ||
    controllers.some(({ ready, wanted }) => ready === 0 && wanted > 0)
      ? listEvents(api, 'involvedObject.kind=Pod', namespace)
      : [],
    lacksPods ? listEvents(api, 'reason=FailedCreate', namespace) : [],
  ]);
  return lists.flat();
}
