import { sh } from '../../../core/shell.ts';
import type { AskOnHost, Fact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { chartStates, listCharts } from '../../charts/facts/helm-charts.ts';
import type { WorkloadObject } from './workload-objects.ts';

/** An add-on of k3s that has pods. */
interface PackagedAddon {
  /** In k3s' setting `disable`. */
  readonly component: string;
  /** Below `server/manifests`. */
  readonly file: string;
  /** The name of its Addon object. Absent for a chart. */
  readonly addon?: string;
}

export const addonNamespace = 'kube-system';

/** By the name of the Deployment. */
export const packagedAddons: Readonly<Record<string, PackagedAddon>> = {
  coredns: { component: 'coredns', file: 'coredns.yaml', addon: 'coredns' },
  'local-path-provisioner': {
    component: 'local-storage',
    file: 'local-storage.yaml',
    addon: 'local-storage',
  },
  'metrics-server': {
    component: 'metrics-server',
    file: 'metrics-server/metrics-server-deployment.yaml',
    addon: 'metrics-server-deployment',
  },
  traefik: { component: 'traefik', file: 'traefik.yaml' },
};

/** Where a server has its add-ons, and which of them the inventory turns off. */
export interface AddonSetup {
  /** `server/manifests` */
  readonly folder: string;
  /** With `stagesDisabledAddons`, k3s writes the files of these at each start too, and deletes them in its first pass. */
  readonly disabled: readonly string[];
}

/** An enabled add-on that has no workload. */
export interface AbsentAddon {
  readonly name: string;
  readonly reason: string;
  readonly hasFailed: boolean;
}

/** The names in `packagedAddons` that k3s deploys. */
export async function enabledAddons(
  { folder, disabled }: AddonSetup,
  onHost: AskOnHost,
): Promise<readonly string[]> {
  const files = await onHost(addonFiles(folder));
  return Object.entries(packagedAddons).flatMap(([name, { file, component }]) =>
    files.includes(file) && !disabled.includes(component) ? name : [],
  );
}

function addonFiles(folder: string): Fact<readonly string[]> {
  return {
    key: `k3s:addon-files:${folder}`,
    sh: sh`for file in ${Object.values(packagedAddons).map(({ file }) => file)}; do
  [ ! -e ${folder}/"$file" ] || [ -e ${folder}/"$file.skip" ] || echo "$file"
done`,
    parse: ({ stdout }) => stdout.split('\n'),
    volatile: true,
  };
}

/** Needs no request while each add-on has its workload. */
export async function absentAddons(
  api: Api,
  enabled: readonly string[],
  objects: readonly WorkloadObject[],
): Promise<readonly AbsentAddon[]> {
  const absent = enabled.filter(
    (name) =>
      !objects.some(
        ({ kind, metadata }) =>
          kind !== 'Pod' && metadata.namespace === addonNamespace && metadata.name === name,
      ),
  );
  const states = absent.map(async (name): Promise<readonly AbsentAddon[]> => {
    const { addon } = packagedAddons[name] ?? {};
    const pending = await (addon === undefined ? chartProgress(api, name) : manifestProgress(api, addon));
    if (pending !== undefined) return [{ name, ...pending }];
    const remedy = addon === undefined ? `delete the Job helm-install-${name}` : 'run fleet restart';
    return (await hasWorkload(api, name))
      ? []
      : [{ name, reason: `its Deployment was deleted; to create it again, ${remedy}`, hasFailed: true }];
  });
  return (await Promise.all(states)).flat();
}

type Progress = Omit<AbsentAddon, 'name'> | undefined;

const notInstalled: Progress = { reason: 'it is not installed yet', hasFailed: false };

async function manifestProgress(api: Api, name: string): Promise<Progress> {
  const path = apiPath('k3s.cattle.io/v1', 'addons', { namespace: addonNamespace, name });
  const addon = await api.get<ApiObject<{ readonly checksum?: string }>>(path);
  return addon?.spec?.checksum ? undefined : notInstalled;
}

async function chartProgress(api: Api, name: string): Promise<Progress> {
  const charts = (await chartStates(api, await listCharts(api))).filter(
    (chart) => chart.namespace === addonNamespace && [name, `${name}-crd`].includes(chart.name),
  );
  const failed = charts.find(({ state }) => state === 'failed');
  if (failed !== undefined)
    return { reason: `the chart ${failed.name} has failed: ${failed.reason}`, hasFailed: true };
  if (!charts.some((chart) => chart.name === name)) return notInstalled;
  const installing = charts.filter(({ state }) => state !== 'deployed');
  return installing.length === 0
    ? undefined
    : { reason: 'Helm is installing its chart', hasFailed: installing.some(({ isOverdue }) => isOverdue) };
}

/** Lists again, because the installation may just have ended. The values of a chart can rename its Deployment, or change its kind. */
async function hasWorkload(api: Api, name: string): Promise<boolean> {
  const pick = ({ metadata }: ApiObject): boolean =>
    [metadata.name, metadata.annotations?.['meta.helm.sh/release-name']].includes(name);
  const lists = ['deployments', 'daemonsets'].map((plural) =>
    api.list({
      path: apiPath('apps/v1', plural, { namespace: addonNamespace }),
      pick,
      onlyMetadata: true,
      isNeverWatched: true,
    }),
  );
  return (await Promise.all(lists)).flat().includes(true);
}
