import { describe, expect, test } from 'vitest';
import { Console } from '../../src/cli/console.ts';
import { Secret } from '../../src/core/secrets/secret.ts';
import { LiveStages } from '../../src/ui/live-stages.ts';
import { StageLines } from '../../src/ui/stage-lines.ts';
import { Collected } from './collect.ts';
import { EmulatedTerminal } from './emulated-terminal.ts';
import { numbered } from './large-run.ts';

const machines = { running: 'Starting 3 machines', done: 'Started 3 machines' };

describe('on a terminal', () => {
  function stages() {
    const terminal = new EmulatedTerminal();
    const streams = { stdout: new Collected(), stderr: terminal.stream, env: {} };
    const console = new Console({ color: 'never', quiet: false }, streams);
    const clock = { ms: 0 };
    const view = new LiveStages(
      { screen: terminal.stream, palette: console.errPalette },
      console,
      () => clock.ms,
    );
    return { terminal, console, clock, view };
  }

  test('downloads show bytes, rate and the time left, also for files of unknown size', async () => {
    const { terminal, clock, view } = stages();
    await view.downloads(async (report) => {
      for (const path of ['v1/k3s', 'v1/images.tar'])
        report({ path, doneBytes: 0, totalBytes: undefined, state: 'waiting' });
      // The first 20 MB are from an earlier pull.
      report({ path: 'v1/k3s', doneBytes: 20e6, totalBytes: 60e6, state: 'loading' });
      clock.ms = 2000;
      report({ path: 'v1/k3s', doneBytes: 40e6, totalBytes: 60e6, state: 'loading' });
      expect(await terminal.showing(/left/)).toEqual([
        '* Downloading 2 files  40.0 MB of about 120 MB · 10.0 MB/s · 8.0s left',
        '    k3s         40.0 MB of 60.0 MB, 10.0 MB/s',
        '    images.tar  queued',
      ]);
      report({ path: 'v1/k3s', doneBytes: 60e6, totalBytes: 60e6, state: 'done' });
      report({ path: 'v1/images.tar', doneBytes: 1e6, totalBytes: 1e6, state: 'there already' });
    });
    expect(await terminal.lines()).toEqual([
      '✔ Downloaded 2 files  61.0 MB · 2.0s',
      '    v1/k3s  60.0 MB',
      '    v1/images.tar  1.0 MB, already downloaded',
    ]);
  });

  test('a failed pull of many files says how many are complete', async () => {
    const { terminal, view } = stages();
    const pull = view.downloads(async (report) => {
      for (const path of numbered(100)) report({ path, doneBytes: 1, totalBytes: 2, state: 'loading' });
      expect(await terminal.showing(/and 89 more files: 89 running/)).toHaveLength(13);
      report({ path: 'agent-1', doneBytes: 2, totalBytes: 2, state: 'done' });
      throw new Error('404');
    });
    await expect(pull).rejects.toThrow('404');
    expect(await terminal.lines()).toEqual(['✖ Downloaded 1 of 100 files  2 B · 0.0s', '    agent-1  2 B']);
  });

  test('a release that needs no download leaves nothing', async () => {
    const { terminal, view } = stages();
    await view.downloads(() => terminal.showing(/Looking up/));
    expect(await terminal.lines()).toEqual([]);
  });

  test('notes appear above a stage, masked', async () => {
    const { terminal, console, view } = stages();
    console.redactor.add(new Secret('hunter2hunter2'));
    const result = await view.stage(machines, async () => {
      await terminal.showing(/\* Starting 3 machines/);
      console.note('using hunter2hunter2');
      return 7;
    });
    console.note('next');
    expect([result, await terminal.lines()]).toEqual([
      7,
      ['using [secret]', '✔ Started 3 machines  0.0s', 'next'],
    ]);
  });
});

test('a log has a line for each complete file, and for the start and the end of a stage', async () => {
  const lines: string[] = [];
  const view = new StageLines((text) => lines.push(text), true);
  await view.downloads(async (report) => {
    for (const state of ['waiting', 'loading', 'done'] as const)
      report({ path: 'v1/k3s', doneBytes: 2, totalBytes: 2, state });
  });
  await view.stage(machines, async () => {});
  expect(lines).toEqual([
    'v1/k3s  2 B',
    'Starting 3 machines',
    expect.stringMatching(/^Started 3 machines in \d/),
  ]);
});
