import { createHash, type X509Certificate } from 'node:crypto';

/**
 * The certificate authorities of a cluster. Their files below `server/tls` are `NAME.crt` and `NAME.key`.
 * @see https://docs.k3s.io/cli/certificate#using-custom-ca-certificates
 */
export const authorityNames = [
  'server-ca',
  'client-ca',
  'request-header-ca',
  'etcd/peer-ca',
  'etcd/server-ca',
] as const;

export type AuthorityName = (typeof authorityNames)[number];

/** The certificates in one file: the CA, then its issuers. */
export type Bundle = readonly X509Certificate[];

const pemCertificate = /-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g;

/** Splits PEM into one string per certificate. */
export function certificateTexts(pem: string): readonly string[] {
  return pem.match(pemCertificate) ?? [];
}

/** Whether a certificate is self-signed. */
export function isRoot(certificate: X509Certificate): boolean {
  return isIssuedBy(certificate, certificate);
}

function isIssuedBy(certificate: X509Certificate, by: X509Certificate): boolean {
  return certificate.checkIssued(by) && certificate.verify(by.publicKey);
}

/**
 * The nearest trusted root in the chain of a bundle's first certificate. The chain can use both bundled and trusted certificates. k3s
 * requires such a root before it accepts new CAs.
 */
export function rootReached(bundle: Bundle, trusted: Bundle): X509Certificate | undefined {
  const roots = new Set(trusted.filter(isRoot).map(({ fingerprint256 }) => fingerprint256));
  const above = [...bundle.slice(1), ...trusted];
  const visited = new Set<string>();
  const waiting = bundle.slice(0, 1);
  for (const certificate of waiting) {
    if (roots.has(certificate.fingerprint256)) return certificate;
    if (visited.has(certificate.fingerprint256)) continue;
    visited.add(certificate.fingerprint256);
    waiting.push(...above.filter((other) => other !== certificate && isIssuedBy(certificate, other)));
  }
  return undefined;
}

/** The hash in the full tokens of a cluster: the sha256 of its root certificate in DER form, in hexadecimal. */
export function tokenHashOf(root: X509Certificate): string {
  return createHash('sha256').update(root.raw).digest('hex');
}
