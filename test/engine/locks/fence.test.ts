import { describe, expect, it } from 'vitest';
import { raw, type ShellScript, sh } from '../../../src/core/shell.ts';
import { fenceOf } from '../../../src/engine/locks/fence.ts';
import { releaseScript, renewScript, takeScript } from '../../../src/engine/locks/lock-scripts.ts';
import { lockState, parseLockState } from '../../../src/engine/locks/lock-state.ts';
import { endOthersScript } from '../../../src/engine/locks/running-work.ts';
import { shells } from '../../ansible/steps/here.ts';
import { here, isIsolated, onHost } from '../run-here.ts';

const terms = { owner: `o'neil\\x@$(laptop), process 1 of 0123456789ab, run one`, leaseSeconds: 90 };
const fence = fenceOf(terms.owner);
const acts = fence.around(raw('echo acted'), { deadlineMs: 1000 });
const soon = { timeout: 20_000 };

describe.runIf(isIsolated).each(Object.entries(shells))('the fence in %s', (_name, shell) => {
  async function lockedHost(validMs = 600_000) {
    const where = await here();
    const run = (script: ShellScript, before = '', after = '') =>
      onHost(where, `${before} ${sh`${shell} -c ${script.text}`} ${after}`).trim();
    run(takeScript(terms, validMs, ''));
    const running = () => parseLockState(run(lockState('two').sh)).actions;
    const start = (script: ShellScript) => run(script, '', '> /dev/null 2>&1 & echo $!');
    return { run, running, start };
  }

  it.each(['', 'setpriv --reuid 65534'])(
    'lets the holder act until it releases the lock, after "%s"',
    async (user) => {
      const { run } = await lockedHost();
      expect(run(acts, user)).toBe('acted');
      run(releaseScript(terms.owner));
      expect(run(acts, user)).toBe('');
      expect(run(raw('ls /run/fleet; cat /run/fleet/last-owner'))).toBe(`last-owner\n${terms.owner}`);
    },
  );

  it('keeps the line numbers in the errors of an action', async () => {
    const { run } = await lockedHost();
    const action = raw('# first\nno-such-program 2>&1');
    expect(run(action)).toContain('not found');
    expect(run(fence.around(action, { deadlineMs: 1000 }))).toBe(run(action));
  });

  it('stays closed after a late heartbeat', async () => {
    const { run } = await lockedHost(0);
    run(renewScript(terms, 60_000, false));
    expect(run(acts)).toBe('');
    run(renewScript(terms, 60_000, true));
    expect(run(acts)).toBe('acted');
  });

  it('lets the next run end an action after its deadline, and no other', async () => {
    const { run, running, start } = await lockedHost();
    const [, young] = [0, 600_000].map((deadlineMs) =>
      start(fence.around(raw('exec sleep 60'), { deadlineMs })),
    );
    await expect.poll(running, soon).toHaveLength(2);
    run(endOthersScript('two'));
    await expect.poll(running, soon).toEqual([young]);
    process.kill(Number(young));
  });

  it('ends a drain that its own run sends again', async () => {
    const { run, running, start } = await lockedHost();
    start(fence.around(raw('exec sleep 60'), { restartsAs: 'drain' }));
    await expect.poll(running, soon).toHaveLength(1);
    const [pid] = running();
    expect(run(fence.around(raw(`readlink /proc/${pid}/exe || echo alone`), { restartsAs: 'drain' }))).toBe(
      'alone',
    );
  });
});
