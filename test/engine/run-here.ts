import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Ajv } from 'ajv';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { loadFleet } from '../../src/ansible/inventory/load-fleet.ts';
import { compilePlaybook } from '../../src/ansible/playbook/compile.ts';
import { readArguments } from '../../src/ansible/steps/read-arguments.ts';
import { FleetError } from '../../src/core/errors.ts';
import type { KeyedDigests } from '../../src/core/secrets/keyed-digest.ts';
import { Redactor } from '../../src/core/secrets/secret.ts';
import { quote } from '../../src/core/shell.ts';
import { type EventKind, type EventOf, eventJsonSchema, type StampedEvent } from '../../src/engine/event.ts';
import type { OpenConnection } from '../../src/engine/hosts/sessions.ts';
import { openRun, type Run } from '../../src/engine/run/run.ts';
import type { RunResult } from '../../src/engine/run/run-result.ts';
import type { AnyStep } from '../../src/engine/step.ts';
import type { WaveSource } from '../../src/engine/waves.ts';
import { allSteps, stepNamed } from '../../src/k3s/all-steps/step-library.ts';
import { LocalConnection } from '../../src/ssh/local-connection.ts';

/**
 * Real runs of real playbooks on this machine, over local connections. The hosts share a /run of their own, so that
 * tests in parallel do not wait for each other's lock, and leave this machine's alone.
 */

export interface Here {
  /** Where the playbook stands: `{{ playbook_dir }}`. */
  readonly folder: string;
  /** The pid whose mount namespace the hosts use; `undefined` without root. */
  readonly namespace: number | undefined;
}

/** A folder, and a /run for its hosts; both go away with the test. */
export async function here(files: Readonly<Record<string, string>> = {}): Promise<Here> {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'fleet-run-')));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return { folder, namespace: await privateRun() };
}

/** Whether this machine allows hosts with a /run of their own. On Linux, CI must. */
export const isIsolated =
  process.getuid?.() === 0 &&
  spawnSync('unshare', ['-m', '--propagation', 'private', 'mount', '-t', 'tmpfs', 'tmpfs', '/run']).status ===
    0;
if (
  !isIsolated &&
  process.env.CI &&
  process.platform === 'linux' &&
  process.env.FLEET_TEST_PORTABLE === undefined
)
  throw new Error('Mount namespaces need root. Where CI is set, their tests fail instead of being skipped.');

/** The pid whose mount namespace has a /run of its own, until the test, or whatever `atEnd` waits for, is over. */
export async function privateRun(
  atEnd: (end: () => Promise<void>) => void = onTestFinished,
): Promise<number | undefined> {
  if (!isIsolated) return undefined;
  const keeper = spawn(
    'unshare',
    ['-m', '--propagation', 'private', 'sh', '-c', 'mount -t tmpfs tmpfs /run && echo ready && exec cat'],
    { stdio: ['pipe', 'pipe', 'inherit'] },
  );
  atEnd(() => ended(keeper));
  await new Promise((resolve) => keeper.stdout.once('data', resolve));
  return keeper.pid;
}

/** One `privateRun` for all tests of a suite. @returns a function that gives its namespace inside a test */
export function privateRunOfSuite(): () => number | undefined {
  let namespace: number | undefined;
  let end = async (): Promise<void> => {};
  beforeAll(async () => {
    namespace = await privateRun((atEnd) => {
      end = atEnd;
    });
  });
  afterAll(() => end());
  return () => namespace;
}

function ended(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    child.once('close', () => resolve());
    child.stdin?.end();
  });
}

export class HostHere extends LocalConnection {
  readonly #namespace: number | undefined;

  constructor(name: string, namespace: number | undefined) {
    super(name);
    this.#namespace = namespace;
  }

  override open(command: string, options: { readonly pty?: boolean } = {}) {
    return super.open(
      this.#namespace === undefined
        ? command
        : `exec nsenter -t ${this.#namespace} -m sh -c ${quote(command)}`,
      options,
    );
  }
}

/** A host whose connection is lost once, before the first script with a given text. */
function hostLostBefore(text: string): (name: string, namespace: number | undefined) => HostHere {
  let isLost = false;
  return (name, namespace) => {
    const host = new HostHere(name, namespace);
    const openShell = host.openShell.bind(host);
    host.openShell = async (become) => {
      const shell = await openShell(become);
      return {
        close: () => shell.close(),
        batch: async (items, options) => {
          const at = items.findIndex(({ script }) => script.text.includes(text));
          if (isLost || at < 0) return shell.batch(items, options);
          isLost = true;
          await shell.batch(items.slice(0, at), options);
          throw new FleetError({ code: 'CONNECTION_LOST', message: 'the connection was lost' });
        },
      };
    };
    return host;
  };
}

