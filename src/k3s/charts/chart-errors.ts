/** FLEET_TIMEOUT_FACTOR does not apply to Helm's own timeout. The exception is kubectl's message when the API is unreachable. */
export function isHelmTimeout(error: string): boolean {
  return /timed out|deadline exceeded/i.test(error) && !error.startsWith('Unable to connect');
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
