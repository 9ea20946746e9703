import { describe, expect, test } from 'vitest';
import { failedSnapshot } from '../../../../src/k3s/snapshots/facts/failed-snapshot.ts';

const parsed = (...lines: string[]) =>
  failedSnapshot('/data', '/snap', 'etcd-snapshot').parse({
    stdout: `${lines.join('\n')}\n`,
    stderr: '',
    code: 0,
  });

describe('the log of k3s', () => {
  const line = (message: string) => `time="2026-12-26T08:33:25Z" level=error msg="${message}"`;
  const scheduled = 'Saving etcd snapshot to /snap/etcd-snapshot-s1-1798274005';
  const manual = 'Saving etcd snapshot to /snap/on-demand-s1-1798274010';
  const full = 'Failed to take etcd snapshot: write /snap/x.part: no space left on device';
  const noDirectory =
    'Failed to take scheduled snapshot: failed to get etcd-snapshot-dir: stat /snap: no such file or directory';
  const upload = 'Error received during snapshot upload to S3: Access Denied.';
  const noClient = 'Unable to initialize S3 client: bucket backups does not exist';

  test.each([
    ['a full disk', [scheduled, full], full],
    ['a missing directory', [noDirectory], noDirectory],
    ['a refused upload', [scheduled, upload], upload],
    ['a missing bucket', [scheduled, noClient], noClient],
    ['a failure before a snapshot by hand', [scheduled, full, manual], full],
    ['a failure before a success', [scheduled, full, scheduled], undefined],
    ['a failed snapshot by hand', [scheduled, manual, full], undefined],
    ['a store that is away after the upload', [scheduled, 'S3 upload complete for x', noClient], undefined],
  ])('%s', (_what, messages, reason) => {
    expect(parsed('k3s', ...messages.map(line))).toEqual(
      reason && { at: new Date('2026-12-26T08:33:25Z'), reason },
    );
  });
});

test('a timer whose journal keeps nothing has failed by its result', () => {
  expect(parsed('systemd', 'LoadState=loaded', 'Result=exit-code')?.reason).toBe(
    'fleet-k3s-snapshot.service: exit-code',
  );
});

test('the journal of a timer that was removed does not count', () => {
  const entry = "1798274005.1 s1 systemd[1]: fleet-k3s-snapshot.service: Failed with result 'exit-code'.";
  expect(parsed('systemd', 'LoadState=loaded', 'Result=success', entry)).toBeDefined();
  expect(parsed('systemd', 'LoadState=not-found', 'Result=success', entry)).toBeUndefined();
});

test('the error file of cron has the time and the reason', () => {
  expect(parsed('cron', '1798274005', 'tar: No space left on device')).toEqual({
    at: new Date(1_798_274_005_000),
    reason: 'tar: No space left on device',
  });
});
