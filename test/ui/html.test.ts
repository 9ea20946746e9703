import { describe, expect, test } from 'vitest';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import type { Event } from '../../src/engine/event.ts';
import { htmlReport } from '../../src/ui/html.ts';
import { recordedRun, stamp } from './recorded-run.ts';

describe('the HTML report', () => {
  test('has the result, every failure with its fix, the changes and the hosts', () => {
    const html = htmlReport(recordedRun);
    expect(html).toContain('<title>fleet up: failed</title>');
    expect(html).toContain('no room for 68 MB under /usr/local/bin');
    expect(html).toContain('k3s service');
    expect(html).toContain('<th>server2</th>');
  });

  test('loads nothing and runs no script', () => {
    const html = htmlReport(recordedRun);
    expect(html).not.toMatch(/<script|<link|<img|src=|@import|url\(/);
    expect(html).toContain("default-src 'none'");
  });

  test('escapes all foreign text', () => {
    const evil = `"><script>alert(1)</script><img src=x onerror='alert(1)'>&\u001b[31m`;
    const task = { play: evil, host: evil, task: evil, step: evil, item: evil };
    const events: Event[] = [
      { kind: 'run-started', run: evil, command: evil, mode: 'apply', sources: [evil], hosts: 1 },
      { kind: 'play-started', play: evil, hosts: [evil], mode: 'apply' },
      {
        kind: 'task-finished',
        ...task,
        status: 'failed',
        because: evil,
        actions: [evil],
        output: evil,
        diff: [{ subject: evil, before: `${evil}\n`, after: `${evil}!\n` }],
        durationMs: 10,
      },
      {
        kind: 'host-failed',
        host: evil,
        error: { code: evil as ErrorCode, message: evil, fix: evil, step: evil, where: { file: evil } },
      },
      {
        kind: 'run-finished',
        status: 'failed',
        hosts: { [evil]: { unchanged: 0, changed: 0, skipped: 0, failed: 1, ignored: 0, roundTrips: 1 } },
        durationMs: 10,
      },
    ];
    const html = htmlReport(stamp(events));
    expect(html).not.toMatch(/<script|<img|\u001b/);
    // No foreign text closes an attribute.
    expect(html).not.toMatch(/title="[^"]*"[^\s>]/);
  });

  test('places each task of a batch at the time when it ran', () => {
    const named = (task: string) => ({ play: 'p', host: 'a', task, step: 'shell', because: '' });
    const html = htmlReport(
      stamp([
        [0, { kind: 'task-started', ...named('first') }],
        [2, { kind: 'task-started', ...named('second') }],
        [9, { kind: 'task-finished', ...named('first'), status: 'changed', durationMs: 2000 }],
        [9, { kind: 'task-finished', ...named('second'), status: 'changed', durationMs: 7000 }],
      ]),
    );
    expect(html).toContain('first: changed, 2.0s, at 0.0s');
    expect(html).toContain('second: changed, 7.0s, at 2.0s');
  });

  test('shows an incomplete journal', () => {
    expect(htmlReport(recordedRun.slice(0, 9))).toContain('broken off');
    expect(htmlReport([])).toContain('broken off');
  });
});
