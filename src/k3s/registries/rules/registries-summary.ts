import { stringify } from 'yaml';
import { asDict } from '../../../core/dict.ts';
import { MASK } from '../../../core/secrets/secret-places.ts';
import { readGoYaml } from '../../rules/config-yaml.ts';

/**
 * A registries.yaml with only the values that k3s defines as public. The file may contain passwords under any other key.
 * @see https://docs.k3s.io/installation/private-registry
 */
export function publicRegistries(text: string): string {
  const { mirrors, configs } = asDict(readGoYaml(text).value);
  const each = (
    registries: unknown,
    shown: (settings: Readonly<Record<string, unknown>>) => object,
  ): object =>
    Object.fromEntries(Object.entries(asDict(registries)).map(([name, one]) => [name, shown(asDict(one))]));
  const summary = {
    mirrors: mirrors ? each(mirrors, ({ endpoint, rewrite }) => ({ endpoint, rewrite })) : undefined,
    configs: configs
      ? each(configs, ({ auth, tls }) => {
          const { ca_file, cert_file, key_file, insecure_skip_verify } = asDict(tls);
          return {
            auth: auth ? MASK : undefined,
            tls: tls ? { ca_file, cert_file, key_file, insecure_skip_verify } : undefined,
          };
        })
      : undefined,
  };
  return stringify(summary, { lineWidth: 0 });
}
