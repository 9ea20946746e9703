import type { ErrorCode } from '../../src/core/declare-error.ts';
import type { Event, EventOf } from '../../src/engine/event.ts';

export const largePlay = 'Servers and agents';

/** The events of one task in `largePlay`, without their kind. */
export function taskOn(host: string, task = 'Node is ready') {
  return { play: largePlay, host, task, step: 'k3s_ready' };
}

export function startOn(hosts: readonly string[], play = largePlay): Event[] {
  return [
    { kind: 'run-started', run: 'r', command: 'up', mode: 'apply', sources: ['i.yml'], hosts: hosts.length },
    { kind: 'play-started', play, hosts: [...hosts], mode: 'apply' },
  ];
}

export function waiting(host: string, reason = 'it is NotReady'): Event {
  return { kind: 'task-waiting', ...taskOn(host), what: `${host} to be Ready`, reason, deadlineMs: 300_000 };
}

export function failed(host: string, code = 'DISK_FULL', message = 'no room for 68 MB'): Event {
  return { kind: 'host-failed', host, error: { code: code as ErrorCode, message } };
}

export function started(host: string): EventOf<'task-started'> {
  const summary = { imperative: 'start k3s', past: 'started k3s' };
  return { kind: 'task-started', ...taskOn(host, 'Start or restart k3s'), because: 'it is stopped', summary };
}

export function changed(host: string, past = 'started k3s'): EventOf<'task-finished'> {
  return {
    kind: 'task-finished',
    ...taskOn(host, 'Start or restart k3s'),
    status: 'changed',
    because: 'it is stopped',
    summary: { imperative: 'start k3s', past },
    durationMs: 1,
  };
}

export function wave(number: number, of: number, hosts: readonly string[]): Event {
  return {
    kind: 'wave-started',
    play: largePlay,
    wave: 'join',
    hosts: [...hosts],
    because: 'new',
    number,
    of,
  };
}

export function numbered(amount: number, prefix = 'agent-'): string[] {
  return Array.from({ length: amount }, (_, index) => `${prefix}${index + 1}`);
}

/** 300 hosts in 3 waves. In each wave one host fails and some wait. */
export function largeRun(): Event[] {
  const hosts = numbered(300);
  return [
    ...startOn(hosts),
    ...[0, 1, 2].flatMap((index): Event[] => {
      const part = hosts.slice(index * 100, index * 100 + 100);
      return [
        wave(index + 1, 3, part),
        ...part.map(started),
        ...part.slice(-1).map((host) => failed(host)),
        ...part
          .slice(50, 53)
          .map((host) => waiting(host, 'container runtime network not ready: no CNI plugin')),
        ...part.slice(0, -1).map((host) => changed(host)),
      ];
    }),
    { kind: 'run-finished', status: 'failed', hosts: {}, durationMs: 60_000 },
  ];
}
