import { lookAlikesIn, placeIn, withDecryptedSecrets } from '../../ansible/inventory/encrypted-file.ts';
import { withSecretPlaces } from '../../ansible/jinja/secretly.ts';
import { withKnownCause } from '../../ansible/jinja/yaml-finding.ts';
import { isDict } from '../../core/dict.ts';
import { usageError } from '../../core/errors.ts';
import { Secret, secretsIn, withSecretsRevealed } from '../../core/secrets/secret.ts';
import type { HostView } from '../../engine/step.ts';
import type { Chart, ChartCluster } from '../inventory/charts/chart.ts';
import { mergedValues, type Values } from '../inventory/charts/merged-values.ts';
import { clusterContaining } from '../inventory/cluster.ts';
import { settingsOf } from '../inventory/settings.ts';
import { writtenNode } from '../inventory/written-node.ts';
import { readGoYaml } from '../rules/config-yaml.ts';
import { localYamlFile } from '../rules/local-text.ts';
import { type ChartFiles, fileOf } from './chart-files.ts';
import { chartValuesInvalid } from './error-codes.ts';

/**
 * Merges a chart's values files in order, then its inline values. Inline objects are passed as values too, so that Helm does not
 * evaluate their strings as templates.
 * @throws FleetError CHART_VALUES, FILE_UNREADABLE
 */
export function valuesOf(chart: Chart, files: ChartFiles, host: HostView): Values {
  const { source } = chart;
  const objects = source.from === 'objects' ? { objects: byIdentity(source.objects) } : {};
  const values = [
    chart.defaults ?? {},
    ...chart.valuesFiles.map((path) => valuesIn(path, chart, files, host)),
    chart.values,
    objects,
  ].reduce(mergedValues);
  const derived = chart.derivedDefaults?.(withSecretsRevealed(values) as Values, clusterOfCharts(host));
  return mergedValues(derived ?? {}, values);
}

function clusterOfCharts(host: HostView): ChartCluster {
  const { servers = [], agents = [] } = clusterContaining(host.fleet, host.name) ?? {};
  const { charts, airgapDir } = settingsOf(servers[0] ?? host);
  return {
    nodes: [
      ...servers.map((server) => writtenNode(server, 'server')),
      ...agents.map((agent) => writtenNode(agent, 'agent')),
    ],
    charts,
    isAirgapped: airgapDir !== undefined,
  };
}

/** The values in one of a chart's files. @throws FleetError CHART_VALUES, FILE_UNREADABLE */
export function valuesIn(path: string, chart: Chart, files: ChartFiles, host: HostView): Values {
  const { bytes, path: found } = fileOf(path, chart, files);
  const file = localYamlFile(bytes, found, host.decrypt);
  const { value, findings } = readGoYaml(file.source.text, lookAlikesIn(file.encryption));
  const [finding] = findings;
  if (finding === undefined && (value === undefined || value === null)) return {};
  if (finding === undefined && isDict(value))
    return withSecretPlaces('values', withDecryptedSecrets(value, file.encryption, 0)) as Values;
  throw usageError({
    ...withKnownCause(chartValuesInvalid({ chart: chart.name, syntaxError: finding?.message }), finding),
    where: placeIn(file, finding?.offset ?? 0),
  });
}

/** Keyed by kind, namespace and name, so that reordering the objects is not a change. */
function byIdentity(objects: readonly Values[]): Values {
  return Object.fromEntries(
    objects.map((object, index) => {
      const { namespace, name } = { ...(object.metadata as { namespace?: unknown; name?: unknown }) };
      const identity = [object.kind, namespace, name ?? index].filter((part) => part !== undefined);
      return [identity.join('/'), object];
    }),
  );
}

/** Values split into a plain and a secret part. Helm merges them again. */
export interface SplitValues {
  readonly open: Values;
  readonly secret: Values;
}

/** A list with a secret in it is secret as a whole, because Helm does not merge lists. */
export function splitSecrets(values: Values): SplitValues {
  const open: Record<string, unknown> = {};
  const secret: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(values)) {
    if (secretsIn(value).length === 0) open[key] = value;
    else if (!isDict(value) || value instanceof Secret) secret[key] = withSecretsRevealed(value);
    else {
      const inner = splitSecrets(value);
      if (Object.keys(inner.open).length > 0) open[key] = inner.open;
      secret[key] = inner.secret;
    }
  }
  return { open, secret };
}
