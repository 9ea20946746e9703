import type { ManifestObject } from './manifest-objects.ts';

/** Other manifests and charts, which may still create a namespace or CRD that a manifest needs. */
export interface PendingDependencies {
  /** The objects of the other manifests. */
  readonly others: readonly ManifestObject[];
  readonly hasCharts: boolean;
  readonly hasTraefik: boolean;
}

/** Long enough for two more retries by k3s. */
const shortGraceS = 35;

const unreachable =
  /failed calling webhook|no endpoints available|connection (?:refused|reset)|timeout|timed out|deadline exceeded|etcdserver|currently unable|not ready|being terminated|too many requests/i;
const invalid = / is invalid|cannot be handled as|cannot unmarshal|yaml: |is missing$|denied the request/;
const missingKind = /could not find the requested resource|no matches for kind/;
/** The groups of the CustomResourceDefinitions that k3s' chart traefik-crd installs. */
const traefikGroups = /^(?:(?:hub\.)?traefik\.io|traefik\.containo\.us|gateway\.networking\.k8s\.io)\//;

/**
 * The grace period in seconds for a manifest that fails for this reason. k3s applies files in alphabetical order and retries failed
 * ones, so a failure is normal while a dependency is still being installed.
 * @param own the objects of the manifest
 * @returns `Infinity` to wait until the timeout
 */
export function failureGraceS(
  reason: string,
  own: readonly ManifestObject[],
  { others, hasCharts, hasTraefik }: PendingDependencies,
): number {
  const all = [...own, ...others];
  const helmCharts = all.filter(({ kind }) => kind === 'HelmChart');
  // An operator may create namespaces and CRDs when it starts.
  const mayHaveOperator =
    hasCharts || helmCharts.length > 0 || others.some(({ kind }) => kind === 'Deployment');
  const unprovidedS = mayHaveOperator ? shortGraceS : 0;
  const [, namespace] = /namespaces "([^"]+)" not found/.exec(reason) ?? [];
  if (namespace !== undefined) {
    const isProvided =
      all.some(({ kind, name }) => kind === 'Namespace' && name === namespace) ||
      helmCharts.some(({ spec }) => spec.targetNamespace === namespace);
    return isProvided ? Number.POSITIVE_INFINITY : unprovidedS;
  }
  if (missingKind.test(reason)) {
    const groups = all.flatMap(({ kind, spec }) => (kind === 'CustomResourceDefinition' ? [spec.group] : []));
    const isProvided = own.some(
      ({ apiVersion }) =>
        groups.includes(apiVersion.split('/')[0]) || (hasTraefik && traefikGroups.test(apiVersion)),
    );
    return isProvided || helmCharts.length > 0 ? Number.POSITIVE_INFINITY : unprovidedS;
  }
  if (invalid.test(reason)) return 0;
  return unreachable.test(reason) ? Number.POSITIVE_INFINITY : shortGraceS;
}
