import type { Static } from '@sinclair/typebox';
import { reveal } from '../../core/secrets/secret.ts';
import { lines, sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { change, defineStep, type Notice, type Plan } from '../../engine/step.ts';
import { linesOf } from '../facts/answer-lines.ts';
import { checksumOf } from '../facts/checksum.ts';
import { touchesOfPath } from '../facts/file.ts';
import {
  argumentsOf,
  dictionary,
  flag,
  ignored,
  notSupported,
  path,
  secretText,
  text,
  whole,
} from './arguments.ts';
import {
  basicAuthWarning,
  checksumArgument,
  checksumFileQuery,
  desiredSum,
  downloadScript,
  headerLines,
  isNotModified,
  longRun,
  type Request,
} from './download.ts';
import { destQueries, downloadTarget, innerPath, type ObservedDest } from './download-dest.ts';
import { decompressIgnored, tmpDestIgnored } from './error-codes.ts';
import {
  attributeArguments,
  attributeChange,
  defaultMode,
  missingAttributes,
  planAttributeChange,
} from './file-attributes.ts';
import { pathInfo, type Result, withResult } from './file-result.ts';
import { finalAttributes, writeArguments } from './file-write.ts';

const args = argumentsOf(
  ['url', 'dest'],
  {
    url: text('The URL: https://, http:// or ftp://.'),
    dest: path(
      'The path of the file, or an existing directory, in which case the file name is taken from the URL.',
    ),
    checksum: text('ALGORITHM:HEX, or ALGORITHM:URL of a checksum file. Without it, use only https.'),
    force: flag(
      'Without a checksum: downloads the file in every run. Default false: only if the server has a newer one.',
    ),
    backup: writeArguments.backup,
    ...attributeArguments,
    headers: dictionary('Headers of the request.'),
    url_username: text('User name for the server.', { aliases: ['username'] }),
    url_password: secretText('Password for the server.', { aliases: ['password'] }),
    timeout: whole('Time limit for connecting, in seconds. Default 10.', { minimum: 1 }),
    validate_certs: flag('Whether the certificate of the server must be valid. Default true.'),
    http_agent: text('The User-Agent header.'),
    force_basic_auth: flag('A given user name is always sent with the first request; false gives a warning.'),
    decompress: flag('The file is stored as the server sends it; true gives a warning.'),
    tmp_dest: ignored(text('Ignored, with a warning: the temporary file is created next to dest.')),
    use_proxy: flag('Whether the proxies in the environment of the host are used. Default true.'),
  },
  'Needs curl or wget on the host, and curl if there are headers or a password.',
  notSupported(['client_cert', 'use_netrc', 'ciphers', 'unredirected_headers'], 'use `command: curl …`'),
  missingAttributes,
);

type UrlArgs = Static<typeof args>;

interface Observed extends ObservedDest {
  readonly checksum?: string;
  readonly innerChecksum?: string;
  readonly published?: string;
  readonly isNotModified?: boolean;
}

/** The host downloads the file itself. */
export const getUrlStep = defineStep<typeof args, Observed>({
  name: 'get_url',
  summary: 'Downloads a file from a URL to the host and verifies its checksum.',
  args,
  examples: [
    `- get_url:
    url: https://get.helm.sh/helm-v3.16.2-linux-amd64.tar.gz
    dest: /usr/local/src/
    checksum: sha256:9318379b847e333460d33d291d4c088156299a26cd93d570a7f5d0c36e50b5bb`,
  ],
  alters: ['file', 'checksum', 'inner', 'innerChecksum', 'isNotModified'],
  look: queriesOf,
  plan(observed, args) {
    const plan = planDownload(observed, args);
    return plan.verdict === 'refuse' ? plan : { ...plan, warning: warningOf(args) };
  },
});

function queriesOf(args: UrlArgs): Queries<Observed> {
  const { dest, url } = args;
  const sum = checksumArgument(args.checksum);
  const checksIfModified = sum === undefined && args.force !== true && /^https?:/i.test(url);
  return {
    ...destQueries(args),
    ...(typeof sum === 'object'
      ? {
          checksum: ask(checksumOf(dest, sum.algorithm)),
          innerChecksum: ask(checksumOf(innerPath(args), sum.algorithm)),
        }
      : {}),
    ...(checksIfModified ? { isNotModified: ask(isNotModified(requestOf(args), dest)) } : {}),
    ...checksumFileQuery(args.checksum, url),
  };
}

function planDownload(observed: Observed, args: UrlArgs): Plan<Observed> {
  const { me } = observed;
  const { url } = args;
  const sum = desiredSum(args.checksum, url, observed.published);
  if (sum !== undefined && 'verdict' in sum) return sum;
  const target = downloadTarget(observed, args);
  if ('verdict' in target) return target;
  const { path: dest, file, parent, isInDirectory } = target;
  const now = file.followed;
  const correction = file.self && attributeChange(dest, file.self, args, me.umask);
  const subject = { path: dest, now: file };
  const common = { dest, url, elapsed: 0, checksum_src: null, checksum_dest: null };
  const isCurrent =
    sum === undefined
      ? args.force !== true && !isInDirectory && observed.isNotModified !== false
      : (isInDirectory ? observed.innerChecksum : observed.checksum) === sum.hex;
  if (now?.type === 'file' && correction !== undefined && isCurrent) {
    const idle = sum === undefined ? `${dest} exists` : `${dest} has the expected checksum`;
    const plan = planAttributeChange<Observed>(dest, correction, idle, {}, { touches: touchesOfPath(dest) });
    const exists = `file already exists${plan.verdict === 'change' ? ' but file attributes changed' : ''}`;
    const response =
      sum === undefined ? { msg: 'HTTP Error 304: Not Modified', status_code: 304 } : { msg: exists };
    return withResult(plan, subject, (outcome) => ({ ...common, ...response, ...pathInfo(outcome.file) }));
  }
  const script = downloadScript({
    ...requestOf(args),
    ...finalAttributes({ me, parent }, { ...args, newMode: defaultMode(me) }, now),
    target: dest,
    sum,
    backup: args.backup,
    unsafeWrites: args.unsafe_writes,
    unless: {
      test: sh`new=$(sha1sum < "$t"); old=; [ ! -f ${dest} ] || old=$(sha1sum < ${dest}); [ "$new" = "$old" ]`,
      instead: correction?.scripts ?? [],
    },
  });
  const sums = sh`echo "new $new"; echo "old $old"; echo "md5 $(md5sum < ${dest} 2>/dev/null)"`;
  const because =
    now === undefined
      ? `${dest} does not exist`
      : sum !== undefined
        ? `${dest} has a different checksum`
        : args.force === true
          ? 'force is set'
          : `the server may have a newer file than ${dest}`;
  const plan = change<Observed>(
    because,
    [longRun(me, `download ${url} to ${dest}`, lines(script, sums), dangerSubject('download', url, dest))],
    {
      // Without a checksum, only the download shows whether the file changes.
      imperative: sum === undefined ? true : undefined,
      touches: touchesOfPath(dest),
    },
  );
  return withResult(plan, subject, ({ file, stdout, backupFile }): Result => {
    const [downloaded, old, md5] = ['new', 'old', 'md5'].map(
      (word) => linesOf(stdout, word)[0]?.split(' ')[0] || null,
    );
    return {
      ...common,
      ...pathInfo(file),
      changed: downloaded === null || downloaded !== old || (correction?.scripts.length ?? 0) > 0,
      checksum_src: downloaded,
      checksum_dest: old,
      md5sum: md5,
      status_code: 200,
      msg: `OK (${file.followed?.sizeBytes ?? 'unknown'} bytes)`,
      ...(backupFile === undefined ? {} : { backup_file: backupFile }),
    };
  });
}

function requestOf(args: UrlArgs): Request {
  const { url_username: user, url_password: password = '' } = args;
  return {
    url: args.url,
    agent: args.http_agent,
    headers: headerLines(args.headers),
    user: user === undefined ? undefined : `${user}:${reveal(password)}`,
    connectTimeoutS: args.timeout,
    insecure: args.validate_certs === false,
    proxied: args.use_proxy,
  };
}

function warningOf(args: UrlArgs): Notice | undefined {
  if (args.tmp_dest !== undefined) return tmpDestIgnored();
  if (args.decompress === true) return decompressIgnored();
  return basicAuthWarning(args);
}
