import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, inject, it, onTestFinished, vi } from 'vitest';
import { NodeApi } from '../../../src/engine/hosts/node-api.ts';
import { fenceOf, isRefusal } from '../../../src/engine/locks/fence.ts';
import { create, sendWrite } from '../../../src/kubernetes/api-write.ts';
import { apiServer } from '../../kubernetes/api-server.ts';
import { applied, HostHere, here, isIsolated, onHost, play } from '../run-here.ts';

const soon = { timeout: 30_000 };

describe.runIf(isIsolated)('the relay for writes', () => {
  it.each([
    ['the lease has ended', 'echo 1 > /run/fleet/runs/r1.lease'],
    ['another run has the lock', 'echo another > /run/fleet/lock/owner'],
  ])('passes nothing on when %s, whatever the control node believes', async (_what, loss) => {
    const [where, server] = [await here(), await apiServer(() => 'ok')];
    const owner = 'me@here, process 1 of 0123456789ab, run r1';
    onHost(
      where,
      `cd /run; mkdir -p fleet/lock fleet/runs; echo '${owner}' > fleet/lock/owner; echo 999999999999 > fleet/runs/r1.lease`,
    );
    const host = new HostHere('a', where.namespace);
    const api = new NodeApi((script, options) => host.run(script, options));
    onTestFinished(() => api.close());
    const connection = api.forWrites(fenceOf(owner), server.kubeconfig);
    expect(await sendWrite(connection, create('/early', {}))).toBeUndefined();
    onHost(where, loss);
    await vi.waitUntil(() => server.sockets.size === 0, soon);
    const failure = await sendWrite(connection, create('/late', {}));
    expect(failure?.relay && isRefusal(failure.relay)).toBe(true);
    expect(server.asked.map(({ url }) => url.pathname)).toEqual(['/early']);
  });

  it.each([
    ['goes on if nobody has taken over', false, ['/first', '/second']],
    ['writes nothing after a takeover', true, ['/first']],
  ])('of a run that gets SIGSTOP ends on the host; the run %s', async (_what, isTakenOver, expected) => {
    let stop = () => {};
    const server = await apiServer(({ url }) => {
      if (url.pathname === '/first') stop();
      return 'ok';
    });
    const writes = [create('/first', {}), create('/second', {})];
    const request = { kind: 'request', what: 'write twice', kubeconfig: server.kubeconfig, writes };
    const where = await here({
      'book.yml': play('- twice:'),
      'steps/twice.mjs': `export const steps = ({ defineStep, args, change }) => [defineStep({
  name: 'twice', summary: 'Writes twice.', args: args({}), examples: ['- twice:'], look: () => ({}),
  plan: () => change('always', [${JSON.stringify(request)}], { imperative: true }) })];`,
    });
    const fleet = [process.execPath, inject('fleetCommand'), 'play', join(where.folder, 'book.yml')];
    const child = spawn(
      'nsenter',
      ['-t', String(where.namespace), '-m', `--wd=${where.folder}`, ...fleet, '-i', 'a,', '-c', 'local'],
      { env: { ...process.env, FLEET_LOCK_LEASE: '6' } },
    );
    onTestFinished(() => void child.kill('SIGKILL'));
    stop = () => child.kill('SIGSTOP');
    const ended = Promise.all([text(child.stderr), once(child, 'close')]);
    await vi.waitUntil(() => server.asked.length > 0 && server.sockets.size === 0, soon);
    if (isTakenOver) {
      const other = async () => (await applied(where, play('- shell: "true"'))).result.status === 'changed';
      await vi.waitUntil(other, { ...soon, interval: 500 });
    }
    child.kill('SIGCONT');
    const [stderr, [code]] = await ended;
    expect([code, stderr.includes('LOCK_LOST')], stderr).toEqual([Number(isTakenOver), isTakenOver]);
    expect([...new Set(server.asked.map(({ url }) => url.pathname))]).toEqual(expected);
  });
});
