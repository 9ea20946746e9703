import type { Static } from '@sinclair/typebox';
import { count } from '../../core/wording.ts';
import { type Action, waitUntil } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { endOf, type FileEnd, type FileState, fileAt } from '../facts/file.ts';
import { bannerOf, connectionsOn, type PortState, tcpPort } from '../facts/port.ts';
import { anything, argumentsOf, choice, ignored, path, text, whole } from './arguments.ts';
import { pathInfo } from './file-result.ts';
import { run } from './run-action.ts';
import { pythonPattern } from './step-pattern.ts';
import { waits } from './waiting.ts';

const args = argumentsOf([], {
  port: whole('A TCP port.', { minimum: 1, maximum: 65535 }),
  host: text('The address to connect to, from the host. Default 127.0.0.1.'),
  path: path('A file or directory.'),
  search_regex: text(
    'A regular expression that the last 4 MiB of the file must match, or the first bytes that the port sends. ^ and $ match at each line.',
  ),
  state: choice(
    ['started', 'present', 'stopped', 'absent', 'drained'],
    '`started` and `present` (the default): the port is open, or the path exists. `stopped` and `absent`: the port is closed, or the path does not exist. `drained`: the port has no connections.',
  ),
  timeout: whole('Time limit in seconds. Default 300. Without port and path: how long to sleep.', {
    minimum: 0,
  }),
  delay: whole('Seconds to wait before the first check.', { minimum: 0 }),
  sleep: whole('Seconds between two checks. Default 1.', { minimum: 1 }),
  connect_timeout: whole('Time limit for one connection attempt, in seconds. Default 5.', { minimum: 1 }),
  msg: text('Describes what the step waits for.'),
  active_connection_states: ignored(anything('Ignored: `drained` counts established connections.')),
  exclude_hosts: ignored(anything('Ignored: `drained` counts the connections of all hosts.')),
});

type WaitArgs = Static<typeof args>;

interface Observed {
  readonly port?: PortState;
  readonly greeting?: string | undefined;
  readonly connections?: number;
  readonly file?: FileState;
  readonly content?: FileEnd;
}

export const waitForStep = defineStep<typeof args, Observed>({
  name: 'wait_for',
  summary: 'Waits until a port is open or closed, or a file exists, is gone, or matches a pattern.',
  args,
  examples: [
    `- wait_for: port=6443 timeout=120`,
    `- wait_for:\n    path: /var/log/boot.log\n    search_regex: 'ready in \\d+ s'`,
  ],
  look(args) {
    if (args.port !== undefined) {
      if (args.state === 'drained') return { connections: ask(connectionsOn(args.port)) };
      return readsBanner(args)
        ? { greeting: ask(bannerFact(args, args.port)) }
        : { port: ask(portFact(args, args.port)) };
    }
    if (args.path === undefined) return {};
    return {
      file: ask(fileAt(args.path)),
      ...(args.search_regex === undefined ? {} : { content: ask(endOf(args.path)) }),
    };
  },
  plan(observed, args): Plan<Observed> {
    const { port, path, delay = 0, state = 'started' } = args;
    const result = {
      ...{
        state,
        port: port ?? null,
        path: path ?? null,
        search_regex: args.search_regex ?? null,
        elapsed: 0,
      },
      ...(observed.file === undefined || waitsForAbsence(args) ? {} : pathInfo(observed.file)),
      ...matchResult(args, observed.content?.text),
    };
    if (state === 'drained' && port === undefined)
      return refuse('state: drained needs a port', 'Add port, or choose another state.');
    if (port !== undefined && path !== undefined) {
      return refuse('both port and path are given', 'Use a separate task for each.');
    }
    if (port === undefined && path === undefined) {
      if (args.timeout === undefined && args.delay === undefined)
        return refuse('there is nothing to wait for', 'Add port, path or timeout.');
      const seconds = delay + (args.timeout ?? 0);
      if (seconds === 0) return unchanged('the duration is 0', result);
      return waits(`waits ${seconds} s`, [{ kind: 'pause', durationMs: seconds * 1000 }], result);
    }
    const wait = port === undefined ? fileWait(args, path ?? '') : portWait(args, port);
    if (typeof wait === 'string') return refuse(wait, 'Correct search_regex.');
    if (
      observed.port === 'unknown' ||
      (port !== undefined && readsBanner(args) && observed.greeting === undefined)
    ) {
      return refuse(
        'the host has no program to probe a remote port',
        'Install netcat, bash or curl there, or wait on another host (delegate_to).',
      );
    }
    const holds = wait.holds(
      observed.port ?? observed.greeting ?? observed.connections ?? observed.content ?? observed.file,
    );
    if (holds === true && delay === 0) return unchanged(`no need to wait for ${wait.what}`, result);
    const pause: Action = { kind: 'pause', durationMs: delay * 1000 };
    const because = holds === true ? `waits ${delay} s first` : `waits for ${wait.what}: ${holds}`;
    const plan = waits<Observed>(because, delay === 0 ? [wait] : [pause, wait], result);
    if (path === undefined || waitsForAbsence(args) || args.search_regex?.includes('(') !== true) return plan;
    const content = endOf(path);
    return {
      ...plan,
      actions: [...plan.actions, run(`read ${path}`, content.sh, dangerSubject('file-read', path))],
      result: (answers, period) => {
        const read = answers.at(-1);
        return { ...plan.result?.(answers, period), ...matchResult(args, read && content.parse(read).text) };
      },
    };
  },
});

