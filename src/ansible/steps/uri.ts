import type { Static } from '@sinclair/typebox';
import { orElse } from '../../core/or-else.ts';
import { jsonOf, reveal, Secret } from '../../core/secrets/secret.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { readJson } from '../../core/whole-number.ts';
import type { Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { type Change, change, defineStep, type Plan, refuse } from '../../engine/step.ts';
import { modifiedSince } from '../facts/download.ts';
import { fileAt, touchesOfPath } from '../facts/file.ts';
import {
  anything,
  argumentsOf,
  choice,
  dictionary,
  flag,
  list,
  notSupported,
  path,
  secretText,
  text,
  whole,
} from './arguments.ts';
import { guardArguments, guardQueries, type ObservedGuard } from './command-guards.ts';
import { planSkippedCommand } from './command-outcome.ts';
import { basicAuthWarning, curlQuote, headerLines, revealedText, withoutProxies } from './download.ts';
import { destQueries, downloadTarget, type ObservedDest } from './download-dest.ts';
import { attributeArguments, defaultMode, missingAttributes } from './file-attributes.ts';
import { pathInfo } from './file-result.ts';
import { finalAttributes } from './file-write.ts';
import { run } from './run-action.ts';
import { stagedScript } from './staged-file.ts';

const DEFAULT_TIMEOUT_S = 30;

const args = argumentsOf(
  ['url'],
  {
    url: text('The URL.'),
    method: text('GET (the default), POST, PUT, PATCH, DELETE, HEAD …'),
    body: anything('The body of the request. See body_format for maps and lists.'),
    body_format: choice(['raw', 'json', 'form-urlencoded'], 'Default raw, or json for a map or list.'),
    headers: dictionary('Headers of the request.'),
    status_code: list('Status codes that mean success. Default 200.'),
    return_content: flag('With dest: the result includes the content. Without dest it always does.'),
    dest: path(
      'Saves the response to this file, or in this directory under the name in url. For a file that exists, the server may answer 304.',
    ),
    ...attributeArguments,
    timeout: whole('Time limit for the request, in seconds. Default 30.', { minimum: 1 }),
    url_username: text('User name for the server.', { aliases: ['user'] }),
    url_password: secretText('Password for the server.', { aliases: ['password'] }),
    validate_certs: flag('Whether the certificate of the server must be valid. Default true.'),
    ca_path: path('A file with the CA certificates to trust.'),
    client_cert: path('A client certificate. Its key is in the same file or in client_key.'),
    client_key: path('The key of client_cert.'),
    unix_socket: path('A Unix socket to connect to, instead of the address of the server.'),
    force: flag('Sends `Cache-Control: no-cache`.'),
    decompress: flag('Whether a compressed response is decompressed. Default true.'),
    follow_redirects: choice(
      ['all', 'safe', 'none', 'urllib2', 'yes', 'no'],
      'Which requests follow redirects. Default safe: GET and HEAD.',
    ),
    ...guardArguments,
    force_basic_auth: flag('A given user name is always sent with the first request; false gives a warning.'),
    use_proxy: flag('Whether the proxies in the environment of the host are used. Default true.'),
    http_agent: text('The User-Agent header.'),
  },
  'Needs curl on the host.',
  notSupported(
    ['src', 'body_format: form-multipart', 'use_netrc', 'ciphers', 'unredirected_headers'],
    'use `command: curl …`',
  ),
  missingAttributes,
);

type UriArgs = Static<typeof args>;

type Observed = ObservedGuard & Partial<ObservedDest>;

/** The host sends the request, with curl. */
export const uriStep = defineStep<typeof args, Observed>({
  name: 'uri',
  summary: 'Sends an HTTP request from the host. As in Ansible, it is a change only if it writes dest.',
  args,
  examples: [
    `- uri: url=https://127.0.0.1:6443/ping validate_certs=false\n  register: api\n  until: api.status == 200\n  retries: 30`,
  ],
  look: ({ dest, ...args }) => ({
    ...guardQueries(args),
    ...(dest === undefined ? {} : destQueries({ url: args.url, dest })),
  }),
  plan(observed, args) {
    const skipped = planSkippedCommand(observed, args, args.url);
    if (skipped !== undefined) return skipped;
    const method = methodOf(args);
    if (!/^[A-Z]+$/.test(method))
      return refuse(`${method} is not an HTTP method`, 'Write GET, POST, PUT, PATCH, DELETE or HEAD.');
    if (args.dest !== undefined) return planSaved(observed as ObservedDest, args, args.dest);
    const script = lines(sh`set -- -i`, requestScript(args), sh`printf '%s' "$o"`, statusCheck(args));
    return planRequest(
      args,
      run(`${method} ${args.url}`, script, dangerSubject('http-request', method, args.url)),
    );
  },
});

function methodOf({ method = 'GET' }: UriArgs): string {
  return method.toUpperCase();
}

function onlyReads(args: UriArgs): boolean {
  return ['GET', 'HEAD'].includes(methodOf(args));
}

function codesOf({ status_code = ['200'] }: UriArgs): readonly string[] {
  return status_code.map(String);
}

/** Sends the request with the options of curl in `$@`, and sets `$o` to the output that `responseOf` parses and `$code` to the status code. */
function requestScript(args: UriArgs): ShellScript {
  return lines(
    ...(args.use_proxy === false ? [withoutProxies] : []),
    sh`command -v curl >/dev/null 2>&1 || { echo 'the host has no curl' >&2; exit 127; }`,
    // Headers and bodies can contain tokens, and any user can see arguments, so curl reads the request from stdin.
    sh`o=$(printf '%s\\n' ${curlConfig(args)} | curl -sS "$@" --max-time ${scaled(args.timeout ?? DEFAULT_TIMEOUT_S)} -K - -w '\\n%{time_total}\\n%{http_code}') || { c=$?; printf '%s' "$o"; exit "$c"; }`,
    sh`code=$(printf '%s' "$o" | tail -n 1)`,
  );
}

function statusCheck(args: UriArgs): ShellScript {
  return sh`case $code in ${codePattern(args)}) ;; *) printf 'the server answered %s, expected %s\\n' "$code" ${codesOf(args).join(', ')} >&2; exit 22 ;; esac`;
}

function planRequest(args: UriArgs, action: Run): Change<Observed> {
  const reads = onlyReads(args);
  return change(
    reads ? 'requests are sent in every run' : `${methodOf(args)} requests are sent in every run`,
    [{ ...action, deadlineMs: ((args.timeout ?? DEFAULT_TIMEOUT_S) + 10) * 1000 }],
    {
      imperative: true,
      changesNothing: reads ? true : undefined,
      touches: reads ? [] : 'everything',
      warning: basicAuthWarning(args),
      result([answer]) {
        const response = responseOf(answer?.stdout ?? '', args.url);
        if (answer === undefined || answer.code === 0) return { ...response, changed: false };
        const codes = codesOf(args);
        const reason = response.status === -1 ? `Request failed: ${answer.stderr.trim()}` : response.msg;
        const msg = codes.includes(String(response.status))
          ? answer.stderr.trim()
          : `Status code was ${response.status} and not [${codes.join(', ')}]: ${reason}`;
        return { ...response, changed: false, failed: true, msg };
      },
    },
  );
}

/** As in Ansible, every response with an expected status other than 304 counts as a change. */
function planSaved(observed: ObservedDest, args: UriArgs, dest: string): Plan<Observed> {
  const target = downloadTarget(observed, { url: args.url, dest });
  if ('verdict' in target) return target;
  const { path, file, parent } = target;
  const { me } = observed;
  if (parent.followed?.type !== 'directory')
    return refuse(
      `the directory of ${path} does not exist`,
      'Create it first, with file and state: directory.',
    );
  const isConditional = file.followed !== undefined && !target.isInDirectory;
  const isJson = sh`printf %s "$head" | grep -qi '^content-type:.*json'`;
  const save = stagedScript(
    {
      path,
      ...finalAttributes({ me, parent }, { ...args, newMode: defaultMode(me) }, file.followed),
      unsafeWrites: args.unsafe_writes,
      unless: { test: sh`[ "$code" = 304 ]`, instead: [] },
    },
    sh`: >"$t"`,
    sh`set -- -D - -o "$t"`,
    ...(isConditional ? [sh`set -- "$@" -H ${modifiedSince(sh`${path}`)}`] : []),
    requestScript(args),
    // The body belongs between the headers and the two last lines. It may be large, so it is printed only if it is needed.
    sh`nl='\n'; head=\${o%"$nl"*"$nl"*}; printf %s "$head"`,
    args.return_content === true
      ? sh`cat "$t"`
      : sh`case $code in ${codePattern(args)}) if ${isJson}; then cat "$t"; fi ;; *) cat "$t" ;; esac`,
    sh`printf %s "\${o#"$head"}"`,
    statusCheck(args),
  );
  const request = planRequest(
    args,
    run(
      `${methodOf(args)} ${args.url} to ${path}`,
      save,
      dangerSubject('http-request', methodOf(args), args.url, path),
    ),
  );
  const stat = fileAt(path);
  return {
    ...request,
    actions: [
      ...request.actions,
      run(`read the attributes of ${path}`, stat.sh, dangerSubject('file-stat', path)),
    ],
    changesNothing: undefined,
    touches: touchesOfPath(path),
    result(answers) {
      const response = request.result?.(answers);
      const [, last] = answers;
      const changed = response?.failed !== true && response?.status !== 304;
      return { ...response, changed, path, ...pathInfo(last === undefined ? file : stat.parse(last)) };
    },
  };
}

/** The request as a curl config file. */
function curlConfig(args: UriArgs): string {
  const method = methodOf(args);
  const { url_username: user, url_password: password = '', follow_redirects: follow = 'safe' } = args;
  const body = bodyOf(args);
  const follows =
    ['all', 'yes'].includes(follow) || (['safe', 'urllib2'].includes(follow) && onlyReads(args));
  const headers = [...headerLines(args.headers)];
  if (args.force === true) headers.push('Cache-Control: no-cache');
  if (body.type !== undefined && !headers.some((header) => /^content-type:/i.test(header)))
    headers.push(`Content-Type: ${body.type}`);
  const settings: readonly (readonly [string, string | undefined])[] = [
    ['url', args.url],
    ['request', method === 'HEAD' ? undefined : method],
    ...headers.map((header) => ['header', header] as const),
    // data-binary would read a body that begins with @ from a file.
    ['data-raw', body.text],
    ['user-agent', args.http_agent],
    ['user', user === undefined ? undefined : `${user}:${reveal(password)}`],
    ['cacert', args.ca_path],
    ['cert', args.client_cert],
    ['key', args.client_key],
    ['unix-socket', args.unix_socket],
  ];
  return [
    ...(method === 'HEAD' ? ['head'] : []),
    ...(follows ? ['location'] : []),
    ...(args.decompress !== false && headers.some((one) => /^accept-encoding:/i.test(one))
      ? ['compressed']
      : []),
    ...(args.validate_certs === false ? ['insecure'] : []),
    ...settings.flatMap(([name, value]) => (value === undefined ? [] : [`${name} = ${curlQuote(value)}`])),
  ].join('\n');
}

function codePattern(args: UriArgs): ShellScript {
  return codesOf(args)
    .map((code) => sh`${code}`)
    .reduce((all, next) => sh`${all}|${next}`);
}

function bodyOf({ body, body_format }: UriArgs): { readonly text?: string; readonly type?: string } {
  if (body === undefined || body === null) return {};
  if (body instanceof Secret || typeof body !== 'object')
    return { text: revealedText(body), type: body_format === 'json' ? 'application/json' : undefined };
  if (body_format === 'form-urlencoded') {
    const form = new URLSearchParams(
      (Array.isArray(body) ? (body as [string, unknown][]) : Object.entries(body)).flatMap(([key, values]) =>
        [values]
          .flat()
          .flatMap((value): [string, string][] => (value === null ? [] : [[key, revealedText(value)]])),
      ),
    );
    return { text: form.toString(), type: 'application/x-www-form-urlencoded' };
  }
  return { text: reveal(jsonOf(body)), type: 'application/json' };
}

/** Parses curl's output: headers, body, a line with the elapsed seconds, and a line with the status code. */
export function responseOf(stdout: string, requestUrl: string): Readonly<Record<string, unknown>> {
  const trailer = /\n(\d*)[.,\d]*\n(\d+)$/.exec(stdout);
  const status = Number(trailer?.[2]) || -1;
  let rest = stdout.slice(0, trailer?.index ?? 0);
  let url = requestUrl;
  let reason = '';
  const cookies: Record<string, string> = {};
  let headers: Record<string, string> = {};
  // Redirects and `100 Continue` each add a header block. The last block wins.
  while (/^HTTP\/[\d.]+ \d{3}/.test(rest)) {
    const split = /\r?\n\r?\n/.exec(rest);
    const head = split === null ? rest : rest.slice(0, split.index);
    rest = split === null ? '' : rest.slice(split.index + split[0].length);
    url = headers.location ?? url;
    reason = /^\S+ \d+ ([^\r\n]*)/.exec(head)?.[1] ?? '';
    for (const [, name = '', value = ''] of head.matchAll(/^set-cookie: *([^=\r\n]+)=([^;\r\n]*)/gim))
      cookies[name] = value;
    headers = Object.fromEntries(
      head
        .split(/\r?\n/)
        .slice(1)
        .map((line) => [
          line.slice(0, line.indexOf(':')).trim().toLowerCase().replaceAll('-', '_'),
          line.slice(line.indexOf(':') + 1).trim(),
        ]),
    );
    if (headers.location !== undefined && URL.canParse(headers.location, url))
      headers.location = new URL(headers.location, url).href;
  }
  const json = /json/.test(headers.content_type ?? '') ? orElse(() => readJson(rest), undefined) : undefined;
  return {
    ...headers,
    status,
    content: rest,
    ...(status >= 300 ? { body: rest } : {}),
    ...(json === undefined ? {} : { json }),
    url,
    redirected: url !== requestUrl,
    elapsed: Number(trailer?.[1] ?? 0),
    cookies,
    cookies_string: Object.entries(cookies)
      .map(([name, value]) => `${name}=${value}`)
      .join('; '),
    msg:
      status < 300 ? `OK (${headers.content_length ?? 'unknown'} bytes)` : `HTTP Error ${status}: ${reason}`,
  };
}
