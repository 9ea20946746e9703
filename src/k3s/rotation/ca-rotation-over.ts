import { askEach } from '../../engine/fact.ts';
import { refuse, unchanged } from '../../engine/step.ts';
import { caRotation } from '../facts/ca-rotation.ts';
import { nodeStep } from '../node/node-step.ts';
import { inDataFolder } from '../node/questions.ts';

/** Servers whose tokens name different authorities would look like two clusters. */
export const k3sCaRotationOverStep = nodeStep({
  name: 'k3s_ca_rotation_over',
  summary: 'No rotation of the authorities was interrupted before all nodes had them.',
  readsOnly: true,
  look: (node) => ({ servers: askEach(node.servers, inDataFolder(node, caRotation)) }),
  plan({ servers }) {
    const [on] = [...servers].find(([, state]) => state === 'loaded') ?? [];
    if (on === undefined) return unchanged('no rotation of the authorities was interrupted');
    return refuse(
      `a rotation of the cluster’s authorities was interrupted on ${on}, and not all nodes have the new ones`,
      'Finish it: fleet rotate ca. It continues with the authorities that exist.',
      'CA_ROTATION_BROKEN_OFF',
    );
  },
});
