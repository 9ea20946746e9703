import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { ApiFact, Fact } from '../../engine/fact.ts';
import {
  type ApiObject,
  apiPath,
  type Condition,
  conditionOf,
  secondsOf,
} from '../../kubernetes/api-object.ts';
import type { Api } from '../../kubernetes/api-reader.ts';
import type { HelmAttempts } from '../charts/chart-errors.ts';
import { attemptsOf, type HelmPod, helmPodOf } from '../charts/facts/helm-job-log.ts';
import { isSlowToStart, lastEvents } from '../facts/pod-events.ts';
import type { PodObject } from '../facts/pod-trouble.ts';
import { binaryPath } from '../rules/paths.ts';

/** k3s add-ons that have pods, by their file or directory in `server/manifests`. */
const addonsWithPods: Readonly<Record<string, string>> = {
  'coredns.yaml': 'coredns',
  'local-storage.yaml': 'local-path-provisioner',
  'metrics-server': 'metrics-server',
  'traefik.yaml': 'traefik',
};

export interface AddonPod {
  readonly name: string;
  readonly phase: string;
  readonly isReady: boolean;
  readonly ageS: number;
  /** Why a container waits (`ImagePullBackOff`) or the pod is not scheduled (`Unschedulable`); empty if nothing is wrong. */
  readonly reason: string;
  /** From its status or its last event. */
  readonly message: string;
  /** Of the pod of a Helm job. */
  readonly attempts?: HelmAttempts;
}

interface AddonDeployment {
  readonly desired: number;
  readonly available: number;
  /** Why the API refuses its pods. */
  readonly failure?: string | undefined;
}

export type AddonPods =
  /** The add-ons have run with this version and these nodes, and are not checked again. */
  | { readonly kind: 'ran' }
  | { readonly kind: 'unavailable'; readonly because: string }
  | {
      readonly kind: 'seen';
      /** Names in `addonsWithPods` whose files exist. */
      readonly enabled: readonly string[];
      /** By name. */
      readonly deployments: ReadonlyMap<string, AddonDeployment>;
      /** By HelmChart name: whether its install job has succeeded. */
      readonly charts: ReadonlyMap<string, boolean>;
      readonly pods: readonly AddonPod[];
    };

/** Cleared by a reboot. Outdated once the k3s binary is newer, because that ships newer add-ons. */
const ranMarker = '/run/k3s/fleet-addons-ran';

/** @param setup see `addonPods` */
export function recordAddonsRan(setup: string): ShellScript {
  return sh`mkdir -p /run/k3s && echo ${setup} > ${ranMarker}`;
}

/**
 * @param folder `server/manifests`
 * @param setup names the settings that start further pods when they change. The API is not queried once the add-ons have run with them
 */
export function addonPods(folder: string, setup: string): ApiFact<AddonPods> {
  return {
    key: `k3s:addon-pods:${folder}:${setup}`,
    read: async (api, onHost) => {
      const enabled = await onHost(uncheckedAddons(folder, setup));
      if (enabled === 'ran') return { kind: 'ran' };
      const none = { deployments: new Map(), charts: new Map(), pods: [] };
      return { kind: 'seen', enabled, ...(enabled.length === 0 ? none : await readWorkloads(api)) };
    },
    unavailable: ({ message }) => ({ kind: 'unavailable', because: message }),
    volatile: true,
  };
}

function uncheckedAddons(folder: string, setup: string): Fact<readonly string[] | 'ran'> {
  return {
    key: `k3s:unchecked-addons:${folder}:${setup}`,
    sh: sh`if [ ${ranMarker} -nt ${binaryPath} ] && read -r ran < ${ranMarker} && [ "$ran" = ${setup} ]; then echo ran; exit 0; fi
for one in ${Object.keys(addonsWithPods)}; do [ ! -e ${folder}/"$one" ] || echo "enabled $one"; done`,
    parse: ({ stdout }) =>
      stdout.startsWith('ran')
        ? 'ran'
        : linesOf(stdout, 'enabled').flatMap((file) => addonsWithPods[file] ?? []),
    volatile: true,
  };
}

/**
 * With `stagesDisabledAddons`, k3s writes the files of disabled add-ons at each start too, and deletes them in its first pass.
 * @param disabled the components in k3s' setting `disable`
 */
