import { readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { SecureContext } from 'node:tls';
import { orElse } from '../../core/or-else.ts';

/** Where systems keep all their CAs in one file: Debian, Arch and Alpine; RHEL; SUSE; macOS and the BSDs. */
const systemBundles: readonly string[] = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/** What Node has from 22.15 on. Only this reads the stores of Windows and macOS. */
interface NewerTls {
  readonly getCACertificates?: (type: 'system') => readonly string[];
}

/**
 * Trusts what Node trusts, and what curl does: by itself Node knows only its built-in CAs. Make one for many connections, because
 * parsing the certificates takes about 50 ms.
 * @param more further CAs in PEM
 */
export async function trustingContext(more: readonly string[] = []): Promise<SecureContext> {
  const tls = await import('node:tls');
  const texts = [
    ...tls.rootCertificates,
    ...((tls as NewerTls).getCACertificates?.('system') ?? []),
    // As with OpenSSL, a file that cannot be read adds nothing.
    ...caFiles().map((file) => orElse(() => readFileSync(file, 'latin1'), '')),
  ];
  // One by one, because Node skips the rest of a text after a damaged certificate.
  const certificates = texts.flatMap(
    (text) => text.match(/-----BEGIN ([A-Z0-9 ]*CERTIFICATE)-----[^-]+-----END \1-----/g) ?? [],
  );
  return tls.createSecureContext({ ca: [...new Set(certificates), ...more] });
}

/** Node ignores NODE_EXTRA_CA_CERTS for a context that names its CAs, so that file is among these. */
function caFiles(): readonly string[] {
  const { NODE_EXTRA_CA_CERTS, CURL_CA_BUNDLE, SSL_CERT_FILE, SSL_CERT_DIR } = process.env;
  // OpenSSL finds the certificates of a directory by the hash of their subject.
  const hashed = (SSL_CERT_DIR || '/etc/ssl/certs').split(delimiter).flatMap((directory) =>
    orElse(() => readdirSync(directory), [])
      .filter((name) => /^[0-9a-f]{8}\.\d+$/.test(name))
      .map((name) => join(directory, name)),
  );
  const bundles = SSL_CERT_FILE ? [SSL_CERT_FILE] : systemBundles;
  return [NODE_EXTRA_CA_CERTS ?? [], CURL_CA_BUNDLE ?? [], bundles, hashed].flat();
}
