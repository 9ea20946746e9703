import { Secret } from '../../../core/secret.ts';
import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import { kubectl } from '../../rules/paths.ts';

/** The settings of an object store, by names such as `etcd-s3-bucket`. */
export type S3Secret = ReadonlyMap<string, Secret>;

/**
 * Reads the Secret named by `etcd-s3-config-secret`. Empty if the API does not answer.
 * @see https://docs.k3s.io/cli/etcd-snapshot#s3-configuration-secret-support
 */
export function s3Secret(name: string): Fact<S3Secret> {
  return {
    key: `k3s:s3-secret:${name}`,
    sh: sh`${kubectl} get secret -n kube-system ${name} --request-timeout=${scaled(10)}s -o ${'go-template={{range $name, $value := .data}}{{$name}} {{$value}}{{"\\n"}}{{end}}'} 2> /dev/null; true`,
    parse: ({ stdout }) =>
      new Map(
        stdout.split('\n').flatMap((line) => {
          const [key = '', encoded = ''] = line.split(' ');
          const text = Buffer.from(encoded, 'base64').toString('utf8');
          return key === '' || text === '' ? [] : [[key, new Secret(text)] as const];
        }),
      ),
    volatile: true,
  };
}
