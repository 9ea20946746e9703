import { amended } from '../../core/declare-error.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { ask, askEach, askStable } from '../../engine/fact.ts';
import { change, type Plan, refuse, refuseWith, unchanged } from '../../engine/step.ts';
import { drainBeforeDeletion } from '../drain/drain.ts';
import { type InUse, inUse } from '../facts/in-use.ts';
import { type Installation, installation } from '../facts/installation.ts';
import { configPartsFolder } from '../facts/kept.ts';
import { k3sNodes } from '../facts/nodes.ts';
import { emptied, type ServerData } from '../facts/server-data.ts';
import { type K3sPlaces, type K3sTraces, k3sTraces, noTraces } from '../facts/traces.ts';
import { nodeListWithVotes, withoutNode } from '../node/cluster-nodes.ts';
import { externalRuntimeOf, runtimeCheck } from '../node/external-runtime.ts';
import { placesOf, uninstallExclusionsOf } from '../node/k3s-places.ts';
import { kubeletSwapFile } from '../node/kubelet-swap.ts';
import { whyNotOwnNode } from '../node/node-owner.ts';
import { deleteNode, sameNode } from '../node/node-removal.ts';
import type { ObservedNodes } from '../node/own-node.ts';
import { nameToPin, pinNodeName } from '../node/registered-name.ts';
import { otherRoleReason, unitsOfBothRoles } from '../node/role-units.ts';
import { stopAction } from '../node/stop-action.ts';
import { askConfigFiles, type ConfigFiles } from '../node-view/host-settings.ts';
import { observedNodeName } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askIdentity, askInstallation, askServerData } from '../node-view/queries.ts';
import { membersAmong, whyNotRemoveNode, whyNotStop } from '../planner/may-server-stop.ts';
import { configPath, unitName } from '../rules/paths.ts';
import { newestRecord, type RecordReading, rolloutRecord } from '../workloads/facts/rollout-record.ts';
import { absentActions, uninstallDanger } from './absent.ts';
import { noRemainingServerAnswers } from './error-codes.ts';
import { carriedOver, type FormerNodes, formerNodes, saveFormerNode } from './former-labels.ts';

interface Observed extends ObservedNodes, ConfigFiles {
  readonly former: Installation;
  readonly there: Installation;
  readonly service: InUse;
  readonly data: ServerData;
  readonly traces: K3sTraces;
  readonly saved: FormerNodes;
  /** By server. */
  readonly records: ReadonlyMap<string, RecordReading | undefined>;
}

/**
 * A host that was moved to the other group of the inventory leaves the cluster before it joins again in its new role.
 */
