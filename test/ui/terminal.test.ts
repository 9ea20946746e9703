import { describe, expect, onTestFinished, test } from 'vitest';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import type { Event } from '../../src/engine/event.ts';
import { createPalette } from '../../src/ui/color.ts';
import { TerminalRenderer } from '../../src/ui/terminal.ts';
import { EmulatedTerminal } from './emulated-terminal.ts';
import {
  changed,
  failed,
  largePlay,
  numbered,
  started,
  startOn,
  taskOn,
  waiting,
  wave,
} from './large-run.ts';
import { recordedPlan, recordedRun, stamp } from './recorded-run.ts';

const three = ['server-1', 'agent-1', 'agent-2'];
const finished = (status: 'changed' | 'failed' | 'interrupted'): Event => ({
  kind: 'run-finished',
  status,
  hosts: {},
  durationMs: 1,
});

function view({ columns = 80, rows = 24, color = false, planOnly = false } = {}) {
  const terminal = new EmulatedTerminal(columns, rows);
  let now = 0;
  const renderer = new TerminalRenderer({
    screen: terminal.stream,
    palette: createPalette(color),
    planOnly,
    now: () => now,
  });
  onTestFinished(() => renderer.end());
  /** Sends the events at this second of the run, and stops the clock there. */
  const at = (seconds: number, ...events: readonly Event[]): void => {
    now = seconds * 1000;
    for (const event of events) renderer.handle({ ...event, at: new Date(now).toISOString(), sequence: 1 });
  };
  return { terminal, renderer, at };
}

function taskFailed(host: string, task: string, code: string, rescued?: true): Event {
  const error = { code: code as ErrorCode, message: 'it broke' };
  return {
    kind: 'task-finished',
    ...taskOn(host, task),
    status: 'failed',
    because: '',
    error,
    rescued,
    durationMs: 0,
  };
}

