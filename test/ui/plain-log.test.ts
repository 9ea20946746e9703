import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import type { Event, EventOf } from '../../src/engine/event.ts';
import { becomePasswordMissing } from '../../src/ssh/error-codes.ts';
import { createPalette } from '../../src/ui/color.ts';
import { HOLD_MS } from '../../src/ui/grouped-lines.ts';
import { MAX_SILENCE_MS, type PlainOptions, PlainRenderer } from '../../src/ui/plain.ts';
import { NEW_REASON_MS } from '../../src/ui/wait-reasons.ts';
import { Collected } from './collect.ts';
import { changeOf, numbered, wavesOf } from './planned-rollout.ts';

let out: Collected;
let renderer: PlainRenderer;
let sequence: number;

function send(...events: readonly Event[]): void {
  for (const event of events)
    renderer.handle({ ...event, at: new Date().toISOString(), sequence: ++sequence });
}

const start: Event = {
  kind: 'run-started',
  run: 'r',
  command: 'up',
  mode: 'apply',
  sources: ['i.yml'],
  hosts: 2,
};

/** Begins a play of `fleet up`, and forgets the header. */
function begin(hosts: readonly string[], options: Partial<PlainOptions> = {}): void {
  sequence = 1;
  out = new Collected();
  renderer = new PlainRenderer({
    out,
    palette: createPalette(false),
    verbose: false,
    diff: false,
    ...options,
  });
  send(start, { kind: 'play-started', play: 'Prepare', hosts: [...hosts], mode: 'apply' });
}

function did(host: string, past: string, more: Partial<EventOf<'task-finished'>> = {}): Event {
  return changeOf(host, past, { status: 'changed', summary: { imperative: 'start k3s', past }, ...more });
}

const task = (host: string) => ({ play: 'p', host, task: 'started k3s', step: 'k3s_service' });

function waits(host: string, reason: string): Event {
  return { kind: 'task-waiting', ...task(host), what: `${host} to be Ready`, reason, deadlineMs: 300_000 };
}

beforeEach(() => void vi.useFakeTimers());

afterEach(async () => {
  await renderer?.end();
  vi.useRealTimers();
});

