import { type FleetError, type Problem, usageError } from '../../core/errors.ts';
import type { Chart } from '../inventory/charts/chart.ts';

export function missingChart(chart: Chart): FleetError {
  const { source } = chart;
  const version = 'version' in source && source.version !== undefined ? ` ${source.version}` : '';
  return usageError({
    code: 'AIRGAP_CHART',
    message: `airgap_dir has no archive of the chart ${chart.name}${version}`,
    fix: 'Fetch what the inventory needs, on a machine with internet: fleet airgap pull -i INVENTORY; or put the archive into the directory charts/.',
  });
}

export function installProblem(chart: Chart, reason: string): Pick<Problem, 'code' | 'message' | 'fix'> {
  // FLEET_TIMEOUT_FACTOR does not apply to Helm's own timeout. The exception is kubectl's message when the API is unreachable.
  const isTimeout = /timed out|deadline exceeded/i.test(reason) && !reason.startsWith('Unable to connect');
  const longer = isTimeout
    ? `If its pods only need longer, raise the timeout of the chart (now ${chart.timeoutS} s). `
    : '';
  return {
    code: 'CHART_FAILED',
    message: `Helm could not install ${chart.name}: ${reason}`,
    fix: `${longer}Correct the chart in the inventory, or fix the reported cause, and run the same command again: Helm resumes from the last revision that worked, and nothing is uninstalled. To start over, which deletes its objects and their data: kubectl delete helmchart ${chart.name} -n kube-system`,
  };
}

/** Transient errors, which clear by themselves or once a dependency has started. */
const transientErrors =
  /failed calling webhook|no endpoints available|certificate signed by unknown authority|connection (?:refused|reset)|i\/o timeout|TLS handshake timeout|no such host|server misbehaving|unexpected EOF|network is unreachable|no route to host|50[0234] |Too Many Requests|etcdserver|currently unable|apiserver not ready|leader changed|the object has been modified/i;

/** Permanent errors in a chart or its values. */
const permanentErrors =
  /no chart version found|not found in \S+ (?:index|repository)|40[134] |manifest unknown|values don't meet|error (?:parsing|converting) YAML|is invalid:|is immutable|cannot be imported|missing in charts\/ directory|cannot load (?:Chart|values)\.yaml|UnsupportedVersion|has no deployed releases/i;

export function isTransient(problem: string): boolean {
  return transientErrors.test(problem);
}

/** Template errors. They may quote any text, so the other patterns do not apply to them. Only `lookup` calls the API. */
const templateErrors =
  /(?:parse|execution) error|executing "[^"]*" at <|render error|chart requires kubeVersion|library charts are not installable|validation: chart\.|Chart\.yaml file is missing|gzipped archive/i;

/** The kubelet starts a failed container again at once, and then after 10 s and 20 s. */
const maxFailures = 4;

/** Whether a retry is certain to fail. */
export function isPermanent(problem: string): boolean {
  if (templateErrors.test(problem) && !problem.includes('error calling lookup')) return true;
  return permanentErrors.test(problem) && !transientErrors.test(problem);
}

/** Whether an unclassified error has recurred too often to keep waiting. Another chart may still install a missing CRD. */
export function keepsFailing(run: {
  readonly error: string;
  readonly failures: number;
  readonly areOthersBusy: boolean;
}): boolean {
  return run.failures >= maxFailures && !run.areOthersBusy && !transientErrors.test(run.error);
}
