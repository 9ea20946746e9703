import { argumentsOf, list } from '../../ansible/steps/arguments.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { ask, askEach } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, refuse, refuseWith, unchanged, viewOf } from '../../engine/step.ts';
import { k3sNodes } from '../facts/nodes.ts';
import { restoreMarker, restoreState } from '../facts/restore-state.ts';
import { isNodeOf } from '../node/cluster-nodes.ts';
import { k3sStep } from '../node/k3s-step.ts';
import { k3sNode } from '../node/node.ts';
import { deleteNode } from '../node/node-removal.ts';
import { nodeStep } from '../node/node-step.ts';
import { inDataFolder } from '../node/queries.ts';
import { strandedVolumes } from '../node/stranded-volumes.ts';
import { noApiReady } from './error-codes.ts';

const args = argumentsOf([], {
  gone: list(
    'Hosts of the inventory whose machines no longer exist. Their Nodes in the snapshot are deleted.',
  ),
  departed: list('Other Nodes to delete, which the plan of a rollback has named.'),
});

export const k3sRestoreEndStep = k3sStep({
  name: 'k3s_restore_end',
  nodeEffect: 'live',
  summary:
    'The restore is finished: Nodes of machines that no longer exist are deleted, and the marker of the restore is removed.',
  does: hostless('finish the restore'),
  args,
  examples: ['- k3s_restore_end:\n', '- k3s_restore_end: {gone: [server-3]}\n'],
  look: (_args, host) => ({
    state: ask(restoreState(k3sNode(host).settings.k3sServerLocation)),
    nodes: ask(k3sNodes),
  }),
  plan(observed, args, host) {
    const { settings, cluster } = k3sNode(host);
    if ('unavailable' in observed.nodes)
      return refuseWith(noApiReady({ reason: observed.nodes.unavailable }));
    const gone = cluster.nodes.filter(({ name }) => args.gone?.includes(name) === true);
    const stale = observed.nodes.nodes.filter(
      (node) =>
        args.departed?.includes(node.name) || gone.some((one) => isNodeOf(viewOf(one, host.fleet), node)),
    );
    const deletions = stale
      .flatMap(({ name }): readonly Action[] => deleteNode(name, host.name))
      .map((action): Action => (action.kind === 'run' ? { ...action, danger: 'none' } : action));
    if (deletions.length === 0 && observed.state.pending === undefined)
      return unchanged('no restore is under way');
    const remove: Action = {
      kind: 'remove',
      path: restoreMarker(settings.k3sServerLocation),
      danger: 'none',
    };
    const [first = remove, ...rest] = [...deletions, remove];
    const because =
      stale.length === 0
        ? 'the restore is finished'
        : `machines that no longer exist: ${stale.map(({ name }) => name).join(', ')}`;
    const volumes = strandedVolumes(
      stale.map(({ name }) => name),
      { server: host.name, ...observed.nodes },
      'warnings',
    );
    return change(because, [first, ...rest], {
      ...(deletions.length === 0
        ? { changesNothing: true }
        : { dangers: goneNodesDeleted(args.gone), impact: [volumes] }),
      after: {
        state: { ...observed.state, pending: undefined },
        nodes: { nodes: observed.nodes.nodes.filter((node) => !stale.includes(node)) },
      },
    });
  },
});

/** Uses host names, because the plan is shown before any API can list the Nodes. */
export function goneNodesDeleted(gone: readonly string[] = []): readonly KnownDanger[] {
  return gone.map((host) => ({
    kind: 'removes',
    subject: dangerSubject('gone-node', host),
    what: `delete the Node of ${host}`,
    plural: `delete the Nodes of ${host}`,
    cluster: true,
  }));
}

/** Guards `up`: servers whose databases were moved aside would wait for each other forever. */
export const k3sRestoreOverStep = nodeStep({
  name: 'k3s_restore_over',
  summary: 'No restore was interrupted before the snapshot was restored.',
  readsOnly: true,
  look: (node) => ({ servers: askEach(node.servers, inDataFolder(node, restoreState)) }),
  plan(observed) {
    for (const [server, state] of observed.servers) {
      if (state?.pending?.phase !== 'begun') continue;
      const { snapshot, isOnEmpty } = state.pending;
      return refuse(
        `a restore of ${snapshot} was interrupted on ${server}, and ${isOnEmpty === true ? 'no server has a database' : 'the other servers have no database'}`,
        `Finish it: fleet snapshot restore ${snapshot}. Or undo it: fleet snapshot restore --back.`,
      );
    }
    return unchanged('no restore was interrupted');
  },
});
