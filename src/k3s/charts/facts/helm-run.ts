import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { Answer } from '../../../ssh/connection.ts';
import { lastError } from '../../facts/last-error.ts';
import { kubectl } from '../../rules/paths.ts';
import { chartMark, jobLabel, lined, newestReleases, releaseWords, tabbed, wordsOf } from './helm-charts.ts';
import { exitCodes, helmError } from './helm-job-log.ts';

/** How far k3s is with one HelmChart of fleet. */
export type HelmRun =
  | {
      readonly isThere: boolean;
      /** Whether the job is for the HelmChart as it is now. k3s makes a new one for each change. */
      readonly hasBegun: boolean;
      /** Whether the job that there is has ended well. */
      readonly isComplete: boolean;
      /** The status of the newest revision; empty without a release. */
      readonly status: string;
      /** What Helm or Kubernetes said of the last failure; empty if there was none. */
      readonly fault: string;
      /** How often Helm has failed in this job; 0 while it runs. */
      readonly failures: number;
      /** Whether the job of another chart is unfinished. Asked only after a failure. */
      readonly areOthersBusy: boolean;
    }
  | { readonly unavailable: string };

const fields = tabbed([
  '{.kind}',
  '{.metadata.name}',
  '{.metadata.uid}',
  `{.metadata.annotations.${chartMark.replace('.', '\\.')}}`,
  '{.status.conditions[?(@.type=="Complete")].status}',
  '{.status.phase}',
  '{.status.containerStatuses[*].restartCount}',
  '{.status.containerStatuses[*].state.waiting.reason}',
  '{.status.containerStatuses[*].state.waiting.message}',
  exitCodes,
  '{.metadata.ownerReferences[*].uid}',
  '{.status.containerStatuses[*].state.running.startedAt}',
  '{.status.conditions[?(@.type=="PodScheduled")].message}',
]);

const jobFields = tabbed(['{.metadata.name}', '{.status.succeeded}']);

/**
 * Helm's reason is in the release if it has made one, else in the log of its pod.
 * @param namespace of the release
 */
export function helmRun(name: string, namespace: string): Fact<HelmRun> {
  return {
    key: `kubernetes:helm-run:${namespace}/${name}`,
    sh: sh`${releaseWords}
${helmError}
get() { ${kubectl} get "$@" --request-timeout=${scaled(10)}s; }
found=$(get helmcharts.helm.cattle.io,jobs.batch,pods -n kube-system -l ${`${jobLabel}=${name}`} -o jsonpath=${lined('object', fields)}) || exit 1
printf '%s\\n' "$found"
release=$(get secrets -n ${namespace} -l ${`owner=helm,name=${name}`} -L name,status,version --no-headers 2> /dev/null | awk '{ print "-", $0 }' | ${newestReleases})
echo "release $release"
case $release in
*' failed '*) release=\${release#* * }; told ${namespace} ${name} "\${release%% *}" ;;
*)
  printf '%s\\n' "$found" | awk -F '\\t' '$1 == "object Pod" && $6 != "Succeeded" && $10 ~ /[1-9]/ { print $2 }' | while read -r pod; do
    helm_error kube-system "$pod" | sed "s/^/log $pod /"
    get jobs.batch -A -l ${jobLabel} -o jsonpath=${lined('job', jobFields)} < /dev/null
  done ;;
esac; true`,
    parse: (answer) => parseHelmRun(answer, name),
    volatile: true,
  };
}

/** The parser of `helmRun`. */
function parseHelmRun(answer: Answer, name: string): HelmRun {
  const { stdout, code } = answer;
  if (code !== 0) return { unavailable: lastError(answer) };
  const objects = linesOf(stdout, 'object').map((line) => line.split('\t'));
  const chart = objects.find(([kind]) => kind === 'HelmChart');
  const job = objects.find(([kind, called]) => kind === 'Job' && called === `helm-install-${name}`);
  const current = objects.find(([kind, called]) => kind === 'Job' && called === `helm-delete-${name}`) ?? job;
  // The pod of a replaced job may still be there, with its old failure.
  const pod = objects.find((object) => object[0] === 'Pod' && object[10] === current?.[2]);
  const status = linesOf(stdout, 'release')[0]?.split(' ')[3] ?? '';
  const [, podName, , , , phase, restarts, waiting = '', message = '', ...rest] = pod ?? [];
  const [codes = '', , runningSince, unscheduled = ''] = rest;
  const log = linesOf(stdout, `log ${podName}`).join('\n');
  const hasFailed = /[1-9]/.test(codes);
  const because = wordsOf(stdout.split('\n'), 'because');
  const hasBegun = job !== undefined && job[2] !== chart?.[3];
  const isStuck = /BackOff|Err/.test(waiting) && !hasFailed;
  return {
    isThere: chart !== undefined,
    hasBegun,
    isComplete: job?.[4] === 'True',
    status,
    failures: hasFailed && runningSince === '' ? Number(restarts) + 1 : 0,
    areOthersBusy: linesOf(stdout, 'job')
      .map((line) => line.split('\t'))
      .some(([called, succeeded]) => called !== current?.[1] && !succeeded),
    fault:
      phase === 'Succeeded' && status !== 'failed'
        ? ''
        : because || log || (isStuck ? message || waiting : phase === 'Pending' ? unscheduled : ''),
  };
}
