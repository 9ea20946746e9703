import { declareError } from '../../core/declare-error.ts';
import { quote } from '../../core/shell.ts';
import { slowHostAdvice } from '../../core/timeout-factor.ts';

interface FailedDownload {
  readonly url: string;
  /** The URL without secrets, and the proxy on the way to it. */
  readonly place: string;
  /** The origin that failed, if the URL redirects to another one. */
  readonly redirect?: string;
  readonly hasProxy?: boolean;
  readonly reason: string;
  readonly attempts: number;
  /** Of the last response, if it was an error. */
  readonly status?: number;
  readonly isTimeout?: boolean;
  readonly isUntrusted?: boolean;
  /** Whether curl can make the same request without a password or a form. */
  readonly isPlain: boolean;
  readonly caFile?: string;
  /** An entry of NO_PROXY that was meant to match the URL, and its correct form. */
  readonly misread?: readonly [written: string, correct: string];
  /** `WebOptions.fix` */
  readonly advice?: string;
}

function downloadAdvice(download: FailedDownload): string {
  const { url, misread, caFile, redirect, hasProxy, advice } = download;
  const check =
    redirect === undefined
      ? `Check the address, the network and ${hasProxy === true ? 'the proxy' : 'HTTPS_PROXY'}.`
      : `Check that ${hasProxy === true ? 'the proxy' : 'the network'} also allows ${redirect}.`;
  const hint = misread === undefined ? '' : ` In NO_PROXY write ${misread[1]} instead of ${misread[0]}.`;
  const slow = download.isTimeout === true ? ` ${slowHostAdvice}` : '';
  const ca =
    download.isUntrusted === true
      ? " If a proxy or mirror has a private CA, add it to the system's CAs, or name it with NODE_EXTRA_CA_CERTS=FILE."
      : '';
  const trust = caFile === undefined ? '' : `--cacert ${quote(caFile)} `;
  const byHand =
    download.isPlain && /^https?:/i.test(url) ? ` By hand: curl -fLo /dev/null ${trust}${quote(url)}` : '';
  return `${check}${advice === undefined ? '' : ` ${advice}`}${hint}${slow}${ca}${byHand}`;
}

export const downloadFailed = declareError('DOWNLOAD_FAILED', {
  explanation: 'A file could not be downloaded. Transient failures were retried first.',
  message: ({ place, reason, attempts }: FailedDownload) =>
    `cannot fetch ${place}: ${reason}${attempts === 1 ? '' : ` (${attempts} attempts)`}`,
  fix: downloadAdvice,
  // Any other failure can be the network's.
  about: ({ url, status }) => (status === 404 ? { url } : undefined),
  example: {
    url: 'https://mirror.example.com/k3s',
    place: 'https://mirror.example.com/k3s',
    reason: 'connection refused',
    attempts: 5,
    isPlain: true,
  },
});

export const downloadTooLarge = declareError('DOWNLOAD_TOO_LARGE', {
  explanation:
    'A response that should be a small text, such as an index or a checksum file, exceeds its size limit.',
  message: ({ url, largestBytes }: { url: string; largestBytes: number }) =>
    `${url} sent more than ${largestBytes} bytes`,
  fix: 'Check that the address is the right one.',
  example: { url: 'https://mirror.example.com/channels', largestBytes: 4_194_304 },
});

export const downloadDamaged = declareError('DOWNLOAD_DAMAGED', {
  explanation: 'A downloaded file does not match its published checksum.',
  message: ({ url, got, published }: { url: string; got: string; published: string }) =>
    `${url} has sha256 ${got}, but the published checksum is ${published}`,
  fix: 'The download was discarded. Check the mirror or proxy it came through.',
  example: { url: 'https://mirror.example.com/k3s', got: '60303ae2…', published: '9f86d081…' },
});

export const downloadDamagedOrShort = downloadDamaged.variant({
  message: ({ url, got, published }: { url: string; got: string; published: string }) =>
    `${url} sent no length and has sha256 ${got}, but the published checksum is ${published}`,
  fix: 'The download is damaged or was broken off each time, and was discarded. Check the mirror or proxy it came through.',
  example: { url: 'https://mirror.example.com/k3s', got: '60303ae2…', published: '9f86d081…' },
});

export const sumMissing = declareError('SUM_MISSING', {
  explanation: 'The checksum file of a release has no entry for a file, so fleet cannot verify that file.',
  message: ({ url, name }: { url: string; name: string }) => `${url} lists no sha256 for ${name}`,
  fix: 'Check that the version was published for this architecture.',
  about: ({ url }) => ({ url }),
  example: { url: 'https://mirror.example.com/sha256sum-arm64.txt', name: 'k3s-arm64' },
});

export const addressPassword = declareError('ADDRESS_PASSWORD', {
  explanation:
    'A download URL contains a user or a password. fleet refuses it, because URLs appear in messages and bundles.',
  message: ({ host }: { host: string }) =>
    `the address of a file on ${host} contains a password, which would appear in messages`,
  fix: 'Use a mirror without one. fleet also takes the passwords of docker login and helm repo add.',
  example: { host: 'mirror.example.com' },
});

export const proxyInvalid = declareError('PROXY_ADDRESS', {
  explanation: 'An environment variable such as https_proxy does not hold the URL of an HTTP proxy.',
  // Without the value: it may contain a password.
  message: ({ variable }: { variable: string }) => `${variable} is not a valid proxy URL`,
  fix: 'Write it like http://proxy.example.org:3128, with %40, %2F and %23 for @, / and # in a password, or unset it.',
  example: { variable: 'https_proxy' },
});

export const proxyUnsupported = proxyInvalid.variant({
  message: ({ variable, scheme }: { variable: string; scheme: string }) =>
    `${variable} names a ${scheme} proxy, but fleet supports only HTTP proxies`,
  fix: 'Set http_proxy and https_proxy to an HTTP proxy, or name hosts that need none in NO_PROXY.',
  example: { variable: 'all_proxy', scheme: 'socks5' },
});
