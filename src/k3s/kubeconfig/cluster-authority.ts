import { askEach } from '../../engine/fact.ts';
import { unchanged } from '../../engine/step.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { serverKubeconfig } from './facts/kubeconfig.ts';
import { authoritiesIn } from './kubeconfig.ts';

/** `k3s_kubeconfig` needs the CA to recognize the context after the cluster has been removed. */
export const k3sClusterAuthorityStep = nodeStep({
  name: 'k3s_cluster_authority',
  summary:
    'Reads the CA certificate that identifies the cluster in kubeconfigs. `register` keeps it as `authority`. Changes nothing.',
  examples: ['- k3s_cluster_authority:\n  register: cluster\n  run_once: true\n'],
  readsOnly: true,
  look: (node) => ({ kubeconfigs: askEach(node.servers, serverKubeconfig) }),
  plan({ kubeconfigs }) {
    const [authority] = authoritiesIn([...kubeconfigs.values()]);
    return authority === undefined
      ? unchanged('no server has a kubeconfig')
      : unchanged('a server has a kubeconfig', { authority });
  },
});
