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
  /** The days for which it was issued. */
  readonly lifetimeDays: number;
}

const mark = '--- fleet: certificate ';

function validityOf(pem: string): Pick<Expiry, 'at' | 'lifetimeDays'> {
  const { validFrom, validTo } = new X509Certificate(pem);
  const at = new Date(validTo);
  return { at, lifetimeDays: Math.round((at.getTime() - Date.parse(validFrom)) / dayMs) };
}

/** All nodes of a cluster have the same CAs. */
const authorityValidity = cacheByString(validityOf);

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
            const validity = (isAuthority(path) ? authorityValidity : validityOf)(
              part.slice(path.length + 1),
            );
            return [{ path, ...validity, days: daysUntil(validity.at, Number(nowS) * 1000) }];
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

/**
 * The days for which a server issues certificates, also those of agents. k3s overwrites its environment in /proc with its process title,
 * so this reads the places from which the service gets it.
 * Source: `NewSignedCert` in rancher/dynamiclistener.
 */
export const issuedLifetimeDays: Fact<number> = {
  key: 'k3s:issued-lifetime',
  sh: sh`if [ -d /run/systemd/system ]; then
  systemctl show-environment
  systemctl show -p Environment -p EnvironmentFiles k3s | while read -r line; do
    case $line in EnvironmentFiles=*) line=\${line#*=}; cat "\${line% (*}" ;; *) printf '%s\\n' "$line" ;; esac
  done
else cat /etc/conf.d/k3s /etc/environment /etc/rancher/k3s/k3s.env; fi 2> /dev/null |
  sed -n 's/^[^#]*CATTLE_NEW_SIGNED_CERT_EXPIRATION_DAYS=[^0-9]\\{0,1\\}\\([0-9][0-9]*\\).*/\\1/p'`,
  parse: ({ stdout }) => Number(stdout.match(/\d+/g)?.at(-1) ?? 365),
};

const dayMs = 24 * 60 * 60 * 1000;

/** Whole days. A certificate that ends in this second has expired. */
export function daysUntil(at: Date, nowMs: number): number {
  return Math.ceil((at.getTime() - nowMs) / dayMs) - 1;
}
