import { scaled } from '../../core/timeout-factor.ts';
import type { Action, DelayWatch, Wait } from '../../engine/action.ts';
import { apiPath } from '../../kubernetes/api-object.ts';
import { type ApiWrite, type ApiWrites, create, deletion, mergePatch } from '../../kubernetes/api-write.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { waitOnApi } from '../node/wait-obstacles.ts';
import { objectReady } from '../rules/object-readiness.ts';
import { isFinal, isHelmTimeout, isPermanent, retryReason } from './chart-errors.ts';
import { deleteSecrets, putSecret } from './chart-secrets.ts';
import { type NextSpec, policy, removedFields } from './chart-spec.ts';
import { accessSecretName, type DesiredChart, type SecretData } from './desired-chart.ts';
import { chartInstallFailed, chartNotRunning } from './error-codes.ts';
import {
  awaitedAnnotation,
  chartAnnotation,
  chartApiVersion,
  chartsPath,
  type HelmChart,
  unmanagedAnnotation,
} from './facts/helm-charts.ts';
import { jobLabel } from './facts/helm-job-log.ts';
import { revisionsPath } from './facts/helm-releases.ts';
import { type HelmJob, type HelmRun, helmRun, readHelmJob } from './facts/helm-run.ts';
import { helmWorkloads, troubledPods } from './facts/helm-workloads.ts';
import { preparation } from './preparation.ts';
import { protectRelease } from './release-data.ts';

/** The value of `chartAnnotation` if a change of the chart has found no job. */
const noJob = 'none';

/** Installs, upgrades or retries a chart, and waits for the result. */
export function chartActions(
  desired: DesiredChart,
  next: NextSpec,
  there: HelmChart | undefined,
  isSame: boolean,
  delay: DelayWatch,
): readonly Action[] {
  const { chart } = desired;
  const { name } = chart;
  return [
    ...(there?.state === 'installing' ? [idleWait(chart, delay)] : []),
    protectRelease(chart),
    preparation(`the Helm job of ${name} to be ready for a change`, async (api) =>
      beforeChange(name, there, await readHelmJob(api, name)),
    ),
    {
      kind: 'request',
      what:
        there === undefined
          ? `install the chart ${name}`
          : isSame
            ? `try the chart ${name} again`
            : `upgrade the chart ${name}`,
      danger: 'none',
      writes: chartWrites(desired, next, there),
    },
    ...installWaits(chart, delay),
  ];
}

/** Updates the repository credentials without triggering an upgrade. */
export function loginAction(chart: string, access: SecretData): Action {
  return {
    kind: 'request',
    what: `write the login for the repository of ${chart}`,
    writes: [putSecret(accessSecretName(chart), chart, access)],
  };
}

/** Waits for Helm, and then for the pods. */
export function installWaits(chart: Chart, delay: DelayWatch): readonly Action[] {
  return [installWait(chart, delay), ...(chart.wait ? runningWaits(chart, delay) : [])];
}

/** Waits for the pods of a chart that is installed. */
export function runningWaits(chart: Chart, delay: DelayWatch): readonly Action[] {
  return [runningWait(chart, delay), clearAwaited(chart)];
}

/** What is left to do so that the wait after a change can tell the new job from an old one. */
function beforeChange(name: string, there: HelmChart | undefined, job: HelmJob): ApiWrites {
  // A job that has outlived an earlier chart of this name.
  if (!job.isThere) return job.uid === undefined ? [] : [deleteJob(name)];
  if (there === undefined) return [];
  if (there.state !== 'deployed') return stopJob(name, job);
  const uid = job.uid ?? noJob;
  return job.previousUid === uid ? [] : [annotate(name, { [chartAnnotation]: uid })];
}

function chartWrites(
  { chart, secretValues, access }: DesiredChart,
  { spec: next, newSecret }: NextSpec,
  there: HelmChart | undefined,
): ApiWrites {
  const { name } = chart;
  const labels = { [jobLabel]: name };
  const annotations = {
    ...(there?.state === 'deployed' ? {} : { [chartAnnotation]: noJob }),
    ...(chart.wait ? { [awaitedAnnotation]: 'yes' } : {}),
  };
  const spec = { ...next, ...policy };
  return [
    [
      ...(newSecret === undefined || secretValues === undefined
        ? []
        : [putSecret(newSecret, name, secretValues)]),
      ...(access === undefined ? [] : [putSecret(accessSecretName(name), name, access)]),
    ],
    deleteFailedRevisions(chart),
    // Fields that this k3s version does not know are dropped.
    there === undefined
      ? create(chartsPath(), {
          apiVersion: chartApiVersion,
          kind: 'HelmChart',
          metadata: { name, namespace: 'kube-system', labels, annotations },
          spec,
        })
      : mergePatch(chartsPath({ name }), {
          metadata: {
            labels,
            annotations: { [awaitedAnnotation]: null, [unmanagedAnnotation]: null, ...annotations },
          },
          spec: { ...removedFields(spec, there), ...spec },
        }),
    newSecret === undefined ? [] : deleteSecrets(name, [newSecret, accessSecretName(name)]),
  ];
}

/**
 * Deletes failed revisions, which block k3s. Helm then resumes from the last good revision, or installs again and adopts the existing
 * objects. Nothing is uninstalled.
 */
function deleteFailedRevisions(chart: Chart): ApiWrite {
  return deletion(revisionsPath(chart, 'failed'));
}

