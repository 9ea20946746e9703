import { lines, raw, type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { jsonText } from '../../core/whole-number.ts';
import type { Action, DelayWatch, Wait } from '../../engine/action.ts';
import { onlyField, stringAt } from '../facts/kubectl-get.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { waitOnApi } from '../node/wait-obstacles.ts';
import { objectReady } from '../rules/object-readiness.ts';
import { kubectl } from '../rules/paths.ts';
import { isFinal, isHelmTimeout, isPermanent, retryReason } from './chart-errors.ts';
import { type NextSpec, policy, removedFields } from './chart-spec.ts';
import { accessSecretName, type DesiredChart, type SecretData } from './desired-chart.ts';
import { chartInstallFailed, chartNotRunning } from './error-codes.ts';
import {
  awaitedAnnotation,
  chartAnnotation,
  type HelmChart,
  jobLabel,
  unmanagedAnnotation,
} from './facts/helm-charts.ts';
import { type HelmRun, helmRun } from './facts/helm-run.ts';
import { helmWorkloads, troubledPods } from './facts/helm-workloads.ts';
import { chartsWrittenMarker } from './facts/installed-charts.ts';
import { protectRelease } from './release-data.ts';

const inSystem = raw('-n kube-system');
/** Placeholder in the HelmChart's JSON for the uid of the previous job. */
const previousJobPlaceholder = 'the job before';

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
    {
      kind: 'run',
      what:
        there === undefined
          ? `install the chart ${name}`
          : isSame
            ? `try the chart ${name} again`
            : `upgrade the chart ${name}`,
      danger: 'none',
      script: applyScript(desired, next, there),
      deadlineMs: 300_000,
    },
    ...installWaits(chart, delay),
  ];
}

/** Updates the repository credentials without triggering an upgrade. */
export function loginAction(chart: string, access: SecretData): Action {
  return {
    kind: 'run',
    what: `write the login for the repository of ${chart}`,
    danger: 'none',
    script: putSecret(accessSecretName(chart), chart, access),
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

function applyScript(desired: DesiredChart, next: NextSpec, there: HelmChart | undefined): ShellScript {
  const { chart, secretValues, access } = desired;
  const { name } = chart;
  const { newSecret } = next;
  const isSettled = there === undefined || there.state === 'deployed';
  const notes = {
    [chartAnnotation]: previousJobPlaceholder,
    [awaitedAnnotation]: chart.wait ? 'yes' : null,
    [unmanagedAnnotation]: null,
  };
  const set = Object.fromEntries(
    Object.entries(notes).filter(([, note]) => there !== undefined || note !== null),
  );
  const metadata = { labels: { [jobLabel]: name }, annotations: set };
  const spec = { ...next.spec, ...policy };
  const object =
    there === undefined
      ? {
          apiVersion: 'helm.cattle.io/v1',
          kind: 'HelmChart',
          metadata: { ...metadata, name, namespace: 'kube-system' },
          spec,
        }
      : { metadata, spec: { ...removedFields(spec, there), ...spec } };
  const [before = '', after = ''] = jsonText(object).split(previousJobPlaceholder);
  const send = sh`printf '%s%s%s' ${before} "\${job:-none}" ${after}`;
  const secrets = [
    ...(newSecret === undefined || secretValues === undefined
      ? []
      : [putSecret(newSecret, name, secretValues)]),
    ...(access === undefined ? [] : [putSecret(accessSecretName(name), name, access)]),
  ];
  return lines(
    sh`mkdir -p /run/k3s && touch ${chartsWrittenMarker} || exit 1`,
    protectRelease(chart),
    ...secrets,
    isSettled ? deleteFailedRevisions(chart) : pauseAndReset(chart),
    sh`job=$(${kubectl} get jobs.batch ${`helm-install-${name}`} ${inSystem} --ignore-not-found ${onlyField(stringAt('.metadata.uid'))}) || exit 1`,
    // Fields that this k3s version does not know are dropped.
    there === undefined
      ? sh`${send} | ${kubectl} create --validate=false -f - > /dev/null || exit 1`
      : sh`${send} | ${kubectl} patch helmcharts.helm.cattle.io ${name} ${inSystem} --type=merge --patch-file=/dev/stdin > /dev/null || exit 1`,
    ...(newSecret === undefined ? [] : [deleteOldSecrets(name, newSecret)]),
  );
}

/**
 * Deletes failed revisions, which block k3s. Helm then resumes from the last good revision, or installs again and adopts the existing
 * objects. Nothing is uninstalled.
 */
function deleteFailedRevisions({ name, namespace }: Chart): ShellScript {
  return sh`${kubectl} delete secrets -n ${namespace} -l ${`owner=helm,name=${name},status=failed`} --ignore-not-found > /dev/null || exit 1`;
}

/**
 * Pauses k3s' controller for the chart, then deletes its job and failed revisions. Otherwise a failing job would restart with the old
 * settings.
 */
function pauseAndReset(chart: Chart): ShellScript {
  const { name } = chart;
  const inTime = sh`--ignore-not-found --timeout=${scaled(90)}s`;
  return lines(
    sh`${kubectl} annotate helmcharts.helm.cattle.io ${name} ${inSystem} --overwrite ${`${unmanagedAnnotation}=fleet`} > /dev/null || exit 1
${kubectl} delete jobs.batch ${`helm-install-${name}`} ${inSystem} ${inTime} > /dev/null || exit 1
${kubectl} delete pods ${inSystem} -l ${`${jobLabel}=${name}`} ${inTime} > /dev/null || exit 1`,
    deleteFailedRevisions(chart),
  );
}

/** Retries with an unchanged spec. */
function retryScript(chart: Chart): ShellScript {
  return lines(
    pauseAndReset(chart),
    sh`${kubectl} annotate helmcharts.helm.cattle.io ${chart.name} ${inSystem} ${`${unmanagedAnnotation}-`} > /dev/null`,
  );
}

function putSecret(name: string, chart: string, data: SecretData): ShellScript {
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, namespace: 'kube-system', labels: { [chartAnnotation]: chart } },
    data,
  };
  // `apply` would keep a second copy in an annotation.
  return sh`verb=create; [ -z "$(${kubectl} get secret ${name} ${inSystem} --ignore-not-found -o name)" ] || verb=replace
printf %s ${jsonText(secret)} | ${kubectl} "$verb" -f - > /dev/null || exit 1`;
}