describe('a running stage', () => {
  test('shows the task, and not its finished transfer', async () => {
    const { terminal, at } = view();
    const task = taskOn('a', 'install the SELinux policy');
    at(0, ...startOn(['a']), {
      kind: 'task-progress',
      ...task,
      text: '',
      done: 941,
      total: 941,
      unit: 'bytes',
    });
    expect((await terminal.showing(/SELinux/))[1]).toBe('    a  0.0s  install the SELinux policy');
  });

  test('shows no wait that has ended', async () => {
    const { terminal, at } = view();
    const gate = { play: largePlay, host: 'b', what: 'etcd to be healthy' };
    at(0, ...startOn(['a', 'b']), waiting('a'), changed('b'));
    at(0, { kind: 'wave-waiting', ...gate, number: 1, reason: 'no leader', deadlineMs: 1000 });
    await terminal.showing(/a .*waiting for a.*\n.*b .*waiting for etcd/);
    at(0, { kind: 'wait-ended', ...taskOn('a') }, { kind: 'wait-ended', ...gate });
    await terminal.showing(/a {2}0.0s {2}Node is ready\n {4}b {2}1 change$/);
  });

  test('breaks and cuts a reason only between words', async () => {
    const { terminal, at } = view();
    const word = '/var/lib/rancher/k3s/agent/containerd';
    at(0, ...startOn(['a']), waiting('a', `${word} `.repeat(9)));
    expect((await terminal.showing(/…/)).slice(2)).toEqual([`       ${word}`, `       ${word}…`]);
  });

  test('shows waiting hosts first, with what they wait for and since when', async () => {
    const { terminal, at } = view();
    at(0, ...startOn(three), started('server-1'));
    at(2, waiting('agent-2', 'container runtime network not ready: cni plugin not initialized'));
    at(8);
    expect(await terminal.showing(/of 5m/)).toEqual([
      '* Servers and agents  3 hosts · 8.0s',
      '    agent-2   6.0s of 5m  waiting for agent-2 to be Ready: container runtime',
      '              network not ready: cni plugin not initialized',
      '    server-1  8.0s  start k3s',
      '    agent-1   queued',
    ]);
  });

  test('shows the bytes and the rate of a transfer, which falls when it stalls', async () => {
    const { terminal, at } = view();
    const sent = (done: number): Event => ({
      kind: 'task-progress',
      ...taskOn('agent-1', 'download k3s'),
      text: 'sending /usr/local/bin/k3s',
      done,
      total: 68e6,
      unit: 'bytes',
    });
    at(0, ...startOn(['agent-1']), sent(10e6));
    at(2, sent(34e6));
    await terminal.showing(/agent-1 {2}2.0s {2}34.0 MB of 68.0 MB, 12.0 MB\/s · download k3s$/);
    at(24);
    await terminal.showing(/34.0 MB of 68.0 MB, 1.0 MB\/s/);
  });

  test('shows the condition for the next wave, and a lost connection', async () => {
    const { terminal, at } = view();
    const gate = { what: 'etcd to be healthy', reason: 'no leader', deadlineMs: 60_000 };
    at(0, ...startOn(three), wave(1, 2, ['agent-1']), started('agent-1'));
    at(1, { kind: 'wave-waiting', play: largePlay, number: 1, host: 'server-1', ...gate });
    at(1, { kind: 'host-lost', host: 'agent-1', reason: 'timeout' });
    expect(await terminal.showing(/etcd/)).toEqual([
      '* Servers and agents  wave 1 of 2: join · 1 host · 1.0s',
      '    agent-1   reconnecting after a lost connection: timeout',
      '    server-1  0.0s of 1m  waiting for etcd to be healthy: no leader',
    ]);
  });

  test('of 300 hosts shows the failed and waiting ones, and counts the others', async () => {
    const { terminal, at } = view();
    const hosts = numbered(300);
    at(0, ...startOn(hosts), ...hosts.slice(0, 200).map(started), waiting('agent-150'), failed('agent-300'));
    const lines = await terminal.showing(/more hosts/);
    expect(lines.slice(0, 4)).toEqual([
      '* Servers and agents  300 hosts · 1 failed · 0.0s',
      '    agent-300  failed: no room for 68 MB',
      '    agent-150  0.0s of 5m  waiting for agent-150 to be Ready: it is NotReady',
      '    agent-1    0.0s  start k3s',
    ]);
    expect(lines.slice(12)).toEqual(['    and 289 more hosts: 190 running, 99 queued']);
  });

  test('does not hide a waiting host behind many failed ones', async () => {
    const { terminal, at } = view();
    const hosts = numbered(300);
    at(0, ...startOn(hosts), ...hosts.slice(0, 299).map((host) => failed(host)), waiting('agent-300'));
    await terminal.showing(/agent-300 .*waiting for .*\n {4}and 289 more hosts: 289 failed$/);
  });

  test.each([
    [80, 24],
    [40, 10],
    [200, 6],
  ])('fits %i × %i with long names and wide characters, and leaves no trace', async (columns, rows) => {
    const { terminal, renderer, at } = view({ columns, rows, color: true });
    const hosts = numbered(300, `${'東京データセンター'.repeat(9)}-`);
    at(0, ...startOn(hosts, '準備'.repeat(60)), ...hosts.map((host) => waiting(host, '理由 '.repeat(90))));
    renderer.stopping();
    const lines = await terminal.showing(/more hosts[\s\S]*Stopping/);
    expect(lines.length).toBeLessThan(rows);
    expect(lines[0]).toMatch(/^\* 準備.*… {2}300 hosts/);
    at(5, ...hosts.map((host, index) => changed(host, `変更 ${index} `.repeat(40))));
    await renderer.end();
    const left = await terminal.lines();
    expect(left.length).toBeLessThan(rows);
    expect(left[0]).toMatch(/^✔ 準備/);
    expect(left.join('\n')).not.toMatch(/waiting|Stopping/);
    expect(terminal.hasOverflowed).toBe(false);
  });

  test('shows escape sequences and line ends in names and reasons as text', async () => {
    const { terminal, at } = view();
    at(0, ...startOn(['a\u001b[2J'], 'p\n✔ q'), waiting('a\u001b[2J', 'x\ny %s'));
    expect(await terminal.showing(/waiting/)).toEqual([
      '* p ⏎ ✔ q  1 host · 0.0s',
      '    a\\u001b[2J  0.0s of 5m  waiting for a\\u001b[2J to be Ready: x ⏎ y %s',
    ]);
  });
});

