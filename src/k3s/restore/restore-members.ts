import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Action } from '../../engine/action.ts';
import { ask, askEach } from '../../engine/fact.ts';
import { change, refuseWith, unchanged } from '../../engine/step.ts';
import { type EtcdMember, etcdMembers } from '../facts/etcd-members.ts';
import { etcdFunctions } from '../facts/etcd-requests.ts';
import { nodeIdentity } from '../facts/node-identity.ts';
import { k3sNodes } from '../facts/nodes.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import { inDataFolder } from '../node-view/queries.ts';
import { noApiReady } from '../snapshots/error-codes.ts';
import { strandedVolumes } from '../volumes/stranded-volumes.ts';
import { deleteGoneNodes, goneNodesDeleted } from './restore-end.ts';
import { restoreStep } from './restore-step.ts';
import { decisionIn } from './rules/restore-plan.ts';

/** etcd accepts no new member while a voter is down, so all of them are removed before the first server joins. */
export const k3sRestoreMembersStep = restoreStep({
  name: 'k3s_restore_members',
  nodeEffect: 'live',
  summary:
    'etcd has no members of lost machines, and no old members of the servers that join again. Only lost machines lose their Nodes.',
  does: 'remove old etcd members and the Nodes of lost machines',
  part: decisionIn,
  look: (decision, host) => ({
    etcd: ask(etcdMembers(k3sNode(host).settings.k3sServerLocation)),
    nodes: ask(k3sNodes),
    names: askEach(decision.nodes, inDataFolder(k3sNode(host), nodeIdentity)),
  }),
  plan({ etcd, nodes: listed, names }, decision, host) {
    const node = k3sNode(host);
    if ('unavailable' in listed) return refuseWith(noApiReady({ reason: listed.unavailable }));
    const members = [
      ...new Set(
        decision.leaving.flatMap((key) => etcd.members.filter((one) => (one.node || one.address) === key)),
      ),
    ];
    // Another host may have got the address of a lost one.
    const staying = node.cluster.nodes.map(({ name }) => observedNodeName(node.peer(name), names.get(name)));
    const lost = listed.nodes
      .filter(({ name, addresses }) =>
        decision.gone.some(
          (one) => one.node === name || one.addresses.some((address) => addresses.includes(address)),
        ),
      )
      .flatMap(({ name }) => (staying.includes(name) ? [] : name));
    const [first, ...rest] = [
      ...members.map((member) => removeMember(member, node.settings.k3sServerLocation)),
      ...deleteGoneNodes(lost, host.name),
    ];
    if (first === undefined) return unchanged('the cluster has no such member or Node');
    return change('they cannot take part any more', [first, ...rest], {
      does: [
        ...members.map((member) => `remove the etcd member ${member.name || member.address}`),
        ...lost.map((name) => `delete the Node ${name}`),
      ],
      dangers: goneNodesDeleted(decision.gone.map((one) => one.host)),
      impact: lost.length === 0 ? [] : [strandedVolumes(lost, { server: host.name, ...listed }, 'warnings')],
      after: {
        etcd: { ...etcd, members: etcd.members.filter((member) => !members.includes(member)) },
        nodes: { nodes: listed.nodes.filter(({ name }) => !lost.includes(name)) },
      },
    });
  },
});

/**
 * k3s' annotation for this would leave a mark on the Node, with which a later deletion of the Node keeps the new member (`onRemove` in
 * pkg/etcd/member_controller.go). etcd refuses for five seconds after a member has connected, and during an election.
 */
function removeMember({ id, name, address }: EtcdMember, dataFolder: string): Action {
  return {
    kind: 'run',
    what: `remove the etcd member ${name || address}`,
    danger: 'none',
    deadlineMs: 180_000,
    script: sh`${etcdFunctions(dataFolder)}
for turn in $(seq ${scaled(20)}); do
  if list=$(etcd_post /v3/cluster/member/list '{"linearizable":true}'); then
    case $list in *${`"${id}"`}*) ;; *) exit 0 ;; esac
    etcd_post /v3/cluster/member/remove ${JSON.stringify({ ID: id })} > /dev/null && continue
  fi
  sleep 1
done
echo 'etcd does not answer, or needs this member for its quorum. Run the same command again, which decides anew.' >&2; exit 1`,
  };
}
