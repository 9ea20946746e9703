import { argumentsOf } from '../../ansible/steps/arguments.ts';
import type { Action } from '../../engine/action.ts';
import { type ApiFact, ask } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, refuseWith, unchanged } from '../../engine/step.ts';
import { k3sNodes } from '../facts/nodes.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { endPod } from '../pods/end-pod.ts';
import type { ListedPod } from '../pods/listed-pod.ts';
import { noApiReady } from '../snapshots/error-codes.ts';
import { listedPods } from '../workloads/facts/pod.ts';
import { deleteGoneNodes } from './restore-end.ts';

/** The pods that have a node and a controller. */
const placedPods: ApiFact<readonly ListedPod[]> = {
  key: 'kubernetes:placed-pods',
  read: async (api) =>
    (await api.list(listedPods)).filter(({ node, owner }) => node !== '' && owner.kind !== ''),
  unavailable: () => [],
  volatile: true,
};

/** Runs on a server. Kubernetes deletes the pods of a deleted Node only after a minute, and until then they count as running. */
export const k3sLostNodesStep = k3sStep({
  name: 'k3s_lost_nodes',
  nodeEffect: 'live',
  summary:
    'The cluster has no Node of a lost machine. `fleet backup restore` finds these machines, and controllers replace their pods.',
  does: hostless('delete the Nodes of lost machines'),
  args: argumentsOf([], {}),
  examples: ['- k3s_lost_nodes:\n'],
  alters: ['nodes'],
  look: () => ({ nodes: ask(k3sNodes), pods: ask(placedPods) }),
  plan({ nodes: listed, pods }, _args, host) {
    if ('unavailable' in listed) return refuseWith(noApiReady({ reason: listed.unavailable }));
    const lost = listed.nodes.map(({ name }) => name).filter((name) => inputOf(host, 'gone')?.includes(name));
    const nodes = listed.nodes.filter(({ name }) => !lost.includes(name));
    const orphans = pods.filter(({ node }) => !nodes.some(({ name }) => name === node));
    const writes = orphans.map((pod) => endPod(pod, 'force'));
    const ending: Action = {
      kind: 'request',
      what: 'delete the pods of lost machines',
      danger: 'none',
      writes: [writes],
    };
    const [first, ...rest] = [...deleteGoneNodes(lost, host.name), ...(writes.length === 0 ? [] : [ending])];
    if (first === undefined) return unchanged('the cluster has no lost node');
    return change('machines are lost', [first, ...rest], {
      does: [lost.length === 0 ? ending.what : `delete the Nodes ${lost.join(', ')}`],
      imperative: true,
      after: {},
    });
  },
});
