import { expect, it } from 'vitest';
import type { Play } from '../../../src/engine/play.ts';
import type { ClusterView } from '../../../src/k3s/planner/cluster-view.ts';
import { changesIn } from '../../../src/k3s/rollout/disruptions.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { k3sNodeCheckStep } from '../../../src/k3s/upgrade/check-node.ts';

const play = { tasks: [{ kind: 'task', step: k3sNodeCheckStep }], vars: {} } as unknown as Play;

it.each([
  ['v1.33.9+k3s1', 'v1.33.10+k3s1', 'etcd', true],
  ['v1.33.10+k3s1', 'v1.33.11+k3s1', 'etcd', false],
  ['v1.33.10+k3s1', 'v1.33.11+k3s1', 'sqlite', true],
  ['v1.33.10+k3s1', 'v1.34.1+k3s1', 'sqlite', false],
])(
  'after %s → %s with %s, a node that fails its check is rolled back: %s',
  (from, to, data, isRolledBack) => {
    const server = {
      host: 's1',
      desired: {},
      node: {},
      observed: { data },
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
    expect(change?.check).toMatchObject({ irreversibleAt: isRolledBack ? undefined : to });
  },
);
