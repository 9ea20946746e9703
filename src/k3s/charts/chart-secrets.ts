import { Secret } from '../../core/secrets/secret.ts';
import { apiPath } from '../../kubernetes/api-object.ts';
import { type ApiWrite, create, deletion, replace } from '../../kubernetes/api-write.ts';
import type { SecretData } from './desired-chart.ts';
import { chartAnnotation } from './facts/helm-charts.ts';

const namespace = 'kube-system';

/** Creates or replaces a Secret of a chart. */
export function putSecret(name: string, chart: string, data: SecretData): ApiWrite {
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, namespace, labels: { [chartAnnotation]: chart } },
    data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, new Secret(value)])),
  };
  return {
    ...create(apiPath('v1', 'secrets', { namespace }), secret),
    tolerates: [409],
    orElse: replace(apiPath('v1', 'secrets', { namespace, name }), secret),
  };
}

/** Deletes the Secrets of a chart. @param kept their names */
export function deleteSecrets(chart: string, kept: readonly string[] = []): ApiWrite {
  const fieldSelector = kept.map((name) => `metadata.name!=${name}`).join() || undefined;
  return deletion(
    apiPath('v1', 'secrets', { namespace, labelSelector: `${chartAnnotation}=${chart}`, fieldSelector }),
  );
}
