import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { Answer } from '../../../ssh/connection.ts';
import {
  annotation,
  condition,
  identity,
  jsonAt,
  kubectlGet,
  ObjectTable,
  stringAt,
} from '../../facts/kubectl-get.ts';
import { lastError } from '../../facts/last-error.ts';
import { isCreating, lastEventsIn, withPodEvents } from '../../facts/pod-events.ts';
import {
  chartAnnotation,
  jobLabel,
  newestReleases,
  releaseField,
  releaseInfoFunction,
} from './helm-charts.ts';
import { helmError, helmPodFields } from './helm-job-log.ts';

/** The progress of a HelmChart that fleet manages. */
export type HelmRun =
  | {
      readonly isThere: boolean;
      /** Whether the job belongs to the current spec. k3s creates a new job for each change. */
      readonly hasBegun: boolean;
      /** Whether the existing job has succeeded. */
      readonly isComplete: boolean;
      /** The status of the newest revision; empty without a release. */
      readonly status: string;
      /** The last error from Helm or Kubernetes; empty if there was none. */
      readonly error: string;
      /** What holds up the start of the job's pod. */
      readonly lastEvent?: string | undefined;
      /** How often Helm has failed in this job; 0 while it runs. */
      readonly failures: number;
      /** Whether the job of another chart is unfinished. Queried only after a failure. */
      readonly areOthersBusy: boolean;
    }
  | { readonly unavailable: string };

const objects = new ObjectTable(
  {
    kind: identity.kind,
    name: identity.name,
    uid: stringAt('.metadata.uid'),
    /** On a HelmChart: the uid of its job before fleet's last change. */
    previousJob: annotation(chartAnnotation),
    complete: condition('Complete', 'status'),
    ...helmPodFields,
    owner: stringAt('.metadata.ownerReferences[*].uid'),
    runningSince: stringAt('.status.containerStatuses[*].state.running.startedAt'),
    unscheduled: condition('PodScheduled', 'message'),
  },
  'object',
);

const jobs = new ObjectTable({ name: identity.name, succeeded: jsonAt('.status.succeeded', 0) }, 'job');

/**
 * Helm's error is in the release if one was created, else in the pod log.
 * @param namespace of the release
 */
export function helmRun(name: string, namespace: string): Fact<HelmRun> {
  return {
    key: `kubernetes:helm-run:${namespace}/${name}`,
    sh: sh`${releaseInfoFunction}
${helmError}
found=$(${kubectlGet('helmcharts.helm.cattle.io,jobs.batch,pods')} -n kube-system -l ${`${jobLabel}=${name}`} ${objects.output}) || exit 1
printf '%s\\n' "$found" | ${withPodEvents(isCreating, 'kube-system')}
release=$(${kubectlGet('secrets')} -n ${namespace} -l ${`owner=helm,name=${name}`} -L name,status,version --no-headers 2> /dev/null | awk '{ print "-", $0 }' | ${newestReleases})
echo "release $release"
case $release in
*' failed '*) release=\${release#* * }; told ${namespace} ${name} "\${release%% *}" ;;
*)
  printf '%s\\n' "$found" | awk -F '\\t' '${objects.awk('kind')} == "Pod" && ${objects.awk('phase')} != "Succeeded" && ${objects.awk('exitCodes')} ~ /[1-9]/ { print ${objects.awk('name')} }' | while read -r pod; do
    helm_error kube-system "$pod" | sed "s/^/log $pod /"
    ${kubectlGet('jobs.batch')} -A -l ${jobLabel} ${jobs.output} < /dev/null
  done ;;
esac; true`,
    parse: (answer) => parseHelmRun(answer, name),
    volatile: true,
  };
}

function parseHelmRun(answer: Answer, name: string): HelmRun {
  const { stdout, code } = answer;
  if (code !== 0) return { unavailable: lastError(answer) };
  const rows = objects.rows(stdout);
  const jobFor = (action: string) =>
    rows.find((row) => row.kind === 'Job' && row.name === `helm-${action}-${name}`);
  const chart = rows.find(({ kind }) => kind === 'HelmChart');
  const job = jobFor('install');
  const current = jobFor('delete') ?? job;
  // The pod of a replaced job may still be there, with its old failure.
  const pod = rows.find(({ kind, owner }) => kind === 'Pod' && owner === current?.uid) ?? objects.row('');
  const status = linesOf(stdout, 'release')[0]?.split(' ')[3] ?? '';
  const log = linesOf(stdout, `log ${pod.name}`).join('\n');
  const hasFailed = /[1-9]/.test(pod.exitCodes);
  const isStuck = /BackOff|Err/.test(pod.waitingReason) && !hasFailed;
  const unscheduled = pod.phase === 'Pending' ? pod.unscheduled : '';
  const podError = isStuck ? pod.waitingMessage || pod.waitingReason : unscheduled;
  return {
    isThere: chart !== undefined,
    hasBegun: job !== undefined && job.uid !== chart?.previousJob,
    isComplete: job?.complete === 'True',
    status,
    lastEvent: lastEventsIn(stdout)({ namespace: 'kube-system', name: pod.name }),
    failures: hasFailed && pod.runningSince === '' ? Number(pod.restarts) + 1 : 0,
    areOthersBusy: jobs.rows(stdout).some((other) => other.name !== current?.name && other.succeeded === 0),
    error:
      pod.phase === 'Succeeded' && status !== 'failed'
        ? ''
        : releaseField(stdout.split('\n'), 'because') || log || podError,
  };
}
