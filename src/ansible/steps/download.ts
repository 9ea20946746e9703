import { posix } from 'node:path';
import { Secret } from '../../core/secrets/secret.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Run } from '../../engine/action.ts';
import type { DangerSubject } from '../../engine/danger.ts';
import { ask, type Fact, type HostQuery, ofMany } from '../../engine/fact.ts';
import { type Notice, type Refuse, refuse } from '../../engine/step.ts';
import type { ChecksumAlgorithm } from '../facts/checksum.ts';
import { modifiedSince, publishedSum } from '../facts/download.ts';
import { sha256Of } from '../facts/file.ts';
import type { Identity } from '../facts/identity.ts';
import { forceBasicAuthIgnored } from './error-codes.ts';
import { runToEnd } from './run-action.ts';
import { type StagedFile, stagedScript } from './staged-file.ts';

export interface DesiredSum {
  readonly algorithm: ChecksumAlgorithm;
  readonly hex: string;
}

/** A file that a host downloads itself. */
interface Download extends Request, Omit<StagedFile, 'path'> {
  readonly target: string;
  readonly sum?: DesiredSum;
}

/** The HTTP request that the host sends for a download. */
export interface Request {
  readonly url: string;
  readonly agent?: string;
  readonly headers?: readonly string[];
  /** `user:password`. */
  readonly user?: string;
  readonly connectTimeoutS?: number;
  readonly insecure: boolean;
  /** Whether the proxies of the environment are used. Default true. */
  readonly proxied?: boolean;
}

/** For curl, wget and other programs. */
export const withoutProxies = sh`unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY`;

/**
 * Downloads with curl or wget, verifies the checksum, and replaces the target. Headers and passwords need curl, which reads
 * them from stdin; wget takes them only as arguments, which any user on the host can see.
 */
export function downloadScript(download: Download): ShellScript {
  const { sum, connectTimeoutS = 10, insecure, agent } = download;
  const byWget = sh`wget -T ${scaled(Math.max(30, connectTimeoutS))} ${insecure ? ['--no-check-certificate'] : []} ${agent === undefined ? [] : ['-U', agent]}`;
  return stagedScript(
    { ...download, path: download.target },
    ...(download.proxied === false ? [withoutProxies] : []),
    sh`u=${download.url}`,
    sh`if command -v curl >/dev/null 2>&1; then`,
    sh`  ${curlScript(download)} -fsS --retry 2 -o "$t" -- "$u"`,
    sh`elif command -v wget >/dev/null 2>&1; then`,
    curlConfig(download) === ''
      ? // GNU wget prints no error with -q, and is too verbose without it.
        sh`  ${byWget} -q -t 3 -O "$t" -- "$u" || { c=$?; ${byWget} -t 1 -O /dev/null -- "$u" 2>&1 | tail -n 2 >&2; exit "$c"; }`
      : sh`  echo 'headers and passwords need curl on the host: wget would show them to every user' >&2; exit 1`,
    sh`else echo 'the host has neither curl nor wget' >&2; exit 127; fi`,
    ...(sum === undefined
      ? []
      : [
          sh`h=$(${`${sum.algorithm}sum`} <"$t"); h=$(printf %s "$h" | cut -d ' ' -f 1)`,
          sh`if [ "$h" != ${sum.hex} ]; then echo "the download has the ${sum.algorithm} sum $h" instead of ${sum.hex} >&2; exit 1; fi`,
        ]),
  );
}

function curlConfig({ headers = [], user }: Request): string {
  return [
    ...headers.map((header) => `header = ${curlQuote(header)}`),
    ...(user === undefined ? [] : [`user = ${curlQuote(user)}`]),
  ].join('\n');
}

/** The curl command for a request, without the URL. */
function curlScript(request: Request): ShellScript {
  const { connectTimeoutS = 10, insecure, agent } = request;
  const options = [...(insecure ? ['-k'] : []), ...(agent === undefined ? [] : ['-A', agent])];
  return sh`printf '%s\\n' ${curlConfig(request)} | curl -L --connect-timeout ${scaled(connectTimeoutS)} ${options} -K -`;
}

