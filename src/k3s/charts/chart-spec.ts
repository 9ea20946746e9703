import { isDeepStrictEqual } from 'node:util';
import { dumpYaml } from '../../ansible/jinja/yaml.ts';
import { isDict } from '../../core/dict.ts';
import { withSecretsAs } from '../../core/secrets/secret.ts';
import type { Diff } from '../../engine/step.ts';
import { mergedValues, type Values } from '../inventory/charts/merged-values.ts';
import { readGoYaml } from '../rules/config-yaml.ts';
import { objectsArchive } from './chart-archive.ts';
import { contentDigest, type DesiredChart, secretDigest, valuesKey, withDigest } from './desired-chart.ts';
import type { HelmChart } from './facts/helm-charts.ts';

type Spec = Readonly<Record<string, unknown>>;

/**
 * The failure policy. A difference here alone is not applied, because each change of a HelmChart is a Helm upgrade.
 * `reinstall`, the default, uninstalls a chart after a failed upgrade. `retry` (since v1.36.3) upgrades it every 16 s forever,
 * rerunning its hooks and regenerating its generated values. With `abort` k3s waits, and fleet triggers the retry.
 */
export const policy: Spec = { failurePolicy: 'abort', forceConflicts: true };

/** Ignored when specs are compared. The cluster sets defaults for some of them. */
const policyFields = ['failurePolicy', 'forceConflicts', 'serverSide', 'driver', 'timeout'];

/** Helm reuses the old values if it gets none, so a chart whose values were all removed gets this placeholder. */
const noValues = '{"global": {}}';

export interface NextSpec {
  readonly spec: Spec;
  /** The name of the values Secret, if it must be written. */
  readonly newSecret: string | undefined;
}

/** @param secrets the digests of the Secrets, by name */
export function nextSpec(
  { chart, spec, openValues, secretValues }: DesiredChart,
  there: HelmChart | undefined,
  secrets: ReadonlyMap<string, string>,
): NextSpec {
  const hasValues = there !== undefined && ('valuesContent' in there.spec || 'valuesSecrets' in there.spec);
  const content = openValues ?? (hasValues && secretValues === undefined ? noValues : undefined);
  const withValues = { ...spec, ...(content === undefined ? {} : { valuesContent: content }) };
  if (secretValues === undefined) return { spec: withValues, newSecret: undefined };
  const before = valuesSecretOf(there);
  const isSame = before !== undefined && secrets.get(before) === secretDigest(secretValues);
  // k3s upgrades a chart as soon as its Secret changes, so new values go into a new Secret.
  const number = Number(/-(\d+)$/.exec(before ?? '')?.[1] ?? 0) + 1;
  const name = isSame ? before : `fleet-chart-${chart.name}-${number}`;
  return {
    spec: { ...withValues, valuesSecrets: [{ name, keys: [valuesKey] }] },
    newSecret: isSame ? undefined : name,
  };
}

function valuesSecretOf(there: HelmChart | undefined): string | undefined {
  const [first] = [there?.spec.valuesSecrets].flat();
  return isDict(first) && typeof first.name === 'string' ? first.name : undefined;
}

/** Compares specs semantically, ignoring formatting and empty fields. */
export function isSameSpec(next: Spec, there: HelmChart): boolean {
  return isDeepStrictEqual(comparable(withDigest(next)), comparable(there.spec));
}

function comparable(spec: Spec): Spec {
  const fields = Object.entries(spec).filter(
    ([key, value]) => !policyFields.includes(key) && !isEmpty(value),
  );
  return Object.fromEntries(
    fields.map(([key, value]) => [
      key,
      key === 'valuesContent' ? (readGoYaml(String(value)).value ?? null) : value,
    ]),
  );
}

/** k3s treats these values as unset. */
function isEmpty(value: unknown): boolean {
  if (value === false || value === '' || value === null || value === undefined) return true;
  return typeof value === 'object' && Object.keys(value).length === 0;
}

/** A merge patch that removes the fields that are no longer in the desired spec. */
export function removedFields(next: Spec, there: HelmChart): Spec {
  const gone = Object.keys(there.spec).filter((key) => !(key in next) && !policyFields.includes(key));
  return Object.fromEntries(gone.map((key) => [key, null]));
}

/** The diff between the current and the desired spec, with secrets masked. */
export function specDiff(
  desired: DesiredChart,
  { spec, newSecret }: NextSpec,
  there: HelmChart | undefined,
): Diff {
  const hidden = withSecretsAs(desired.values, String) as Values;
  const after = specText(withDigest(spec), hidden);
  const subject = `chart ${desired.chart.name}`;
  if (there === undefined) return { subject, before: undefined, after };
  const values = readGoYaml(String(there.spec.valuesContent ?? '')).value;
  const open = isDict(values) ? values : {};
  const hadSecret = valuesSecretOf(there) !== undefined;
  // Only the digests of the cluster's Secrets are known: both sides show placeholders for the desired secrets.
  const before = specText(there.spec, hadSecret ? mergedValues(onlyMasked(hidden), open) : open);
  const note = hadSecret && newSecret !== undefined ? '# secret values differ\n' : '';
  return { subject, before, after: `${after}${note}` };
}

/** Keeps only the masked values. */
function onlyMasked(values: Values): Values {
  return Object.fromEntries(
    Object.entries(values).flatMap(([key, value]): readonly (readonly [string, unknown])[] => {
      if (isDict(value)) {
        const inner = onlyMasked(value);
        return Object.keys(inner).length === 0 ? [] : [[key, inner]];
      }
      return JSON.stringify(value)?.includes('[secret]') === true ? [[key, value]] : [];
    }),
  );
}

function specText(spec: Spec, values: Values): string {
  const { chart, repo, version, targetNamespace, chartContent, ...rest } = comparable(spec);
  const isObjectsChart = chartContent === contentDigest(objectsArchive.base64);
  const fields = {
    chart,
    repository: repo,
    version,
    namespace: targetNamespace,
    archive: chartContent === undefined || isObjectsChart ? undefined : `sha256 ${String(chartContent)}`,
    ...Object.fromEntries(Object.entries(rest).filter(([key]) => !hiddenFields.includes(key))),
  };
  const present = Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
  const about = dumpYaml(present, { flow: 'block', sortKeys: false });
  return Object.keys(values).length === 0 ? about : `${about}${dumpYaml({ values }, { flow: 'block' })}`;
}

/** Implementation details that a diff omits. */
const hiddenFields = ['valuesContent', 'valuesSecrets', 'createNamespace'];
