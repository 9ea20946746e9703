import { change, unchanged } from '../../engine/step.ts';
import { isStopped } from '../facts/in-use.ts';
import { hasEtcdFiles, hasMemberData, type ServerData } from '../facts/server-data.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askServersData, askService } from '../node-view/queries.ts';
import { unitName } from '../rules/paths.ts';
import { quorumOf } from '../rules/quorum.ts';
import { startAction } from './service.ts';

/**
 * After a power cut one of three members alone never becomes ready, so that servers cannot be started one after the
 * other. Without a quorum, all stopped members are started before fleet waits for any.
 * @see https://github.com/PyratLabs/ansible-role-k3s/issues/152
 */
export const k3sQuorumStep = nodeStep({
  name: 'k3s_quorum',
  nodeEffect: 'live',
  summary:
    'If too few servers run for an etcd quorum, this stopped member is started without waiting for it.',
  does: 'start k3s',
  look: (node) => ({
    service: askService(node),
    servers: askServersData(node),
  }),
  plan(observed, node, host) {
    const members = [...observed.servers.values()].filter(hasEtcdFiles);
    const running = members.filter((server) => server?.running === true).length;
    const quorum = quorumOf(members.length);
    if (members.length < 2 || running >= quorum) return unchanged('etcd has its quorum');
    if (!hasMemberData(observed.servers.get(host.name)))
      return unchanged('the host is not an etcd member yet');
    if (!isStopped(observed.service)) {
      return unchanged(`${unitName(node.role)} is ${observed.service.state}`);
    }
    return change(
      `${running} of ${members.length} etcd members run, ${quorum} are needed`,
      [startAction(node, false)],
      {
        after: {
          service: { ...observed.service, state: 'activating' },
          servers: new Map(
            [...observed.servers].map(([name, data]) => [name, started(data, name === host.name)]),
          ),
        },
      },
    );
  },
});

function started(data: ServerData | undefined, isOwn: boolean): ServerData | undefined {
  return isOwn && data !== undefined ? { ...data, running: true } : data;
}
