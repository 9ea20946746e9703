import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import type { HelmAttempts } from '../charts/chart-errors.ts';
import {
  condition,
  identity,
  jsonAt,
  kubectlGet,
  ObjectTable,
  type RowOf,
  stringAt,
  timeAt,
} from '../facts/kubectl-get.ts';
import { lastError } from '../facts/last-error.ts';
import { isLate, lastEventsIn, withPodEvents } from '../facts/pod-events.ts';
import { binaryPath } from '../rules/paths.ts';
import { attemptFields, attemptsOf } from './helm-attempts.ts';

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

const waiting = (part: string) =>
  stringAt(
    `.status.initContainerStatuses[*].state.waiting.${part}`,
    `.status.containerStatuses[*].state.waiting.${part}`,
  );

const items = new ObjectTable(
  {
    kind: identity.kind,
    name: identity.name,
    createdAtS: timeAt('.metadata.creationTimestamp'),
    desired: jsonAt('.spec.replicas', 1),
    available: jsonAt('.status.availableReplicas', 0),
    job: stringAt('.status.jobName'),
    succeeded: jsonAt('.status.succeeded', 0),
    ...attemptFields,
    ready: condition('Ready', 'status'),
    waitingReasons: waiting('reason'),
    schedulingReason: condition('PodScheduled', 'reason'),
    schedulingMessage: condition('PodScheduled', 'message'),
    message: stringAt(...waiting('message').paths, ...condition('ReplicaFailure', 'message').paths),
  },
  'item',
);

const isStuck = `${items.awk('ready').text} == "False" && ${items.awk('phase').text} ~ /Pending|Running/ && ${isLate(items.awk('createdAtS'))}`;

/** Lists the workloads of kube-system, for `parseWorkloads`. */
export const listWorkloads: ShellScript = sh`echo "now $(date +%s)"
items=$(${kubectlGet('deployments.apps,jobs.batch,pods,helmcharts.helm.cattle.io')} -n kube-system ${items.output}) || exit
printf '%s\\n' "$items" | ${withPodEvents(isStuck, 'kube-system')}`;

/**
 * @param folder `server/manifests`
 * @param setup names the settings that start further pods when they change. The API is not queried once the add-ons have run with them
 */
export function addonPods(folder: string, setup: string): Fact<AddonPods> {
  return {
    key: `k3s:addon-pods:${folder}:${setup}`,
    sh: sh`if [ ${ranMarker} -nt ${binaryPath} ] && read -r ran < ${ranMarker} && [ "$ran" = ${setup} ]; then echo ran; exit 0; fi
enabled=
for one in ${Object.keys(addonsWithPods)}; do [ ! -e ${folder}/"$one" ] || { echo "enabled $one"; enabled=yes; }; done
[ -n "$enabled" ] || exit 0
${listWorkloads}`,
    parse: (answer) => {
      const { stdout, code } = answer;
      if (stdout.startsWith('ran')) return { kind: 'ran' };
      return code === 0 ? parseWorkloads(stdout) : { kind: 'unavailable', because: lastError(answer) };
    },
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

export function parseWorkloads(stdout: string): Extract<AddonPods, { kind: 'seen' }> {
  const nowS = Number(linesOf(stdout, 'now')[0] ?? 0);
  const rows = items.rows(stdout);
  const ofKind = (kind: string) => rows.filter((row) => row.kind === kind);
  const deployments = new Map(
    ofKind('Deployment').map(({ name, desired, available, message }) => [
      name,
      { desired, available, failure: message || undefined },
    ]),
  );
  const unfinished = ofKind('Job').flatMap(({ name, succeeded }) => (succeeded === 0 ? name : []));
  const charts = new Map(
    ofKind('HelmChart').map(({ name, job }) => [name, job !== '' && !unfinished.includes(job)]),
  );
  const helmPods = ofKind('Pod').filter(({ name }) => name.startsWith('helm-install-'));
  const lastEvent = lastEventsIn(stdout);
  const pods = ofKind('Pod').map(
    (pod): AddonPod => ({
      name: pod.name,
      phase: pod.phase,
      isReady: pod.ready === 'True',
      ageS: Math.round(nowS - (pod.createdAtS ?? nowS)),
      reason: pod.waitingReasons.split(' ')[0] || pod.schedulingReason,
      message: causeOf(pod, lastEvent({ ...pod, namespace: 'kube-system' })),
      attempts: helmPods.includes(pod)
        ? attemptsOf(
            pod,
            helmPods.filter((other) => other !== pod),
          )
        : undefined,
    }),
  );
  const enabled = linesOf(stdout, 'enabled').flatMap((file) => addonsWithPods[file] ?? []);
  return { kind: 'seen', enabled, deployments, charts, pods };
}

/** The status of a crash loop has only the length of the back-off. */
function causeOf({ waitingReasons, message, schedulingMessage }: RowOf<typeof items>, event = ''): string {
  return waitingReasons.startsWith('CrashLoopBackOff')
    ? event || message
    : message || schedulingMessage || event;
}