function deleteOldSecrets(chart: string, current: string): ShellScript {
  const others = `metadata.name!=${current},metadata.name!=${accessSecretName(chart)}`;
  return sh`${kubectl} delete secrets ${inSystem} -l ${`${chartAnnotation}=${chart}`} --field-selector ${others} > /dev/null`;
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
  return waitOnApi({
    what: `Helm to install ${chart.name}`,
    fact: helmRun(chart.name, chart.namespace),
    holds: (run) => {
      since ??= Date.now();
      if ('unavailable' in run) return run.unavailable;
      const isInstalled = run.isComplete && run.status === 'deployed';
      if (isInstalled && (run.hasBegun || Date.now() - since > scaled(beginsWithinMs))) return true;
      return progressOf(run);
    },
    hopeless: (run) => {
      if ('unavailable' in run || !run.hasBegun || run.error === '') return undefined;
      // Helm's own timeout runs on during an import.
      return (delay.current === undefined ? isFinal(run) : isPermanent(run.error)) ? run.error : undefined;
    },
    retry: (run) => {
      if ('unavailable' in run || !run.hasBegun) return undefined;
      // After the import, a new job has all of its attempts.
      const hasUsedAttempts = delay.current !== undefined && run.error !== '' && isFinal(run);
      if (run.status !== 'failed' && !hasUsedAttempts) return undefined;
      const now = Date.now();
      if (now < retryAt) return undefined;
      retryAt = now + retryEveryMs;
      return retryScript(chart);
    },
    fault: (reason) =>
      chartInstallFailed({
        chart: chart.name,
        reason,
        timeoutS: chart.timeoutS,
        hasTimedOut: isHelmTimeout(reason),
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
    kind: 'run',
    what: `note that ${name} runs`,
    danger: 'none',
    script: sh`${kubectl} annotate helmcharts.helm.cattle.io ${name} ${inSystem} ${`${awaitedAnnotation}-`} > /dev/null`,
  };
}
