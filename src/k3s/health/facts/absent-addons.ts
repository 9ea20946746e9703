import { sh } from '../../../core/shell.ts';
import type { AskOnHost, Fact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { chartStates, listCharts } from '../../charts/facts/helm-charts.ts';
import { startGraceS } from '../../pods/pod-verdict.ts';
import type { Controller } from './controllers.ts';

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

/** By their names in `packagedAddons`, the add-ons that k3s deploys, and whether it has had the time for that since it wrote their files. */
export async function enabledAddons(
  { folder, disabled }: AddonSetup,
  onHost: AskOnHost,
): Promise<EnabledAddons> {
  const lines = await onHost(addonFiles(folder));
  const enabled = Object.entries(packagedAddons).filter(
    ([, { file, component }]) => lines.includes(file) && !disabled.includes(component),
  );
  return new Map(enabled.map(([name, { file }]) => [name, lines.includes(`old ${file}`)]));
}

type EnabledAddons = ReadonlyMap<string, boolean>;

function addonFiles(folder: string): Fact<readonly string[]> {
  const files = Object.values(packagedAddons).map(({ file }) => file);
  return {
    key: `k3s:addon-files:${folder}`,
    sh: sh`for file in ${files}; do
  [ ! -e ${folder}/"$file" ] || [ -e ${folder}/"$file.skip" ] || echo "$file"
done
cd ${folder} 2> /dev/null && find ${files} -mmin ${`+${startGraceS / 60}`} 2> /dev/null | sed 's/^/old /'; true`,
    parse: ({ stdout }) => stdout.split('\n'),
    volatile: true,
  };
}

/** Needs no request while each add-on has its workload. */
export async function absentAddons(
  api: Api,
  enabled: EnabledAddons,
  controllers: readonly Controller[],
): Promise<readonly AbsentAddon[]> {
  const absent = [...enabled.keys()].filter(
    (name) => !controllers.some((one) => one.namespace === addonNamespace && one.name === name),
  );
  const states = absent.map(async (name): Promise<readonly AbsentAddon[]> => {
    const { addon } = packagedAddons[name] ?? {};
    const pending = await (addon === undefined ? chartProgress(api, name) : manifestProgress(api, addon));
    if (pending === notInstalled && enabled.get(name))
      return [{ name, reason: 'k3s has not installed it; its log says why', hasFailed: true }];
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
