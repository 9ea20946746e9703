import { commaParts } from '../../../core/words.ts';
import type { ApiFact } from '../../../engine/fact.ts';
import type { K3sNodeView } from '../../node-view/node-view.ts';
import { k3sSetting } from '../../node-view/written-settings.ts';
import { type AbsentAddon, type AddonSetup, absentAddons, enabledAddons } from './absent-addons.ts';
import { type CronJobState, listCronJobs } from './cron-jobs.ts';
import { listWorkloadObjects, type WorkloadObject } from './workload-objects.ts';

/** What should run in a cluster. */
export interface ClusterWorkloads {
  /** The time on the server that answered, in seconds since 1970. */
  readonly nowS: number;
  readonly objects: readonly WorkloadObject[];
  readonly cronJobs?: readonly CronJobState[];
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
      const [objects, cronJobs, enabled] = await Promise.all([
        listWorkloadObjects(api),
        listCronJobs(api),
        enabledAddons(setup, onHost),
      ]);
      return { nowS: api.nowS(), objects, cronJobs, absentAddons: await absentAddons(api, enabled, objects) };
    },
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}
