import { ask } from '../../engine/fact.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import { nodeStep } from '../node/node-step.ts';
import { rotationMarker, type TokenRotation, tokenRotation } from './facts/token-rotation.ts';

interface Seen {
  readonly rotation: TokenRotation;
}

export const k3sTokenRotationEndStep = nodeStep<Seen>({
  name: 'k3s_token_rotation_end',
  summary: 'All nodes have the new token. The next `k3s_token_rotation` creates another one.',
  look: (node) => ({ rotation: ask(tokenRotation(node.settings.k3sServerLocation)) }),
  plan(seen, node): Plan<Seen> {
    if (seen.rotation === 'none') return unchanged('there is no rotation to finish');
    return change(
      'all nodes have the new token',
      [{ kind: 'remove', path: rotationMarker(node.settings.k3sServerLocation), danger: 'none' }],
      { changesNothing: true, after: { rotation: 'none' } },
    );
  },
});
