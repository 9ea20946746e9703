import { Secret } from '../../../core/secrets/secret.ts';
import type { ApiFact } from '../../../engine/fact.ts';
import { apiPath, type StringMap } from '../../../kubernetes/api-object.ts';

/** The settings of an object store, by names such as `etcd-s3-bucket`. */
export type S3Secret = ReadonlyMap<string, Secret>;

/**
 * Reads the Secret named by `etcd-s3-config-secret`. Empty if the API does not answer.
 * @see https://docs.k3s.io/cli/etcd-snapshot#s3-configuration-secret-support
 */
export function s3Secret(name: string): ApiFact<S3Secret> {
  return {
    key: `k3s:s3-secret:${name}`,
    read: async (api) => {
      const secret = await api.get<{ data?: StringMap }>(
        apiPath('v1', 'secrets', { namespace: 'kube-system', name }),
      );
      return new Map(
        Object.entries(secret?.data ?? {}).flatMap(([key, encoded]) => {
          const text = Buffer.from(encoded, 'base64').toString('utf8');
          return text === '' ? [] : [[key, new Secret(text)] as const];
        }),
      );
    },
    unavailable: () => new Map(),
    volatile: true,
  };
}
