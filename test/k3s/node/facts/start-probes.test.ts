import { expect, it } from 'vitest';
import { hasFinishedStarting, mayBeReady } from '../../../../src/k3s/node/facts/start-probes.ts';

const told = (stdout: string) => ({ code: 0, stdout, stderr: '' });

it.each([
  ['still starts', 'ActiveState=activating\n', false],
  ['has started', 'ActiveState=active\n', true],
  ['has failed', 'ActiveState=failed\n', true],
  // Its kubelet listens, although systemd does not know it as started.
  ['works', 'ActiveState=activating\nActiveState=active\n', true],
  ['is run by OpenRC, which says nothing cheaper', '', true],
])('k3s that %s: %j is past its start: %s', (_what, stdout, isPast) => {
  expect(hasFinishedStarting('agent').parse(told(stdout))).toBe(isPast);
});

it.each([
  ['listens', '', true],
  ['does not listen yet', 'ActiveState=active\n', false],
  ['does not listen yet, with a k3s that starts', 'ActiveState=activating\n', false],
  ['went down with its k3s', 'ActiveState=failed\n', true],
])('a node whose kubelet %s: %j is worth a question: %s', (_what, stdout, may) => {
  expect(mayBeReady('server').parse(told(stdout))).toBe(may);
});
