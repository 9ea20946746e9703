import { setTimeout as sleep } from 'node:timers/promises';
import { commaParts } from '../../../core/words.ts';
import type { ApiFact } from '../../../engine/fact.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import type { K3sNodeView } from '../../node-view/node-view.ts';
import { k3sSetting } from '../../node-view/written-settings.ts';
import { hasEnded, type ListedPod, podsIn, unfinishedPods } from '../../pods/listed-pod.ts';
import { isSlowToStart, type ListedEvent, listEvents } from '../../pods/pod-events.ts';
import { startGraceS } from '../../pods/pod-verdict.ts';
import { titleOf } from '../finding.ts';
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
      const [listed, enabled] = await Promise.all([listSettled(api), enabledAddons(setup, onHost)]);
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

/** The Job controller collects the changes of pods for a second. */
const controllerLagMs = 1500;

/** A status that is about to be written would look like one that has been wrong for long, so it gets a moment. */
async function listSettled(api: Api): Promise<ClusterWorkloads> {
  const list = async (): Promise<ClusterWorkloads> => {
    const [running, jobs, cronJobs, budgets] = await Promise.all([
      listRunning(api),
      api.list(listedJobs),
      api.list(listedCronJobs),
      unmetBudgets(api),
    ]);
    return { ...running, jobs, cronJobs, budgets };
  };
  const first = await list();
  if (!lagsBehind(first)) return first;
  await sleep(controllerLagMs);
  return list();
}

/** Neither a change of the scale nor the end of a pod leaves a time in its workload. */
function lagsBehind({ nowS, controllers, jobs = [], pods }: ClusterWorkloads): boolean {
  const withPods = new Set(pods.flatMap((pod) => (hasEnded(pod) ? [] : pod.workload)));
  const lagging = [
    ...controllers.filter((one) => !one.isObserved || (one.ready > 0 && !withPods.has(titleOf(one)))),
    ...jobs.filter((one) => one.active > 0 && !one.isIdle && !withPods.has(titleOf({ ...one, kind: 'Job' }))),
  ];
  return lagging.some(({ changedAtS }) => nowS - changedAtS >= startGraceS);
}

/** Without Jobs and budgets. @param namespace default: all */
export async function listRunning(api: Api, namespace?: string): Promise<ClusterWorkloads> {
  const [controllers, pods] = await Promise.all([
    listControllers(api, namespace),
    // `status --wait` would otherwise transfer all pods at each poll.
    api.list({ ...podsIn({ ...unfinishedPods, namespace }), staysWatched: true }),
  ]);
  // A ReplicaSet that a Deployment has adopted has no template hash to tell that by.
  const adopted = new Map(
    controllers.flatMap((one) => (one.owner.kind === 'Deployment' ? [[one.uid, one.owner]] : [])),
  );
  return {
    nowS: api.nowS(),
    controllers: controllers.filter(({ uid }) => !adopted.has(uid)),
    pods: pods.map((pod) => {
      const owner = adopted.get(pod.owner.uid);
      return owner ? { ...pod, workload: titleOf({ ...owner, namespace: pod.namespace }) } : pod;
    }),
  };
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
