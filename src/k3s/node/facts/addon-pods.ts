import { dirname } from 'node:path/posix';
import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import { hasJustBegun } from '../../facts/just-begun.ts';
import { lastError } from '../../facts/last-error.ts';
import { binaryPath, kubectl } from '../../rules/paths.ts';

/** Add-ons of k3s with pods, by the file or folder in `server/manifests`. */
export const addonsWithPods: Readonly<Record<string, string>> = {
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
  /** Why a container waits (`ImagePullBackOff`) or no node takes the pod (`Unschedulable`); empty if nothing is wrong. */
  readonly reason: string;
  readonly message: string;
}

/** The state of k3s' own add-ons. */
export type AddonPods =
  /** They were seen to run since this release was installed, and are not looked at again. */
  | { readonly kind: 'ran' }
  | { readonly kind: 'unavailable'; readonly because: string }
  | {
      readonly kind: 'seen';
      /** Names in `addonsWithPods` whose files exist. */
      readonly enabled: readonly string[];
      /** Wanted and available replicas, by name of the Deployment. */
      readonly deployments: ReadonlyMap<string, { readonly wanted: number; readonly available: number }>;
      /** HelmCharts whose installation has begun. */
      readonly charts: ReadonlyMap<string, boolean>;
      readonly pods: readonly AddonPod[];
    };

/** Disappears at a reboot. A newer binary of k3s brings newer add-ons. */
export const addonsRanMark = '/run/k3s/fleet-addons-ran';

const fields = [
  '{.kind}',
  '{.metadata.name}',
  '{.metadata.creationTimestamp}',
  '{.spec.replicas}',
  '{.status.availableReplicas}',
  '{.status.jobName}',
  '{.status.phase}',
  '{.status.conditions[?(@.type=="Ready")].status}',
  '{.status.initContainerStatuses[*].state.waiting.reason}{.status.containerStatuses[*].state.waiting.reason}',
  '{.status.conditions[?(@.type=="PodScheduled")].reason}',
  '{.status.conditions[?(@.type=="PodScheduled")].message}',
  '{.status.initContainerStatuses[*].state.waiting.message}{.status.containerStatuses[*].state.waiting.message}',
].join('{"\\t"}');

/**
 * @param folder `server/manifests`
 * @param evenIfNew also asks a cluster that has begun within the last minute, whose add-ons are starting anyway: kubectl takes up to a
 * second there
 */
export function addonPods(folder: string, evenIfNew = true): Fact<AddonPods> {
  return {
    key: `k3s:addon-pods:${folder}:${evenIfNew}`,
    sh: sh`if [ ${addonsRanMark} -nt ${binaryPath} ]; then echo ran; exit 0; fi
enabled=
for one in ${Object.keys(addonsWithPods)}; do [ ! -e ${folder}/"$one" ] || { echo "enabled $one"; enabled=yes; }; done
[ -n "$enabled" ] || exit 0
${evenIfNew ? sh`` : sh`! ${hasJustBegun(dirname(folder))} || exit 0`}
echo "now $(date +%s)"
${kubectl} get deployments.apps,pods,helmcharts.helm.cattle.io -n kube-system --request-timeout=${scaled(10)}s -o jsonpath=${`{range .items[*]}item {""}${fields}{"\\n"}{end}`}`,
    parse: (answer) => {
      const { stdout, code } = answer;
      if (stdout.startsWith('ran')) return { kind: 'ran' };
      return code === 0 ? parseItems(stdout) : { kind: 'unavailable', because: lastError(answer) };
    },
    volatile: true,
  };
}

/**
 * k3s 1.36 writes the files of disabled add-ons at each start too, and deletes them in its first pass over the folder.
 * @param disabled the components in k3s' setting `disable`
 */
export function withoutDisabled(addons: AddonPods, disabled: readonly string[]): AddonPods {
  if (addons.kind !== 'seen') return addons;
  const names = disabled.map((component) => addonsWithPods[`${component}.yaml`] ?? addonsWithPods[component]);
  return { ...addons, enabled: addons.enabled.filter((addon) => !names.includes(addon)) };
}

function parseItems(stdout: string): AddonPods {
  const now = Number(linesOf(stdout, 'now')[0] ?? 0) * 1000;
  const deployments = new Map<string, { wanted: number; available: number }>();
  const charts = new Map<string, boolean>();
  const pods: AddonPod[] = [];
  for (const line of linesOf(stdout, 'item')) {
    const [kind, name = '', made = '', replicas, available, job, phase = '', ready, ...why] =
      line.split('\t');
    const [waiting = '', unscheduled = '', scheduling = '', message = ''] = why;
    if (kind === 'Deployment')
      deployments.set(name, { wanted: Number(replicas || 1), available: Number(available || 0) });
    if (kind === 'HelmChart') charts.set(name, job !== '');
    if (kind !== 'Pod') continue;
    pods.push({
      name,
      phase,
      isReady: ready === 'True',
      ageS: Math.round((now - Date.parse(made)) / 1000),
      reason: waiting.split(' ')[0] || unscheduled,
      message: message || scheduling,
    });
  }
  const enabled = linesOf(stdout, 'enabled').flatMap((file) => addonsWithPods[file] ?? []);
  return { kind: 'seen', enabled, deployments, charts, pods };
}