export function withoutDisabled(addons: AddonPods, disabled: readonly string[]): AddonPods {
  if (addons.kind !== 'seen') return addons;
  const names = disabled.map((component) => addonsWithPods[`${component}.yaml`] ?? addonsWithPods[component]);
  return { ...addons, enabled: addons.enabled.filter((addon) => !names.includes(addon)) };
}

type Workloads = Omit<Extract<AddonPods, { kind: 'seen' }>, 'kind' | 'enabled'>;

const namespace = 'kube-system';

export function listDeployments(
  api: Api,
  fieldSelector?: string,
): Promise<readonly (readonly [name: string, deployment: AddonDeployment])[]> {
  return api.list({
    path: apiPath('apps/v1', 'deployments', { namespace, fieldSelector }),
    pick: deploymentOf,
  });
}

/** The workloads of kube-system. */
export async function readWorkloads(api: Api): Promise<Workloads> {
  const [deployments, unfinished, charts = [], pods] = await Promise.all([
    listDeployments(api),
    api.list({ path: apiPath('batch/v1', 'jobs', { namespace }), pick: unfinishedJobOf }),
    api.listIfServed({ path: apiPath('helm.cattle.io/v1', 'helmcharts', { namespace }), pick: chartOf }),
    api.list({ path: apiPath('v1', 'pods', { namespace }), pick: podOf }),
  ]);
  const nowS = api.nowS();
  const isStuck = pods.some(({ isUnready, createdAtS }) => isUnready && isSlowToStart(createdAtS, nowS));
  const lastEvent = await lastEvents(api, isStuck, namespace);
  const otherHelmPods = (own: HelmPod): HelmPod[] => pods.flatMap(({ helm }) => (helm !== own && helm) || []);
  return {
    deployments: new Map(deployments),
    charts: new Map(charts.map(({ name, job }) => [name, job !== '' && !unfinished.includes(job)])),
    pods: pods.map(({ name, phase, isReady, reason, message, createdAtS, helm }) => {
      const event = lastEvent({ namespace, name, createdAtS }) ?? '';
      return {
        name,
        phase,
        isReady,
        ageS: Math.round(nowS - (createdAtS ?? nowS)),
        reason,
        // The status of a crash loop has only the length of the back-off.
        message: reason === 'CrashLoopBackOff' ? event || message : message || event,
        attempts: helm && attemptsOf(helm, otherHelmPods(helm)),
      };
    }),
  };
}

type DeploymentObject = ApiObject<
  { readonly replicas?: number },
  { readonly availableReplicas?: number; readonly conditions?: readonly Condition[] }
>;

function deploymentOf({ metadata, spec, status }: DeploymentObject): readonly [string, AddonDeployment] {
  const failure = firstLine(conditionOf(status?.conditions, 'ReplicaFailure')?.message) || undefined;
  return [
    metadata.name,
    { desired: spec?.replicas ?? 1, available: status?.availableReplicas ?? 0, failure },
  ];
}

function unfinishedJobOf({
  metadata,
  status,
}: ApiObject<unknown, { succeeded?: number }>): string | undefined {
  return status?.succeeded ? undefined : metadata.name;
}

function chartOf({ metadata, status }: ApiObject<unknown, { jobName?: string }>): {
  name: string;
  job: string;
} {
  return { name: metadata.name, job: status?.jobName ?? '' };
}

interface ListedPod extends Omit<AddonPod, 'ageS' | 'attempts'> {
  readonly createdAtS: number | undefined;
  /** It is on a node, and has not ended. */
  readonly isUnready: boolean;
  readonly helm: HelmPod | undefined;
}

function podOf(pod: PodObject): ListedPod {
  const { name, creationTimestamp } = pod.metadata;
  const { phase = '', conditions, initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const waiting = [...initContainerStatuses, ...containerStatuses].flatMap(
    ({ state }) => state?.waiting ?? [],
  );
  const scheduled = conditionOf(conditions, 'PodScheduled');
  const ready = conditionOf(conditions, 'Ready')?.status;
  return {
    name,
    phase,
    isReady: ready === 'True',
    isUnready: ready === 'False' && (phase === 'Pending' || phase === 'Running'),
    createdAtS: secondsOf(creationTimestamp),
    reason: waiting[0]?.reason || scheduled?.reason || '',
    message: firstLine(waiting.flatMap(({ message }) => message ?? []).join(' ') || scheduled?.message),
    helm: name.startsWith('helm-install-') ? helmPodOf(pod) : undefined,
  };
}

function firstLine(text = ''): string {
  return text.replace(/\n.*/s, '').trim();
}
