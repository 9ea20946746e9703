import { Secret } from '../../../core/secret.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { jsonAt, kubectlGet, onlyField } from '../../facts/kubectl-get.ts';

/** The settings of an object store, by names such as `etcd-s3-bucket`. */
export type S3Secret = ReadonlyMap<string, Secret>;

const data = jsonAt<Readonly<Record<string, string>>>('.data', {});

/**
 * Reads the Secret named by `etcd-s3-config-secret`. Empty if the API does not answer.
 * @see https://docs.k3s.io/cli/etcd-snapshot#s3-configuration-secret-support
 */
export function s3Secret(name: string): Fact<S3Secret> {
  return {
    key: `k3s:s3-secret:${name}`,
    sh: sh`${kubectlGet('secret')} -n kube-system ${name} ${onlyField(data)} 2> /dev/null; true`,
    parse: ({ stdout }) =>
      new Map(
        Object.entries(data.parse(stdout)).flatMap(([key, encoded]) => {
          const text = Buffer.from(encoded, 'base64').toString('utf8');
          return text === '' ? [] : [[key, new Secret(text)] as const];
        }),
      ),
    volatile: true,
  };
}