describe('what stays on the screen', () => {
  test('is a task for each stage and wave, with like hosts together', async () => {
    const { terminal, renderer, at } = view();
    at(
      0,
      ...startOn(three, 'Prepare every node'),
      ...three.map((host) => changed(host, 'enabled IP forwarding')),
    );
    await terminal.showing(/Prepare/);
    at(2, { kind: 'play-started', play: largePlay, hosts: three, mode: 'apply' });
    at(2, wave(1, 2, ['server-1']), changed('server-1'));
    at(5, wave(2, 2, ['agent-1', 'agent-2']), changed('agent-1'), failed('agent-2'));
    await renderer.end();
    expect(await terminal.lines()).toEqual([
      '✔ Prepare every node  3 hosts · 2.0s',
      '    server-1, agent-1, agent-2: enabled IP forwarding',
      '✔ Servers and agents  wave 1 of 2: join · 1 host · 3.0s',
      '    server-1: started k3s',
      '✖ Servers and agents  wave 2 of 2: join · 2 hosts · 1 failed · 0.0s',
      '    agent-1: started k3s',
      '    agent-2: failed (DISK_FULL)',
    ]);
  });

  test('names each host once and in order, many hosts as ranges, and none for a change to the cluster', async () => {
    const { terminal, renderer, at } = view();
    const hosts = numbered(300);
    const long = numbered(3, 'x'.repeat(60));
    const summary = { imperative: 'install a chart', past: 'installed a chart', hostless: true } as const;
    at(0, ...startOn([...hosts, ...long]), ...hosts.toReversed().map((host) => changed(host)));
    at(0, ...['agent-2', 'agent-1', 'agent-2'].map((host) => changed(host, 'enabled IP forwarding')));
    at(0, ...long.map((host) => changed(host, 'set the time zone')), { ...changed('agent-1'), summary });
    await renderer.end();
    expect((await terminal.lines()).slice(1)).toEqual([
      '    300 hosts (agent-[1:300]): started k3s',
      '    agent-1, agent-2: enabled IP forwarding',
      '    3 hosts: set the time zone',
      '    installed a chart',
    ]);
  });

  test('has changes before their failure, and the rollback after it', async () => {
    const { terminal, renderer, at } = view();
    const agents = ['agent-1', 'agent-2'];
    at(0, ...startOn(agents));
    for (const host of agents) {
      at(0, changed(host, 'updated the k3s service'), taskFailed(host, 'Start k3s', 'WAIT_HOPELESS', true));
      at(0, changed(host, 'rolled back'), changed(host, 'updated the k3s service'));
      at(0, taskFailed(host, 'Report the failure', 'ROLLED_BACK'));
    }
    await renderer.end();
    expect((await terminal.lines()).slice(1)).toEqual([
      '    agent-1, agent-2: updated the k3s service',
      '    agent-1, agent-2: Start k3s failed (ROLLED_BACK)',
      '    agent-1, agent-2: rolled back',
      '    agent-1, agent-2: updated the k3s service',
    ]);
  });

  test('keeps the order of a host that has more changes than the others', async () => {
    const { terminal, renderer, at } = view();
    at(0, ...startOn(['a', 'b']), changed('a', 'last'), changed('b', 'first'), changed('b', 'last'));
    await renderer.end();
    expect((await terminal.lines()).slice(1)).toEqual(['    b: first', '    a, b: last']);
  });

  test('does not blame a rescued task for a later failure', async () => {
    const { terminal, renderer, at } = view();
    at(0, ...startOn(['a']), taskFailed('a', 'Try', 'X', true), taskFailed('a', 'Go on', 'Y'));
    await renderer.end();
    expect((await terminal.lines()).slice(1)).toEqual([
      '    a: Try failed: it broke',
      '    a: Go on failed (Y)',
    ]);
  });

  test.each([60, 78, 200])('has a path of %i characters whole', async (length) => {
    const { terminal, renderer, at } = view();
    const [host, path] = [`${'worker-'.repeat(6)}1.example.com`, '/x'.repeat(length / 2)];
    at(0, ...startOn([host]), changed(host, `wrote the file ${path} for k3s`));
    await renderer.end();
    expect(terminal.written).toContain(`${host}:`);
    expect(terminal.written).toContain(path);
    expect(await terminal.lines()).not.toContainEqual(expect.stringContaining('…'));
    expect(terminal.hasOverflowed).toBe(length > 80);
  });

  test('has no stage for the bookkeeping of fleet', async () => {
    const { terminal, renderer, at } = view();
    const summary = { imperative: 'keep the state', past: 'kept the state', minor: true } as const;
    at(0, ...startOn(three), { ...started('agent-1'), summary }, { ...changed('agent-1'), summary });
    await renderer.end();
    expect(await terminal.lines()).toEqual([]);
  });

  test.each(['skipped', 'unchanged'] as const)('never names a play whose tasks are %s', async (status) => {
    const { terminal, renderer, at } = view();
    at(0, ...startOn(three, 'Virtual address of the API'));
    at(1, { kind: 'task-finished', ...taskOn('agent-1'), status, because: 'not set', durationMs: 0 });
    await terminal.showing(/^\* Checking 3 hosts {2}1.0s$/);
    await renderer.end();
    expect(await terminal.lines()).toEqual([]);
    expect(terminal.written).not.toContain('Virtual');
  });

  test('has each of 60 waves once', async () => {
    const { terminal, renderer, at } = view();
    const hosts = numbered(60);
    at(0, ...startOn(hosts));
    for (const [index, host] of hosts.entries()) {
      at(0, wave(index + 1, 60, [host]), started(host));
      if (index % 20 === 19) await terminal.showing(new RegExp(`${host} .* start k3s$`));
      at(0, changed(host));
    }
    await renderer.end();
    expect(await terminal.lines()).toEqual(
      hosts.flatMap((host, index) => [
        `✔ Servers and agents  wave ${index + 1} of 60: join · 1 host · 0.0s`,
        `    ${host}: started k3s`,
      ]),
    );
  });

  test('does not blame the last wave for a host that is in no wave', async () => {
    const { terminal, renderer, at } = view();
    const error = { code: 'PLAN_REFUSED' as ErrorCode, message: 'a downgrade' };
    at(0, ...startOn(three), wave(1, 1, ['server-1']));
    at(1, {
      kind: 'task-finished',
      ...taskOn('agent-1'),
      status: 'failed',
      because: '',
      error,
      durationMs: 0,
    });
    await renderer.end();
    expect((await terminal.lines()).map((line) => line.slice(0, 26))).toEqual([
      '✔ Servers and agents  wave',
      '✖ Servers and agents  3 ho',
      '    agent-1: Node is ready',
    ]);
  });

  test('gives the reason of a rescued task, and leaves that of a failed host to the recap', async () => {
    const { terminal, renderer, at } = view();
    const failure = (host: string, code: string, rescued?: true): Event => ({
      kind: 'task-finished',
      ...taskOn(host, rescued ? 'Node is ready' : 'Report the failure'),
      status: 'failed',
      because: '',
      error: { code: code as ErrorCode, message: `${host} is broken\nlog line` },
      rescued,
      durationMs: 0,
    });
    at(0, ...startOn(three), failure('agent-1', 'X', true), failure('agent-2', 'X', true));
    at(0, failure('agent-2', 'ROLLED_BACK'));
    await renderer.end();
    expect((await terminal.lines()).slice(1)).toEqual([
      '    agent-1: Node is ready failed and was rescued: agent-1 is broken',
      '    agent-2: Node is ready failed (ROLLED_BACK)',
    ]);
  });

  test('ends with the recap, after warnings and the output of a failed command', async () => {
    const { terminal, renderer } = view();
    for (const event of recordedRun) renderer.handle(event);
    await renderer.end();
    expect((await terminal.lines()).join('\n')).toMatch(
      /^warning\[EVEN_SERVERS\].*No space left.*\n✖ Servers {2}3 hosts · 1 failed.*fix: Free some space/s,
    );
  });

  test('of a plan is one task, with the hosts that failed', async () => {
    const { terminal, renderer } = view({ planOnly: true });
    for (const event of recordedPlan) renderer.handle(event);
    await renderer.end();
    expect(await terminal.lines()).toEqual([
      '✖ Checked 4 hosts  1 failed · 8.0s',
      '    server4  failed (PLAN_REFUSED)',
    ]);
  });

  test('has a pause after its wave, and counts it down', async () => {
    const { terminal, at } = view();
    at(0, ...startOn(three), wave(1, 2, ['server-1']));
    at(1, { kind: 'wave-paused', play: largePlay, number: 1, after: 'the servers', durationMs: 600_000 });
    at(31);
    expect(await terminal.showing(/left/)).toEqual([
      '✔ Servers and agents  wave 1 of 2: join · 1 host · 1.0s',
      'paused after the servers: continues in 10m',
      '* Waiting for the next wave  9m 30s left',
    ]);
  });
});