describe('the changes in a log', () => {
  test('share a line, in the order of the inventory, once for all items of a built-in loop', () => {
    begin(['server-1', 'agent-1']);
    for (const item of ['a', 'b'])
      send(
        did('agent-1', 'enabled IP forwarding', { item }),
        did('server-1', 'enabled IP forwarding', { item }),
      );
    expect(out.text).toBe('server-1, agent-1: enabled IP forwarding\n');
  });

  test("keep the name and the item of a user's task", () => {
    begin(['a', 'b']);
    for (const item of ['vim', 'git'])
      send(...['a', 'b'].map((host) => changeOf(host, 'Install', { status: 'changed', item })));
    expect(out.text).toBe('a, b: Install (vim): changed\na, b: Install (git): changed\n');
  });

  test('keep the order of each host', () => {
    begin(['a', 'b', 'c']);
    send(did('a', 'second'), did('b', 'first'), did('b', 'second'));
    vi.advanceTimersByTime(HOLD_MS);
    expect(out.text).toBe('b: first\na, b: second\n');
  });

  test('name many hosts as ranges', () => {
    begin(numbered('agent', 300));
    send(...numbered('agent', 300).map((host) => did(host, 'started k3s')));
    expect(out.text).toBe('agent-[1:300]: started k3s\n');
  });

  test.each<[string, () => unknown]>([
    ['a slow host', () => vi.advanceTimersByTime(HOLD_MS)],
    ['Ctrl-C', () => send({ kind: 'interrupted', running: [] })],
    ['a note', () => renderer.print('note\n')],
    ['a prompt', () => renderer.aside(async () => true)],
    ['the exit of the process', () => void renderer.end()],
  ])('are not held back by %s', (_, happen) => {
    begin(['a', 'b']);
    send(did('a', 'started k3s'));
    expect(out.text).toBe('');
    happen();
    expect(out.text).toMatch(/^a: started k3s\n/);
  });

  test.each([
    ['install k3s v1', 'a: installed k3s v1\n'],
    ['restart k3s', 'wave 1 of 2: restart k3s on a\na: wrote config.yaml\na: installed k3s v1\n'],
  ])('of a wave to %s leave out bookkeeping', (what, text) => {
    begin(['a', 'b']);
    send(
      wavesOf([{ wave: 'join', hosts: ['a'], what, installs: what === 'install k3s v1' || undefined }]),
      { kind: 'wave-started', play: 'p', wave: 'join', hosts: ['a'], because: 'new', number: 1, of: 2 },
      did('a', 'wrote config.yaml', { step: 'k3s_config' }),
      did('a', 'installed k3s v1'),
      did('a', 'kept', { summary: { imperative: 'keep', past: 'kept', minor: true } }),
    );
    expect(out.text).toBe(text);
  });

  test('name a failure, and leave its message to the recap', () => {
    begin(['a', 'b']);
    const error = { code: 'K3S_FAILED' as ErrorCode, message: 'k3s exited:\nits log' };
    send(
      did('a', 'started k3s', { step: 'k3s_service', status: 'failed', rescued: true, error }),
      changeOf('a', 'Report the failure', { step: 'k3s_failed', status: 'failed', error }),
      { kind: 'host-failed', host: 'a', error },
      changeOf('b', 'Try', { status: 'failed-ignored', error }),
    );
    vi.advanceTimersByTime(HOLD_MS);
    expect(out.text).toBe('a: FAILED to start k3s\nb: Try: failed, ignored\n    k3s exited:\n    its log\n');
  });

  test('announce the same danger of several hosts in one line', () => {
    begin(['a', 'b'], { announces: true });
    for (const host of ['b', 'a', 'a', 'b'])
      send({
        kind: 'task-started',
        ...task(host),
        because: '',
        dangers: [{ kind: 'interrupts', what: `drain ${host}` }],
      });
    expect(out.text).toBe('! Drain a and b\n');
  });
});

test('only the first pass of a run prints the header', () => {
  begin([]);
  expect(out.text).toBe('');
  sequence = 0;
  send(start);
  expect(out.text).toBe('fleet up: 2 hosts from i.yml\n');
});

describe('a wait', () => {
  function reasonsShown(reasons: readonly string[], everyMs: number): readonly string[] {
    begin(['a']);
    for (const reason of reasons) {
      send(waits('a', reason));
      vi.advanceTimersByTime(everyMs);
    }
    return out.text.match(/(?<=^a: waiting up to 5m for the node to be Ready: ).*/gm) ?? [];
  }

  test('reports each new reason, but not a counter', () => {
    expect(reasonsShown(['no API', '1 restart', '2 restarts', 'NotReady'], NEW_REASON_MS)).toEqual([
      'no API',
      '1 restart',
      'NotReady',
    ]);
  });

  test('reports a reason whose counter changes all the time', () => {
    expect(reasonsShown(['for 1s', 'for 2s', 'for 3s'], NEW_REASON_MS / 2)).toEqual(['for 2s']);
  });

  test('prints each of two alternating reasons once', () => {
    const alternating = Array.from({ length: 9 }, (_, index) => (index % 2 === 0 ? 'starting' : 'exited'));
    expect(reasonsShown([...alternating, ...Array(8).fill('starting')], NEW_REASON_MS)).toEqual([
      'starting',
      'exited',
    ]);
  });

  test.each([
    ['its task has ended', did('a', 'started k3s'), 'a: started k3s\n'],
    [
      'the next task has begun',
      { kind: 'task-started', ...task('a'), task: 'next', because: '' } as Event,
      '',
    ],
  ])('does not print a held line when %s', (_, event, text) => {
    begin(['a', 'b']);
    send(waits('a', 'NotReady'));
    vi.advanceTimersByTime(NEW_REASON_MS);
    send(event);
    vi.advanceTimersByTime(HOLD_MS);
    expect(out.text).toBe(text);
  });

  test('prints nothing after its end', () => {
    begin(['a']);
    send(waits('a', 'NotReady'), did('a', 'started k3s'));
    vi.advanceTimersByTime(NEW_REASON_MS);
    expect(out.text).toBe('a: started k3s\n');
  });
});

