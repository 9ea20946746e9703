import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { Answer } from '../../../ssh/connection.ts';
import {
  annotation,
  condition,
  identity,
  kubectlGet,
  ObjectTable,
  stringAt,
} from '../../facts/kubectl-get.ts';
import { lastError } from '../../facts/last-error.ts';
import { isCreating, lastEventsIn, withPodEvents } from '../../facts/pod-events.ts';
import type { HelmFailure } from '../chart-errors.ts';
import {
  chartAnnotation,
  jobLabel,
  newestReleases,
  releaseField,
  releaseInfoFunction,
} from './helm-charts.ts';
import { attemptFields, attemptsOf, helmError, helmPodFields } from './helm-job-log.ts';

/** The progress of a HelmChart that fleet manages. */
export type HelmRun =
  | (HelmFailure & {
      readonly isThere: boolean;
      /** Whether the job belongs to the current spec. k3s creates a new job for each change. */
      readonly hasBegun: boolean;
      /** Whether the existing job has succeeded. */
      readonly isComplete: boolean;
      /** False if the error is one of the pod, before Helm has run. */
      readonly hasHelmFailed: boolean;
      /** What holds up the start of the job's pod. */
      readonly lastEvent?: string | undefined;
    })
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
    unscheduled: condition('PodScheduled', 'message'),
  },
  'object',
);

/** The pods of the other charts' jobs. Queried only after a failure. */
const others = new ObjectTable(attemptFields, 'other');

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
    ${kubectlGet('pods')} -A -l ${`${jobLabel},${jobLabel}!=${name}`} ${others.output} < /dev/null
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
    hasHelmFailed: hasFailed || status === 'failed',
    lastEvent: lastEventsIn(stdout)({ namespace: 'kube-system', name: pod.name }),
    ...attemptsOf(pod, others.rows(stdout)),
    // The running attempt may succeed.
    ...(pod.runningSince === '' ? {} : { failures: 0 }),
    error:
      pod.phase === 'Succeeded' && status !== 'failed'
        ? ''
        : releaseField(stdout.split('\n'), 'because') || log || podError,
  };
}
