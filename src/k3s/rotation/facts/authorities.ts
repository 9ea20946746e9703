import { X509Certificate } from 'node:crypto';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { type AuthorityName, authorityNames, type Bundle, certificateTexts } from '../rules/authorities.ts';

/** A certificate authority on the disk of a server. */
interface ServerAuthority {
  readonly text: string;
  readonly bundle: Bundle;
  /** The number of private keys next to it. Files from k3s or fleet have the root's key last. */
  readonly keys: number;
}

export interface ServerAuthorities {
  readonly openssl: boolean;
  readonly authorities: ReadonlyMap<AuthorityName, ServerAuthority>;
  /** The certificate on the API port, unless the user has pinned it. */
  readonly serving?: X509Certificate | undefined;
}

const mark = '--- fleet: authority ';

/** A cluster's CA certificates, and the number of their private keys. No key is read. */
export function serverAuthorities(dataFolder: string): Fact<ServerAuthorities> {
  return {
    key: `k3s:authorities:${dataFolder}`,
    sh: sh`command -v openssl > /dev/null 2>&1 && echo openssl || echo none
sed -n '/listener.cattle.io.static/!s/.*"tls.crt":"\\([^"]*\\)".*/\\1/p' ${`${dataFolder}/server/tls/dynamic-cert.json`} 2> /dev/null; echo
for name in ${[...authorityNames]}; do
file=${`${dataFolder}/server/tls`}/$name
if [ -r "$file.crt" ]; then
echo ${mark}"$name $(grep -c 'BEGIN .*PRIVATE KEY' "$file.key" 2> /dev/null)"; cat "$file.crt"
fi
done; true`,
    parse: ({ stdout }) => {
      const [first = '', ...parts] = stdout.split(mark);
      const [openssl, serving = ''] = first.split('\n');
      const [leaf] = certificateTexts(Buffer.from(serving, 'base64').toString());
      return {
        openssl: openssl === 'openssl',
        serving: leaf === undefined ? undefined : new X509Certificate(leaf),
        authorities: new Map(
          parts.flatMap((part): [AuthorityName, ServerAuthority][] => {
            const [head = ''] = part.split('\n', 1);
            const [label, keys] = head.split(' ');
            const name = authorityNames.find((each) => each === label);
            if (name === undefined) return [];
            const text = part.slice(head.length + 1);
            const bundle = certificateTexts(text).map((each) => new X509Certificate(each));
            return [[name, { text, bundle, keys: Number(keys) }]];
          }),
        ),
      };
    },
  };
}
