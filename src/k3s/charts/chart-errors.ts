/** FLEET_TIMEOUT_FACTOR does not apply to Helm's own timeout. */
export function isHelmTimeout(error: string): boolean {
  return /timed out|deadline exceeded/i.test(error);
}

/** Transient errors, which clear by themselves or once a dependency has started. */
const transientErrors =
  /failed calling webhook|no endpoints available|certificate signed by unknown authority|connection (?:refused|reset)|i\/o timeout|TLS handshake timeout|no such host|server misbehaving|unexpected EOF|network is unreachable|no route to host|50[0234] |Too Many Requests|etcdserver|currently unable|apiserver not ready|leader changed|the object has been modified/i;

/** Permanent errors in a chart or its values. */
const permanentErrors =
  /no chart version found|not found in \S+ (?:index|repository)|40[134] |manifest unknown|values don't meet|error (?:parsing|converting) YAML|is invalid:|is immutable|cannot be imported|missing in charts\/ directory|cannot load (?:Chart|values)\.yaml|UnsupportedVersion|has no deployed releases/i;

/** Template errors. They may quote any text, so the other patterns do not apply to them. Only `lookup` calls the API. */
const templateErrors =
  /(?:parse|execution) error|executing "[^"]*" at <|render error|chart requires kubeVersion|library charts are not installable|validation: chart\.|Chart\.yaml file is missing|gzipped archive/i;

/** A chart's own check for CRDs, such as Traefik's. Another chart may be installing them. */
const missingCrds =
  /execution error at \(.*?\): .*(?:\bCRDs?\b|Custom ?Resource ?Definition|\w\.\w+\/v\d+(?:(?:alpha|beta)\d+)?\b)/is;

/** Whether a retry is certain to fail. */
export function isPermanent(problem: string): boolean {
  if (missingCrds.test(problem)) return false;
  if (templateErrors.test(problem) && !problem.includes('error calling lookup')) return true;
  return permanentErrors.test(problem) && !transientErrors.test(problem);
}

/** The failed attempts of a Helm job. */
export interface HelmAttempts {
  readonly failures: number;
  /** Whether another chart's job is unfinished, or has finished since the last failed attempt began. It may install a missing CRD. */
  readonly areOthersBusy: boolean;
}

export interface HelmFailure extends HelmAttempts {
  /** Empty if it is unknown. */
  readonly error: string;
  /** The status of the newest revision; empty without a release. */
  readonly status: string;
}

/** The kubelet starts a failed container again at once, and then after 10 s and 20 s. */
const usualFailures = 4;
/** The back-off doubles, so these take five minutes. */
const maxFailures = 7;

/** Whether a run should stop waiting for further attempts. */
export function isFinal({ error, status, failures, areOthersBusy }: HelmFailure): boolean {
  if (isPermanent(error)) return true;
  return (
    !transientErrors.test(error) && (status === 'failed' || (failures >= usualFailures && !areOthersBusy))
  );
}

/** Whether a job has failed rather than being retried. Unlike a wait, a report has no deadline that would end transient errors. */
export function hasFailed(failure: HelmFailure): boolean {
  return isFinal(failure) || failure.failures >= maxFailures;
}

/** Describes an ordinary retry, without Helm's `Error: INSTALLATION FAILED: execution error at (FILE): `. */
export function retryReason(error: string): string {
  const cause = error.replace(
    /^(?:Error: |(?:INSTALLATION|UPGRADE) FAILED: |\w+ "[^"]*" failed: |execution error at \(.*?\): )+/,
    '',
  );
  return `Helm will retry${cause === '' ? '' : `: ${cause}`}`;
}