/**
 * Whether the server returns 304 to If-Modified-Since for a file on the host. Also true if curl is missing. Source: curl on
 * the host.
 */
export function isNotModified(request: Request, path: string): Fact<boolean> {
  const each = sh`if [ -f "$p" ] && command -v curl >/dev/null 2>&1; then (
${request.proxied === false ? withoutProxies : sh``}
${curlScript(request)} -s -H ${modifiedSince(sh`"$p"`)} --max-time ${scaled(20)} --max-filesize 1 -o /dev/null -w '%{http_code}' -- ${request.url}; true
); else printf 304; fi`;
  return ofMany({
    // The request may hold secrets.
    key: `download:since ${path} ${sha256Of(request.url)}`,
    ofMany: { about: path, each },
    parse: ({ stdout }) => stdout.trim() === '304',
  });
}

/** A long-running action such as a download. Only root can start jobs that survive a lost connection. */
export function longRun(me: Identity, what: string, script: ShellScript, subject?: DangerSubject): Run {
  return { ...runToEnd(what, script, subject), survives: me.uid === 0 ? true : undefined };
}

/** Quotes a value for a curl config file. */
export function curlQuote(value: string): string {
  return `"${value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n').replaceAll('\r', '\\r').replaceAll('\t', '\\t')}"`;
}

/** Header lines, with secrets revealed. */
export function headerLines(headers: Readonly<Record<string, unknown>> | undefined): readonly string[] {
  return Object.entries(headers ?? {}).map(([name, value]) => `${name}: ${revealedText(value)}`);
}

export function revealedText(value: unknown): string {
  return value instanceof Secret ? value.reveal() : String(value);
}

/** The file name of a URL, as it appears in checksum files. */
export function fileNameInUrl(address: string): string {
  return posix.basename(URL.canParse(address) ? new URL(address).pathname : address);
}

/** Parses `ALGORITHM:HEX`, or `ALGORITHM:URL` of a checksum file. Returns a string on error. */
export function checksumArgument(
  written: string | undefined,
):
  | { readonly algorithm: ChecksumAlgorithm; readonly hex?: string; readonly url?: string }
  | string
  | undefined {
  if (written === undefined || written === '') return undefined;
  const match = /^(md5|sha1|sha224|sha256|sha384|sha512):(.+)$/.exec(written.trim());
  if (match?.[1] === undefined || match[2] === undefined)
    return `checksum ${written} does not begin with an algorithm`;
  const algorithm = match[1] as ChecksumAlgorithm;
  if (/^(https?|ftp):/.test(match[2])) return { algorithm, url: match[2] };
  return /^[0-9a-fA-F]+$/.test(match[2])
    ? { algorithm, hex: match[2].toLowerCase() }
    : `checksum ${written} is not a hexadecimal number`;
}

/** Queries the checksum file, if the argument is a URL. */
export function checksumFileQuery(
  checksum: string | undefined,
  address: string,
): { readonly published?: HostQuery<string | undefined> } {
  const sum = checksumArgument(checksum);
  return typeof sum === 'object' && sum.url !== undefined
    ? { published: ask(publishedSum(sum.url, fileNameInUrl(address))) }
    : {};
}

/** The expected checksum of a download; `undefined` if none was specified. */
export function desiredSum(
  checksum: string | undefined,
  address: string,
  published: string | undefined,
): DesiredSum | Refuse | undefined {
  const sum = checksumArgument(checksum);
  if (sum === undefined) return undefined;
  if (typeof sum === 'string') return refuse(sum, 'Write checksum: sha256:HEX.');
  const hex = sum.hex ?? published;
  return hex === undefined
    ? refuse(
        `the checksum file at ${sum.url} has no entry for ${fileNameInUrl(address)}`,
        'Check both URLs, or give the checksum itself.',
      )
    : { algorithm: sum.algorithm, hex };
}

/** Ansible sends a user name only after a 401, unless `force_basic_auth` is true. */
export function basicAuthWarning(args: {
  readonly force_basic_auth?: boolean;
  readonly url_username?: string;
}): Notice | undefined {
  return args.force_basic_auth === false && args.url_username !== undefined
    ? forceBasicAuthIgnored()
    : undefined;
}