export const k3sOtherRoleStep = nodeStep<Observed>({
  name: 'k3s_other_role',
  nodeEffect: ['drain', 'restart'],
  k3s: { report: { partOf: 'wave' } },
  summary:
    'The host is not a k3s node in its former role. If it was one, it is drained, its Node (and etcd member) is deleted, and k3s is uninstalled. Its local volumes and its node name stay. Refused if the host has the units of both roles, or if the cluster would lose its last server or its quorum.',
  does: 'uninstall k3s to change its role',
  look: (node, host) => ({
    there: askInstallation(node),
    service: ask(inUse(node.role === 'server' ? 'agent' : 'server', node.settings.systemdDir)),
    former: askStable(installation(node.role === 'server' ? 'agent' : 'server', node.settings.systemdDir)),
    ...askConfigFiles(askStable),
    data: askServerData(node),
    traces: ask(k3sTraces(formerPlaces(node))),
    saved: askEach(node.servers, formerNodes),
    records: askEach(node.servers, rolloutRecord),
    hostName: askIdentity(node),
    nodes: askEach(
      node.servers.filter((server) => node.role === 'agent' || server !== host.name),
      k3sNodes,
    ),
  }),
  plan(observed, node, host): Plan<Observed> {
    if (!observed.there.otherRole)
      return unchanged(`it is not a k3s ${node.role === 'server' ? 'agent' : 'server'}`);
    const both = unitsOfBothRoles(node.role, observed.there);
    if (both !== undefined) return refuse(both.message, both.fix);
    const reason = otherRoleReason(node.role, observed.there);
    const becomes = node.role === 'server' ? 'a server' : 'an agent';
    const was = node.role === 'server' ? 'agent' : 'server';
    const name = observedNodeName(node, observed.hostName);
    const answering = nodeListWithVotes(
      host,
      observed.nodes,
      node.servers.filter((server) => server !== host.name),
    );
    if (answering === undefined) {
      return refuseWith(
        amended(noRemainingServerAnswers({ unreachable: [] }), ({ message }) => ({
          message: `${host.name} is a k3s ${was} and must become ${becomes}, but ${message}`,
          fix: 'Start another server of the inventory first (see fleet status), or move the host back to its old group.',
        })),
      );
    }
    const obstacle = was === 'server' ? whyNotRemoveNode(answering.nodes, name) : undefined;
    if (obstacle !== undefined) {
      return refuseWith(
        amended(obstacle, ({ message }) => ({
          message: `${host.name} is a server and must become an agent, but ${message}`,
          fix: 'Bring the other servers back first, or add a server. Until then move the host back to its old group.',
        })),
      );
    }
    const registered = answering.nodes.find((one) => one.name === name);
    const foreign = whyNotOwnNode(host, registered);
    if (foreign !== undefined) return foreign;
    // The local volumes are tied to the name.
    const pinned = nameToPin(node, { ...observed, name: observed.hostName }, 'up');
    if (typeof pinned === 'object') return pinned;
    const carried = registered && carriedOver(registered);
    const stops =
      observed.service.state === 'active' && whyNotStop(membersAmong(answering.nodes), [name]) === undefined;
    const leaving: readonly Action[] =
      registered !== undefined
        ? [
            ...drainBeforeDeletion(node, name, answering, {
              rollout: newestRecord(observed.records.values())?.rollout,
            }),
            ...(stops ? [stopAction(unitName(was))] : []),
            ...deleteNode(name, answering.server, sameNode(name, answering), `, to join again as ${becomes}`),
          ]
        : [];
    const { traces } = observed;
    const runtime = traces.hasOtherKubelet ? undefined : externalRuntimeOf(node, observed.former, observed);
    const [first, ...rest] = [
      ...(pinned === undefined ? [] : [pinNodeName(pinned)]),
      ...(carried === undefined ? [] : [saveFormerNode(carried, answering.server)]),
      ...leaving,
      ...absentActions(traces, formerPlaces(node), { ...uninstallExclusionsOf(node), policy: true }, runtime),
      ...(was === 'server' ? disableServerConfig(traces) : []),
      // The host was prepared for its new role before, and fleet's files in /etc/rancher/k3s have just been removed.
      ...kubeletSwapFile(node),
    ];
    if (first === undefined) return unchanged(`nothing is left of the ${was}`);
    const uninstall = uninstallDanger(traces, node.settings.k3sServerLocation);
    return change(`it must become ${becomes}: ${reason}`, [first, ...rest], {
      dangers: [
        { ...uninstall, what: `${uninstall.what}; this changes the role of ${host.name}: ${reason}` },
      ],
      impact: runtime && [runtimeCheck(runtime)],
      touches: 'everything',
      after: {
        there: { ...observed.there, otherRole: false, otherUnits: [] },
        service: { ...observed.service, state: 'absent', invocation: '', newerThanStart: [] },
        data: { ...emptied(observed.data), running: false },
        traces: noTraces,
        ...(carried && { saved: new Map(observed.saved).set(answering.server, [carried]) }),
        ...(pinned === undefined ? {} : { hostName: { ...observed.hostName, pinned } }),
        nodes: withoutNode(observed.nodes, name),
      },
    });
  },
});

function formerPlaces(node: K3sNodeView): K3sPlaces {
  return { ...placesOf(node), formerRole: node.role === 'server' ? 'agent' : 'server' };
}

/** An agent exits on a server-only setting. k3s ignores config files with another extension. */
function disableServerConfig({ kept }: K3sTraces): readonly Action[] {
  return kept
    .filter(({ kind, path }) => kind === 'file' && /\/config\.yaml(?:\.d\/[^/]+\.ya?ml)?$/.test(path))
    .map(({ path }) => ({
      kind: 'run',
      what: `rename ${path} to ${path}.of-server`,
      danger: 'none',
      script: sh`for read in ${configPath} ${configPartsFolder}/*; do
  [ ! "$read" -ef ${path} ] || mv -n "$read" "$read.of-server" || exit 1
done`,
    }));
}
