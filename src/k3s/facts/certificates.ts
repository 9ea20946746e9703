import { X509Certificate } from 'node:crypto';
import { cacheByString } from '../../core/once-per.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { isAuthority } from '../rules/certificate-files.ts';

export interface Expiry {
  readonly path: string;
  readonly at: Date;
  /** Rounded down: 0 means that it expires within a day. Negative once it has expired. */
  readonly days: number;
}

const mark = '--- fleet: certificate ';

const validTo = (pem: string): string => new X509Certificate(pem).validTo;

/** All nodes of a cluster have the same CAs. */
const authorityValidTo = cacheByString(validTo);

/** The certificates of a node, sorted by expiry. */
export interface NodeCertificates {
  readonly leaves: readonly Expiry[];
  /** The cluster's CAs. They are valid for ten years, and k3s never renews them. */
  readonly authorities: readonly Expiry[];
}

/**
 * Parsed here, so that nodes need no openssl. The days are counted by the node's clock, as k3s counts them.
 * @see https://docs.k3s.io/cli/certificate
 */
export function nodeCertificates(dataFolder: string): Fact<NodeCertificates> {
  return {
    key: `k3s:certificates:${dataFolder}`,
    sh: sh`set --
for file in ${dataFolder}/server/tls/*.crt ${dataFolder}/server/tls/etcd/*.crt ${dataFolder}/agent/*.crt; do
  if [ -f "$file" ]; then set -- "$@" "$file"; fi
done
[ "$#" -gt 0 ] || exit 0
date +%s
awk -v mark=${mark} 'FNR == 1 { print mark FILENAME } /BEGIN CERTIFICATE/, /END CERTIFICATE/' "$@" 2> /dev/null; true`,
    parse: ({ stdout }) => {
      const [nowS, ...files] = stdout.split(mark);
      const found = files
        .flatMap((part): Expiry[] => {
          const path = part.slice(0, part.indexOf('\n'));
          try {
            const at = new Date(
              (isAuthority(path) ? authorityValidTo : validTo)(part.slice(path.length + 1)),
            );
            return [{ path, at, days: daysUntil(at, Number(nowS) * 1000) }];
          } catch {
            // The file has a key instead, or is being written.
            return [];
          }
        })
        .sort((a, b) => a.at.getTime() - b.at.getTime());
      return {
        leaves: found.filter(({ path }) => !isAuthority(path)),
        authorities: found.filter(({ path }) => isAuthority(path)),
      };
    },
    volatile: 'cluster',
  };
}

const dayMs = 24 * 60 * 60 * 1000;

/** Whole days. A certificate that ends in this second has expired. */
export function daysUntil(at: Date, nowMs: number): number {
  return Math.ceil((at.getTime() - nowMs) / dayMs) - 1;
}