function matchResult(
  { search_regex }: WaitArgs,
  text: string | undefined,
): Readonly<Record<string, unknown>> {
  const pattern = search_regex === undefined ? undefined : pythonPattern(search_regex, 'm');
  const match = typeof pattern === 'object' && text !== undefined ? pattern.exec(text) : null;
  return {
    match_groups: match?.slice(1).map((group) => group ?? null) ?? [],
    match_groupdict: Object.fromEntries(
      Object.entries(match?.groups ?? {}).map(([name, group]) => [name, group ?? null]),
    ),
  };
}

function readsBanner(args: WaitArgs): boolean {
  return args.search_regex !== undefined && !waitsForAbsence(args) && args.state !== 'drained';
}

function bannerFact({ host = '127.0.0.1', connect_timeout = 5 }: WaitArgs, port: number) {
  return bannerOf(host, port, connect_timeout);
}

function times({ timeout = 300, sleep = 1 }: WaitArgs) {
  return { deadlineMs: timeout * 1000, everyMs: sleep * 1000 };
}

function portFact({ host = '127.0.0.1', connect_timeout = 5 }: WaitArgs, port: number) {
  return tcpPort(host, port, connect_timeout);
}

function waitsForAbsence({ state }: WaitArgs): boolean {
  return state === 'stopped' || state === 'absent';
}

function portWait(args: WaitArgs, port: number) {
  if (args.state === 'drained') {
    return waitUntil({
      ...times(args),
      what: args.msg ?? `no connections on port ${port}`,
      fact: connectionsOn(port),
      holds: (open) => open === 0 || count(open, 'open connection'),
    });
  }
  if (readsBanner(args)) {
    const pattern = pythonPattern(args.search_regex ?? '', 'm');
    if (typeof pattern === 'string') return pattern;
    return waitUntil({
      ...times(args),
      what: args.msg ?? `port ${args.host ?? '127.0.0.1'}:${port} to send ${args.search_regex}`,
      fact: bannerFact(args, port),
      holds: (text = '') =>
        (text !== '' && pattern.test(text)) ||
        (text === '' ? 'no data received' : 'the response does not match'),
    });
  }
  const desired = waitsForAbsence(args) ? 'closed' : 'open';
  return waitUntil({
    ...times(args),
    what: args.msg ?? `port ${args.host ?? '127.0.0.1'}:${port} to be ${desired}`,
    fact: portFact(args, port),
    holds: (state) => state === desired || `the port is ${state}`,
  });
}

function fileWait(args: WaitArgs, path: string) {
  const gone = waitsForAbsence(args);
  const { search_regex: source } = args;
  if (source === undefined) {
    return waitUntil({
      ...times(args),
      what: args.msg ?? `${path} to ${gone ? 'be gone' : 'exist'}`,
      fact: fileAt(path),
      holds: (file) =>
        (file.followed === undefined) === gone || (gone ? 'the path exists' : 'the path does not exist'),
    });
  }
  const pattern = pythonPattern(source, 'm');
  if (typeof pattern === 'string') return pattern;
  return waitUntil({
    ...times(args),
    what: args.msg ?? `${path} to ${gone ? 'no longer match' : 'match'} ${source}`,
    fact: endOf(path),
    holds: (content) =>
      pattern.test(content.text ?? '') !== gone || (gone ? 'the file matches' : 'the file does not match'),
  });
}