/**
 * Pauses k3s' controller for the chart, and then deletes its job. Otherwise a failing job would restart with the old settings.
 * @returns no write once its pods are gone too
 */
function stopJob(name: string, { isPaused, uid, hasPods }: HelmJob): ApiWrites {
  if (isPaused && uid === undefined && !hasPods) return [];
  const pods = apiPath('v1', 'pods', { namespace: 'kube-system', labelSelector: `${jobLabel}=${name}` });
  return [
    isPaused ? [] : annotate(name, { [unmanagedAnnotation]: 'fleet' }),
    deleteJob(name),
    deletion(pods),
  ];
}

function deleteJob(chart: string): ApiWrite {
  return deletion(apiPath('batch/v1', 'jobs', { namespace: 'kube-system', name: `helm-install-${chart}` }));
}

/** The next stage of a retry with an unchanged spec. */
function retryWrites(chart: Chart, job: HelmJob): ApiWrites {
  const stop = stopJob(chart.name, job);
  if (stop.length > 0) return stop;
  return [deleteFailedRevisions(chart), annotate(chart.name, { [unmanagedAnnotation]: null })];
}

function annotate(name: string, annotations: Readonly<Record<string, string | null>>): ApiWrite {
  return mergePatch(chartsPath({ name }), { metadata: { annotations } });
}

/** Added to Helm's timeout, for pulling the job's image and the chart. */
const startsWithinS = 300;
/** The delay between retries, so that the chart's dependencies can start. */
const retryEveryMs = 10_000;
/** k3s creates no new job if a change does not affect Helm, so stop waiting for one after this time. */
const beginsWithinMs = 60_000;

function installWait(chart: Chart, delay: DelayWatch): Wait {
  let retryAt = 0;
  let since: number | undefined;
  let isApiAway = false;
  return waitOnApi({
    what: `Helm to install ${chart.name}`,
    fact: helmRun(chart.name, chart.namespace),
    holds: (run) => {
      since ??= Date.now();
      isApiAway = 'unavailable' in run;
      if ('unavailable' in run) return run.unavailable;
      const isInstalled = run.isComplete && run.status === 'deployed' && !run.isPaused;
      if (isInstalled && (run.hasBegun || Date.now() - since > scaled(beginsWithinMs))) return true;
      return progressOf(run);
    },
    hopeless: (run) => {
      if ('unavailable' in run || !run.hasBegun || run.error === '') return undefined;
      // Helm's own timeout runs on during an import.
      return (delay.current === undefined ? isFinal(run) : isPermanent(run.error)) ? run.error : undefined;
    },
    retry: (run) => {
      if ('unavailable' in run) return undefined;
      if (run.isPaused) return retryWrites(chart, run);
      if (!run.hasBegun) return undefined;
      // After the import, a new job has all of its attempts.
      const hasUsedAttempts = delay.current !== undefined && run.error !== '' && isFinal(run);
      if (run.status !== 'failed' && !hasUsedAttempts) return undefined;
      const now = Date.now();
      if (now < retryAt) return undefined;
      retryAt = now + retryEveryMs;
      return retryWrites(chart, run);
    },
    fault: (reason) =>
      chartInstallFailed({
        chart: chart.name,
        reason,
        timeoutS: chart.timeoutS,
        hasTimedOut: !isApiAway && isHelmTimeout(reason),
      }),
    deadlineMs: (chart.timeoutS + startsWithinS) * 1000,
    delay,
  });
}

/** Helm is not interrupted, even if it works with old settings. */
function idleWait(chart: Chart, delay: DelayWatch): Wait {
  return waitOnApi({
    what: `Helm to end its work on ${chart.name}`,
    fact: helmRun(chart.name, chart.namespace),
    holds: (run) =>
      'unavailable' in run
        ? run.unavailable
        : run.isComplete || run.error !== '' || !run.status.startsWith('pending') || 'Helm is running',
    deadlineMs: (chart.timeoutS + startsWithinS) * 1000,
    delay,
  });
}

function progressOf(run: Exclude<HelmRun, { unavailable: string }>): string {
  if (!run.hasBegun) return 'k3s has not created the Helm job yet';
  if (run.error !== '') return run.hasHelmFailed ? retryReason(run.error) : run.error;
  if (run.lastEvent !== undefined) return `the Helm job has not started: ${run.lastEvent}`;
  return run.status === '' ? 'the Helm job is starting' : 'Helm is running';
}

function runningWait(chart: Chart, delay: DelayWatch): Wait {
  return waitOnApi({
    what: `the pods of ${chart.name} to run`,
    fact: helmWorkloads(chart.name, chart.namespace),
    holds: (result) => {
      if ('unavailable' in result) return result.unavailable;
      const waiting = result.workloads.map((one) => objectReady(one)).find((one) => one !== true);
      return waiting ?? true;
    },
    fault: (reason) =>
      chartNotRunning({ chart: chart.name, namespace: chart.namespace, timeoutS: chart.timeoutS, reason }),
    evidence: troubledPods(chart.namespace),
    deadlineMs: chart.timeoutS * 1000,
    delay,
  });
}

/** Until the annotation is removed, later runs wait for the pods too. */
function clearAwaited({ name }: Chart): Action {
  return {
    kind: 'request',
    what: `note that ${name} runs`,
    writes: [annotate(name, { [awaitedAnnotation]: null })],
  };
}
