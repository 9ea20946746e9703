import { expect, it } from 'vitest';
import type { Play } from '../../../src/engine/play.ts';
import type { ClusterView } from '../../../src/k3s/planner/cluster-view.ts';
import { changesIn } from '../../../src/k3s/rollout/disruptions.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { k3sNodeCheckStep } from '../../../src/k3s/upgrade/check-node.ts';

const play = { tasks: [{ kind: 'task', step: k3sNodeCheckStep }], vars: {} } as unknown as Play;

function checkOf(from: string, to: string, observed: object) {
  const server = {
    host: 's1',
    desired: {},
    node: {},
    observed,
    version: mustParseVersion(from),
    target: mustParseVersion(to),
  };
  const view = { servers: [server], agents: [] } as unknown as ClusterView;
  const [change] = changesIn(view, { play, previews: [] })({
    kind: 'upgrade',
    hosts: ['s1'],
    because: '',
    disruption: '',
  });
  return change?.check;
}

it.each([
  ['v1.33.9+k3s1', 'v1.33.10+k3s1', 'etcd', true],
  ['v1.33.10+k3s1', 'v1.33.11+k3s1', 'etcd', false],
  ['v1.33.10+k3s1', 'v1.33.11+k3s1', 'sqlite', true],
  ['v1.33.10+k3s1', 'v1.34.1+k3s1', 'sqlite', false],
])(
  'after %s → %s with %s, a node that fails its check is rolled back: %s',
  (from, to, data, isRolledBack) => {
    expect(checkOf(from, to, { data })).toMatchObject({ irreversibleAt: isRolledBack ? undefined : to });
  },
);

it.each([
  ['v1.33.10+k3s1', 'its version changes', true],
  ['v1.33.10+k3s1', 'its version and environment change', false],
  ['v1.33.10+k3s1', 'its version changes; k3s: /etc/rancher/k3s/config.yaml changed after it started', false],
  ['v1.34.1+k3s1', 'its version changes', false],
])('a restart with %s because %s is only a patch: %s', (to, restartReason, isPatch) => {
  expect(checkOf('v1.33.9+k3s1', to, { restartReason })).toMatchObject({ isPatch });
});
