import { type Action, waitUntil } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { targetKeptChanging } from '../../engine/error-codes.ts';
import { ask } from '../../engine/fact.ts';
import { change, refuse, unchanged } from '../../engine/step.ts';
import { hasNodePassword, requireNoNodePassword } from '../facts/node-password.ts';
import {
  hasMemberData,
  hasOnlyCredentials,
  isBlank,
  type ServerData,
  serverData,
  usableDatabase,
} from '../facts/server-data.ts';
import { observedNodeName } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askNodes, askServerData } from '../node-view/queries.ts';
import { answeringServer, withoutNode } from './cluster-nodes.ts';
import { lacksMemberData } from './member-data.ts';
import { hasAddressOf, whyNotOwnNode } from './node-owner.ts';
import { deleteNode } from './node-removal.ts';

/**
 * k3s refuses a reinstalled machine that returns under its old name while its Node, its node password or its etcd member exist.
 * Deleting the Node of a server also removes its member. A k3s whose first join failed keeps retrying, and may succeed at any
 * moment: its new Node must stay.
 * @see https://docs.k3s.io/architecture#how-agent-node-registration-works
 */
export const k3sStaleNodeStep = nodeStep({
  name: 'k3s_stale_node',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'wave' } },
  summary:
    'Before a wiped or replaced host joins, its old Node, node password and etcd member are removed from the cluster.',
  does: 'delete the old Node object',
  alters: ['nodes'],
  look: (node) => ({
    ...askNodes(node),
    data: askServerData(node),
    hasPassword: ask(hasNodePassword),
  }),
  plan(observed, node, host) {
    const name = observedNodeName(node, observed.hostName);
    if (observed.hasPassword && observed.data.state === 'unmounted')
      return unchanged(`the disk with the database of ${name} is not mounted`);
    const isWiped = node.role === 'server' && !node.externalDatastore && isBlank(observed.data);
    // A start that was refused leaves a password.
    const isFresh = !observed.hasPassword || isWiped || lacksMemberData(node, observed.data);
    if (!isFresh) return unchanged(`${name} has not been reinstalled`);
    const answer = answeringServer(observed.nodes);
    if (answer === undefined) return unchanged('no server answers yet');
    const known = answer.nodes.find((one) => one.name === name);
    if (known === undefined) return unchanged(`the cluster has no node ${name}`);
    // A server with `disable-etcd` has only certificates too, and the inventory may lack that setting.
    const worksWithoutEtcd = observed.data.running || known.etcdVoter === undefined;
    if (observed.hasPassword && hasOnlyCredentials(observed.data) && worksWithoutEtcd)
      return unchanged(`${name} works without an etcd member`);
    if (known.ready && !hasAddressOf(known, host)) {
      return refuse(
        `the cluster has a Ready node called ${name} at ${known.addresses.join(', ')}, which is not this host`,
        'Give this host another name (node-name in its config, or its host name). If that node is this host before it was wiped, wait until it is NotReady.',
      );
    }
    const foreign = whyNotOwnNode(host, known);
    if (foreign !== undefined) return foreign;
    return change(
      `${name} was reinstalled, and the cluster still has its old Node`,
      [notJoinedYet(node, name, observed.hasPassword), ...deleteNode(name, answer.server, known.object)],
      { after: { nodes: withoutNode(observed.nodes, name) } },
    );
  },
});

/** Bounds the retries of a report that fails. */
const reportDeadlineMs = 60_000;

/**
 * Makes the step plan again if the host has joined since its facts were gathered. k3s writes the node password, and a server its
 * database, before the Node exists, so a Node observed before this check belongs to an earlier installation.
 * @param hasPassword a rejected join has left one, so only the database shows a join
 */
function notJoinedYet(node: K3sNodeView, name: string, hasPassword: boolean): Action {
  const what = `check that ${name} has not joined meanwhile`;
  if (!hasPassword) {
    const subject = dangerSubject('join-check', name);
    return { kind: 'run', what, subject, checksFirst: true, script: requireNoNodePassword };
  }
  const obstacle = (now: ServerData): string | undefined => {
    if (now.state === 'unmounted') return 'its disk is not mounted';
    // A server that joins etcd does not use a state.db, which may be left from before its migration.
    const hasJoined = node.servers.length > 1 ? hasMemberData(now) : usableDatabase(now) !== undefined;
    return hasJoined ? 'it has a database' : undefined;
  };
  return waitUntil({
    what: `${name} to report its data`,
    does: what,
    fact: serverData(node.settings),
    holds: (now) => obstacle(now) ?? true,
    hopeless: obstacle,
    fault: (output, standard) =>
      standard.code === 'WAIT_HOPELESS' ? targetKeptChanging({ what, output }) : standard,
    deadlineMs: reportDeadlineMs,
  });
}