/** Runs a command in the mount namespace of the hosts. */
export function onHost({ namespace }: Here, command: string): string {
  const [program, ...args] =
    namespace === undefined ? ['sh'] : ['nsenter', '-t', String(namespace), '-m', 'sh'];
  const done = spawnSync(program ?? 'sh', [...args, '-c', command], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  return done.stdout;
}

export interface Desired {
  readonly hosts?: readonly string[];
  readonly vars?: Readonly<Record<string, unknown>>;
  readonly secrets?: readonly string[];
  readonly signal?: AbortSignal;
  readonly onEvent?: (event: StampedEvent) => void;
  readonly steps?: readonly AnyStep[];
  readonly leaders?: readonly string[];
  readonly waves?: WaveSource;
  readonly mayBeDown?: readonly string[];
  readonly confirmPause?: (question: string) => Promise<boolean>;
  readonly promptInput?: (text: string, isPrivate: boolean) => Promise<string>;
  /** The namespaces of hosts that are other machines than the rest, as `privateRun` makes them. */
  readonly machines?: Readonly<Record<string, number | undefined>>;
  /** Hosts that refuse to be connected to. */
  readonly unreachable?: readonly string[];
  /** The connection is lost the first time that a script with this text is about to run. */
  readonly lostBefore?: string;
  readonly digests?: KeyedDigests;
  readonly forks?: number;
  readonly oneByOne?: true;
  /** Called whenever the arguments of a task are checked. */
  readonly onCheckArgs?: () => void;
  /** Default: the hosts count as other machines, whose tasks are sent together. */
  readonly isControlNode?: OpenConnection['isControlNode'];
}

const ajv = new Ajv({ strict: false, formats: { 'date-time': true }, allErrors: false });
const isEvent = ajv.compile(eventJsonSchema());

/** Opens a run and collects its events. Each event is checked against the published schema. */
export async function opened(
  where: Here,
  playbook: string,
  desired: Desired = {},
): Promise<{ readonly run: Run; readonly events: StampedEvent[] }> {
  const path = join(where.folder, 'site.yml');
  writeFileSync(path, playbook);
  const hosts = desired.hosts ?? ['a'];
  const fleet = await loadFleet({
    sources: [`${hosts.join(',')},`],
    extraVars: [JSON.stringify({ ansible_connection: 'local', gather_facts: false, ...desired.vars })],
    playbookFolder: where.folder,
  });
  const extra = desired.steps ?? [];
  const plays = await compilePlaybook(path, {
    fleet,
    scope: fleet.vars,
    steps: {
      allSteps: [...allSteps, ...extra],
      stepNamed: (name) => extra.find((step) => step.name === name) ?? stepNamed(name),
    },
  });
  const redactor = new Redactor();
  for (const secret of desired.secrets ?? []) redactor.add(secret);
  const events: StampedEvent[] = [];
  const hostHere =
    desired.lostBefore === undefined
      ? (name: string, namespace: number | undefined) => new HostHere(name, namespace)
      : hostLostBefore(desired.lostBefore);
  const open: OpenConnection = {
    connect: async (name) => {
      if (desired.unreachable?.includes(name) === true) throw new Error(`${name} is away`);
      return hostHere(name, desired.machines?.[name] ?? where.namespace);
    },
    becomeOf: () => undefined,
    isControlNode: desired.isControlNode,
  };
  const run = openRun({
    command: 'play',
    fleet,
    plays,
    open,
    checkArgs: (step, args, at) => {
      desired.onCheckArgs?.();
      return readArguments(step, args, at);
    },
    emit: (event) => {
      const valid = isEvent(JSON.parse(JSON.stringify(event)));
      expect(valid, `${JSON.stringify(event)} ${ajv.errorsText(isEvent.errors)}`).toBe(true);
      expect(event.sequence).toBe(events.length + 1);
      for (const secret of desired.secrets ?? []) expect(JSON.stringify(event)).not.toContain(secret);
      events.push(event);
      desired.onEvent?.(event);
    },
    redactor,
    signal: desired.signal ?? new AbortController().signal,
    leaders: desired.leaders,
    waves: desired.waves,
    mayBeDown: desired.mayBeDown,
    confirmPause: desired.confirmPause,
    promptInput: desired.promptInput,
    digests: desired.digests,
    forks: desired.forks,
    oneByOne: desired.oneByOne,
  });
  onTestFinished(() => run.close());
  return { run, events };
}

export interface Told {
  readonly result: RunResult;
  readonly events: readonly StampedEvent[];
  /** `host task status`, or `host task[item] status` in a loop, in the order in which they ended. */
  readonly tasks: readonly string[];
}

export async function applied(where: Here, playbook: string, desired: Desired = {}): Promise<Told> {
  const { run, events } = await opened(where, playbook, desired);
  const result = await run.apply();
  await run.close();
  return { result, events, tasks: tasksIn(events) };
}

export async function planned(where: Here, playbook: string, desired: Desired = {}): Promise<Told> {
  const { run, events } = await opened(where, playbook, desired);
  const result = await run.plan();
  await run.close();
  return { result, events, tasks: tasksIn(events) };
}

export function only<Kind extends EventKind>(
  events: readonly StampedEvent[],
  kind: Kind,
): readonly EventOf<Kind>[] {
  return events.filter((event) => event.kind === kind) as unknown as readonly EventOf<Kind>[];
}

export function tasksIn(events: readonly StampedEvent[]): readonly string[] {
  return only(events, 'task-finished').map(
    ({ host, task, item, status }) => `${host} ${task}${item === undefined ? '' : `[${item}]`} ${status}`,
  );
}

export function messagesIn(events: readonly StampedEvent[]): readonly string[] {
  return only(events, 'message').map(({ host, text }) => `${host}: ${text}`);
}

/** A play on all hosts with these tasks, which are written without indentation. */
export function play(tasks: string, keywords = ''): string {
  return `- name: Play\n  hosts: all\n  gather_facts: false\n${keywords.replace(/^(?=.)/gm, '  ')}${keywords === '' ? '' : '\n'}  tasks:\n${tasks.trim().replace(/^(?=.)/gm, '    ')}\n`;
}
