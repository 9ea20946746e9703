import { declareError } from '../../core/declare-error.ts';
import { internal } from '../../core/error-codes.ts';

export const rolloutPaused = declareError('PAUSED', {
  explanation: 'The rollout has reached a pause that needs a confirmation, and did not get one.',
  message: ({ after, wasAsked }: { after: string; wasAsked: boolean }) =>
    `the rollout pauses after ${after}${wasAsked ? '' : ', and there is no terminal to confirm that it may continue'}`,
  fix: 'Check that the cluster is healthy, then run the same command again: it continues with the nodes that are left.',
  example: { after: 'the servers', wasAsked: false },
});

export const hostLeftOut = declareError('LEFT_OUT', {
  explanation: 'A host was skipped because it is unreachable.',
  message: ({ because }: { because: string }) => `nothing is done: ${because}`,
  advice: 'Make the host reachable, then run the same command again.',
  example: { because: 'node1 is unreachable' },
});

export const notSettled = declareError('NOT_SETTLED', {
  explanation:
    'The rollout has stopped after several waves without work, because the state of some hosts keeps changing.',
  message: ({ hosts, because }: { hosts: readonly string[]; because: string }) =>
    `${hosts.join(', ')}: no changes remain, but the planner keeps scheduling these hosts: ${because}`,
  fix: 'Check why their state keeps changing, then run the same command again: it continues where it stopped.',
  example: { hosts: ['node1'], because: 'it is not Ready' },
});

export const hostsInNoWave = internal.variant({
  message: ({ hosts }: { hosts: readonly string[] }) =>
    `hosts with pending changes are in no wave: ${hosts.join(', ')}`,
  example: { hosts: ['node1'] },
});

export const noWaves = declareError('NO_WAVES', {
  explanation:
    'A play has `strategy: rolling`, which plans its waves from the state of a k3s cluster, and the inventory has no cluster.',
  message: ({ play }: { play: string }) =>
    `the play ${play} has strategy: rolling, which needs an inventory with a k3s cluster`,
  fix: 'Use an inventory with a cluster, or serial: 1.',
  example: { play: 'Patch the nodes' },
});
