import { describe, expect, test } from 'vitest';
import { Redactor } from '../../../src/core/secrets/secret.ts';
import { sh } from '../../../src/core/shell.ts';
import { newRunId } from '../../../src/engine/events/run-id.ts';
import type { RolloutRun } from '../../../src/engine/waves.ts';
import type { ServerIdentity } from '../../../src/k3s/facts/server-identity.ts';
import { HistoryRecorder } from '../../../src/k3s/history/history-recorder.ts';
import { RecordKeeper } from '../../../src/k3s/history/record-keeper.ts';
import { recordedServer, restoreOnS1 } from '../rules/identities-of.ts';
import { Servers } from './servers.ts';

/** A complete `up` that has queried its only server. */
async function upOn(identity: ServerIdentity) {
  const servers = new Servers();
  const server = { identity, scripts: [] as string[] };
  const fact = { key: 'k3s:identity', sh: sh`true`, parse: () => server.identity };
  const run: RolloutRun = {
    ...servers.run,
    perform: async (host, actions) => {
      server.scripts.push(...actions.flatMap((action) => (action.kind === 'run' ? action.script.text : [])));
      return servers.run.perform(host, actions);
    },
  };
  const recorder = new HistoryRecorder({
    hosts: ['a'],
    command: 'up',
    keeper: new RecordKeeper({
      facts: new Map([['a', fact]]),
      activity: 'up',
      acceptsNewCluster: false,
      withOrphans: async (identity) => identity,
    }),
    checkout: undefined,
    redactor: new Redactor(),
    note: () => {},
    applies: { olderCommit: 'allow', k3sVersion: undefined, isComplete: true },
  });
  await recorder.observed(run);
  return { servers, server, run, recorder };
}

test.each([
  ['unchanged', true],
  ['changed', true],
  ['failed', false],
] as const)(
  'an up that ends as %s and changes no node closes a started restore: %s',
  async (status, closes) => {
    const operation = { restore: { ...restoreOnS1, on: 'a', phase: 'started' as const } };
    const { server, run, recorder } = await upOn(recordedServer('a', { operation }));
    await recorder.finished(run, status);
    expect(server.scripts).toEqual(closes ? [expect.stringContaining('"operation": {}')] : []);
  },
);

describe('a disk that goes missing during a run', () => {
  async function endAs(status: 'changed' | 'failed') {
    const { servers, server, run, recorder } = await upOn(recordedServer('a'));
    await recorder.begin(run, newRunId());
    server.identity = { ...server.identity, found: [], isRecordedMountPresent: false };
    const failure = await recorder.end(run, status);
    return { error: failure?.code, warnings: servers.codes, history: servers.entries.at(-1)?.outcome };
  }

  test('fails it, although its tasks have succeeded', async () => {
    expect(await endAs('changed')).toEqual({ error: 'DATA_NOT_MOUNTED', warnings: [], history: 'failed' });
  });

  test('is a warning beside the error of a task', async () => {
    expect(await endAs('failed')).toEqual({ warnings: ['DATA_NOT_MOUNTED'], history: 'failed' });
  });
});