describe('Ctrl-C', () => {
  test('has a line of its own, and does not make a host count as failed', async () => {
    const { terminal, renderer, at } = view();
    at(0, ...startOn(['agent-1']), waiting('agent-1'));
    renderer.stopping();
    const lines = await terminal.showing(/Stopping/);
    expect(lines.at(-1)).toBe('* Stopping after the running actions. Press Ctrl-C again to stop at once.');
    at(1, failed('agent-1', 'INTERRUPTED'), finished('interrupted'));
    await renderer.end();
    expect((await terminal.lines())[0]).toBe('⚠ Servers and agents  1 host · interrupted · 1.0s');
  });

  test('is left to fleet, and so are the streams of the process', async () => {
    const { terminal, at } = view();
    const process_ = (): unknown[] => [
      process.listeners('SIGINT'),
      process.stdout.write,
      terminal.stream.write,
    ];
    const before = process_();
    at(0, ...startOn(three));
    await terminal.showing(/Checking/);
    expect(process_()).toEqual(before);
  });
});

describe('other output', () => {
  test('appears once, above the task, in its order', async () => {
    const { terminal, renderer, at } = view();
    at(0, ...startOn(['agent-1']), started('agent-1'));
    await terminal.showing(/start k3s/);
    renderer.print('a new host key\n');
    at(0, { kind: 'message', ...taskOn('agent-1'), text: 'hello' });
    expect(await terminal.showing(/hello[\s\S]*start k3s/)).toEqual([
      'a new host key',
      'agent-1: hello',
      '* Servers and agents  1 host · 0.0s',
      '    agent-1  0.0s  start k3s',
    ]);
  });

  test('waits for the answer to a prompt, which has the screen to itself', async () => {
    const { terminal, renderer, at } = view();
    at(0, ...startOn(['agent-1']), started('agent-1'));
    await terminal.showing(/start k3s/);
    const answer = await renderer.aside(async () => {
      terminal.stream.write('Passphrase: ');
      at(1, changed('agent-1'), { kind: 'message', ...taskOn('agent-1'), text: 'hello' });
      expect(await terminal.lines()).toEqual(['Passphrase:']);
      terminal.stream.write('\n');
      return 'yes';
    });
    expect(answer).toBe('yes');
    await terminal.showing(/^Passphrase:\nagent-1: hello\n\* Servers and agents/);
  });

  test('continues after a prompt that was cancelled', async () => {
    const { terminal, renderer, at } = view();
    at(0, ...startOn(['agent-1']), started('agent-1'));
    await expect(renderer.aside(() => Promise.reject(new Error('Ctrl-C')))).rejects.toThrow('Ctrl-C');
    await terminal.showing(/start k3s/);
  });
});

test.each([true, false])('the palette decides on colour, not listr2: %s', async (color) => {
  const { terminal, renderer } = view({ color });
  for (const event of stamp([...startOn(three), changed('agent-1')])) renderer.handle(event);
  await terminal.showing(/1 change/);
  await renderer.end();
  expect(terminal.written.includes('\u001b[32m✔')).toBe(color);
  expect(/\u001b\[\d+m/.test(terminal.written)).toBe(color);
});
