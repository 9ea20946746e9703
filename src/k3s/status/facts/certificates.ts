import { X509Certificate } from 'node:crypto';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';

export interface Expiry {
  readonly path: string;
  readonly at: Date;
}

const mark = '--- fleet: certificate ';

/** The certificates of a node, sorted by expiry. */
export interface NodeCertificates {
  /** k3s renews these if it starts less than 120 days before they expire (90 in older versions). */
  readonly renewed: readonly Expiry[];
  /** The cluster's CAs. They are valid for ten years, and k3s never renews them. */
  readonly authorities: readonly Expiry[];
}

/**
 * Parsed here, so that nodes need no openssl.
 * @see https://docs.k3s.io/cli/certificate
 */
export function nodeCertificates(dataFolder: string): Fact<NodeCertificates> {
  return {
    key: `k3s:certificates:${dataFolder}`,
    sh: sh`for file in ${dataFolder}/server/tls/*.crt ${dataFolder}/server/tls/etcd/*.crt ${dataFolder}/agent/*.crt; do
if [ -f "$file" ]; then echo ${mark}"$file"; cat "$file"; fi
done; true`,
    parse: ({ stdout }) => {
      const found = stdout
        .split(mark)
        .slice(1)
        .flatMap((part): Expiry[] => {
          const path = part.slice(0, part.indexOf('\n'));
          try {
            return [{ path, at: new Date(new X509Certificate(part.slice(path.length + 1)).validTo) }];
          } catch {
            // The file has a key instead, or is being written.
            return [];
          }
        })
        .sort((a, b) => a.at.getTime() - b.at.getTime());
      return {
        renewed: found.filter(({ path }) => !isAuthority(path)),
        authorities: found.filter(({ path }) => isAuthority(path)),
      };
    },
  };
}

function isAuthority(path: string): boolean {
  return /(?:-ca|\/ca|-ca\.nochain)\.crt$/.test(path);
}

/** The certificate that expires first, excluding CAs; `undefined` if the node has none. */
export function certificateExpiry(dataFolder: string): Fact<Expiry | undefined> {
  const all = nodeCertificates(dataFolder);
  return {
    ...all,
    key: `k3s:first-certificate:${dataFolder}`,
    parse: (answer) => all.parse(answer).renewed[0],
  };
}

const dayMs = 24 * 60 * 60 * 1000;

export function daysUntil(at: Date): number {
  return Math.floor((at.getTime() - Date.now()) / dayMs);
}