describe('a silent log', () => {
  test('says what is still running', () => {
    begin(['a', 'b', 'c']);
    const summary = { imperative: 'download k3s v1', past: '' };
    for (const host of ['a', 'b']) send({ kind: 'task-started', ...task(host), because: '', summary });
    send({ kind: 'task-progress', ...task('a'), text: 'sending', done: 1e6, total: 68e6, unit: 'bytes' });
    send({ ...waits('b', 'it is still running'), slow: true } as Event);
    vi.advanceTimersByTime(2 * MAX_SILENCE_MS);
    expect(out.text).toBe(
      'a, b: still running: download k3s v1 (30s, sending: 1.0 MB of 68.0 MB)\na, b: still running: download k3s v1 (1m 00s, sending: 1.0 MB of 68.0 MB)\n',
    );
  });

  test('names neither an earlier task of the batch nor a finished transfer', () => {
    begin(['a']);
    for (const name of ['write', 'install'])
      send({ kind: 'task-started', ...task('a'), task: name, because: '' });
    send({
      kind: 'task-progress',
      ...task('a'),
      task: 'install',
      text: '',
      done: 941,
      total: 941,
      unit: 'bytes',
    });
    vi.advanceTimersByTime(MAX_SILENCE_MS);
    expect(out.text).toBe('a: still running: install (30s)\n');
  });

  test('repeats the present reason of a wait', () => {
    begin(['a']);
    send(waits('a', 'NotReady'));
    vi.advanceTimersByTime(NEW_REASON_MS + MAX_SILENCE_MS);
    expect(out.text).toMatch(/\na: still waiting up to 5m for the node to be Ready: NotReady \(32s\)\n$/);
  });

  test('prints a long reason once, although each attempt has another process ID', () => {
    const sandbox = (pid: number): string =>
      `Failed to create pod sandbox: ${'runc create failed: '.repeat(6)}open /proc/${pid}/oom_score_adj: denied`;
    begin(['a']);
    for (const pid of [98, 412, 3977, 41002, 41377]) {
      send(waits('a', sandbox(pid)));
      vi.advanceTimersByTime(MAX_SILENCE_MS / 2);
    }
    const awaited = 'waiting up to 5m for the node to be Ready';
    expect(out.text).toBe(
      `a: ${awaited}: ${sandbox(98)}\na: still ${awaited} (32s)\na: still ${awaited} (1m 02s)\n`,
    );
  });

  test('stays silent during a prompt', () => {
    begin(['a']);
    void renderer.aside(() => new Promise(() => {}));
    vi.advanceTimersByTime(MAX_SILENCE_MS);
    expect(out.text).toBe('');
  });
});

test('a missing sudo password names -K, and not the task that came first', () => {
  const error = { ...becomePasswordMissing.example(), blame: 'run' as const, step: 'k3s_airgap' };
  begin(['a']);
  send(
    did('a', '', { task: 'Check the folder', status: 'failed', summary: undefined, error }),
    { kind: 'host-failed', host: 'a', error },
    { kind: 'run-finished', status: 'failed', hosts: {}, durationMs: 1 },
  );
  expect(out.text).toContain('a: FAILED to log in');
  expect(out.text).toContain('fix: Add -K');
  expect(out.text).not.toMatch(/Check the folder|k3s_airgap/);
});
