import { expect, test } from 'vitest';
import { unreportedNode } from '../../../src/k3s/facts/nodes.ts';
import type { NodeStatus } from '../../../src/k3s/status/node-status.ts';
import { quorumWarning } from '../../../src/k3s/status/quorum-warning.ts';

const states = {
  up: { node: { ready: true, etcdVoter: true }, status: { voter: true } },
  dead: { node: { ready: false, etcdVoter: false }, status: { error: 'timed out' } },
  'only without SSH': { node: { ready: true, etcdVoter: true }, status: { error: 'timed out' } },
  'just stopped': { node: { ready: true, etcdVoter: true }, status: { voter: undefined } },
  'without a network plugin': { node: { ready: false, etcdVoter: true }, status: { voter: true } },
};

test.each<[(keyof typeof states)[], string | undefined]>([
  [['up', 'up', 'dead'], 'etcd has 2 of 3 members without s3'],
  [['just stopped', 'up', 'up'], 'etcd has 2 of 3 members without s1'],
  [['up', 'dead', 'up', 'dead', 'up'], 'etcd has 3 of 5 members without s2 and s4'],
  [['up', 'dead', 'up', 'up', 'up'], undefined],
  [['up', 'up', 'only without SSH'], undefined],
  [['up', 'up', 'without a network plugin'], undefined],
  [['up'], undefined],
])('servers that are %j: %s', (servers, expected) => {
  const nodes = servers.map((state, index) => ({
    ...unreportedNode(`s${index + 1}`),
    ...states[state].node,
  }));
  const statuses = servers.map(
    (state, index) => ({ node: `s${index + 1}`, ...states[state].status }) as NodeStatus,
  );
  expect(quorumWarning(nodes, statuses)?.message.split(':')[0]).toBe(expected);
});
