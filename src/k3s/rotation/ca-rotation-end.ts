import { ask } from '../../engine/fact.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import { type CaRotation, caRotation, caRotationFolder } from '../facts/ca-rotation.ts';
import { nodeStep } from '../node/node-step.ts';

interface Seen {
  readonly rotation: CaRotation;
}

export const k3sCaRotationEndStep = nodeStep<Seen>({
  name: 'k3s_ca_rotation_end',
  summary:
    'All nodes have the new authorities. The files that the rotation used are removed, and the next `k3s_ca_rotation` creates new ones.',
  look: (node) => ({ rotation: ask(caRotation(node.settings.k3sServerLocation)) }),
  plan(seen, node): Plan<Seen> {
    if (seen.rotation === 'none') return unchanged('there is no rotation to finish');
    return change(
      'all nodes have the new authorities',
      [
        {
          kind: 'remove',
          path: caRotationFolder(node.settings.k3sServerLocation),
          recursive: true,
          danger: 'none',
        },
      ],
      { changesNothing: true, after: { rotation: 'none' } },
    );
  },
});
