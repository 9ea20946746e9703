import type { Static } from '@sinclair/typebox';
import { argumentsOf, choice, flag } from '../../ansible/steps/arguments.ts';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { type Action, waitUntil } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { askStable } from '../../engine/fact.ts';
import { change, type HostView, type Plan, refuse, refuseWith, unchanged } from '../../engine/step.ts';
import { noSpaceToStartAgain } from '../disk/error-codes.ts';
import { askSpace, etcdCopyNeeds, lackOfSpace, type ObservedSpace, whyNoRestart } from '../disk/space.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import type { NodeCertificates } from '../facts/certificates.ts';
import { authorityExpired } from '../facts/error-codes.ts';
import { type InUse, isStopped } from '../facts/in-use.ts';
import type { ServerData } from '../facts/server-data.ts';
import { startState } from '../facts/start.ts';
import { askConfigFiles, type ConfigFiles, installedSettings } from '../node-view/host-settings.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askCertificates, askServerData, askService } from '../node-view/queries.ts';
import {
  apiInterrupted,
  membersAmong,
  restartInterruptsApi,
  whyNotStop,
} from '../planner/may-server-stop.ts';
import { killallPath, unitName } from '../rules/paths.ts';
import { type AdmissionFacts, admission, askAdmission } from './agent-admission.ts';
import {
  afterRenewal,
  expiredAuthority,
  kubeconfigTouches,
  nodesForQuorumCheck,
  touchesOfRenewal,
} from './certificate-renewal.ts';
import { endPodContainers, externalRuntimeOf, runtimeCheck } from './external-runtime.ts';
import { placesOf, uninstallExclusionsOf } from './k3s-places.ts';
import { createsSecondCluster } from './member-data.ts';
import {
  askServers,
  currentNodes,
  nodeNameOn,
  nodeWait,
  type ObservedServers,
  withReadyNode,
} from './readiness.ts';
import { restartRefusal, startAction, startWait } from './service.ts';
import { stopAction, stopDeadlineMs } from './stop-action.ts';
import { stopPods } from './uninstall.ts';

const args = argumentsOf(['state'], {
  state: choice(
    ['started', 'stopped', 'restarted'],
    '`started`: starts k3s without waiting for it, since a server needs the others to become ready. `restarted`: restarts k3s and waits until the node is ready. `stopped`: stops k3s until it is started or the host boots.',
  ),
  pods: flag(
    'With `stopped`: whether the pods end too, each with its preStop hook, stop signal and grace period. Otherwise they continue to run without k3s.',
  ),
});

interface Observed extends ObservedServers, ConfigFiles, AdmissionFacts, ObservedSpace {
  readonly binary?: InstalledBinary | undefined;
  readonly data: ServerData;
  readonly service: InUse;
  readonly certificates: NodeCertificates;
}

/** Ansible's `service` would wait forever for an agent that is refused, and does not check the quorum. */
export const k3sRunningStep = k3sStep<typeof args, Observed>({
  name: 'k3s_running',
  nodeEffect: 'restart',
  k3s: { report: { partOf: 'wave', errorsFrom: 'start' }, isDocumented: true },
  summary:
    'Starts, stops or restarts k3s. Refused if etcd would lose its quorum unintentionally, or if a server without etcd data would create a second cluster.',
  does: ({ state }) => `${state === 'stopped' ? 'stop' : state === 'started' ? 'start' : 'restart'} k3s`,
  args,
  examples: ['- k3s_running: {state: stopped}\n', '- k3s_running: {state: restarted}\n'],
  look(_args, host) {
    const node = k3sNode(host);
    return {
      service: askService(node),
      certificates: askCertificates(node),
      ...askServers(node),
      space: askSpace(node),
      binary: askStable(installedBinary),
      data: askStable(askServerData(node).fact),
      ...askAdmission(node),
      ...askConfigFiles(askStable),
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const node = k3sNode(host);
    const unit = unitName(node.role);
    if (observed.service.state === 'absent') {
      return args.state === 'stopped'
        ? unchanged('k3s is not installed')
        : refuse(`the unit ${unit} is not installed`, 'Install it: fleet up.');
    }
    const starts = args.state === 'restarted' || (args.state === 'started' && isStopped(observed.service));
    if (starts && createsSecondCluster(node, observed.data, installedSettings(observed.there, observed))) {
      return refuse(
        `${host.name} has no etcd data and no server to join, so a start could create a second cluster`,
        'Let it join the other servers: fleet up.',
      );
    }
    switch (args.state) {
      case 'started':
        return started(observed, host, unit);
      case 'stopped':
        return stopped(observed, args, host, unit);
      case 'restarted':
        return restarted(observed, host, unit);
    }
  },
});

function started(observed: Observed, host: HostView, unit: string): Plan<Observed> {
  const node = k3sNode(host);
  const { service, certificates } = observed;
  if (service.state === 'active' || service.state === 'activating') {
    return unchanged(`${unit} is ${service.state}`);
  }
  const admitted = admission(node, host, observed);
  const [first, ...rest] = [...admitted.actions, startAction(node, false)];
  return change(`${unit} is ${service.state}`, [first, ...rest], {
    touches: touchesOfRenewal(node, certificates),
    after: {
      ...admitted.after,
      service: { ...service, state: 'activating' },
      certificates: afterRenewal(node, certificates),
    },
  });
}

function stopped(
  observed: Observed,
  args: Static<typeof k3sRunningStep.args>,
  host: HostView,
  unit: string,
): Plan<Observed> {
  const { service } = observed;
  const node = k3sNode(host);
  const runtime = args.pods === true ? externalRuntimeOf(node, observed.there, observed) : undefined;
  const impact = runtime && [runtimeCheck(runtime)];
  const killall: Action = {
    ...stopPods(placesOf(node), uninstallExclusionsOf(node)),
    subject: dangerSubject('k3s-killall', killallPath),
    danger: 'interrupts',
  };
  const endPods: readonly [Action, ...Action[]] =
    runtime === undefined ? [killall] : [endPodContainers(runtime, 'stop'), killall];
  if (isStopped(service)) {
    return args.pods === true
      ? change(`${unit} is ${service.state}, but its pods may still run`, endPods, {
          does: ['stop the pods'],
          imperative: true,
          impact,
          after: {},
        })
      : unchanged(`${unit} is ${service.state}`);
  }
  const refusal = stopRefusal(observed, host);
  if (refusal !== undefined) return refuseWith(refusal);
  // No refusal, because the stop may be for work on the disk.
  const lacking =
    node.role === 'server' ? lackOfSpace(host.name, observed.space, etcdCopyNeeds()) : undefined;
  return change(
    `${unit} is ${service.state}`,
    [
      // Without its database or the other servers k3s can take 90 s to end, and then systemd kills it.
      stopAction(unit, '--no-block'),
      waitUntil({
        what: `${unit} to stop`,
        fact: startState(node.role),
        holds: (now) => now.state === 'inactive' || now.state === 'failed' || `it is ${now.state}`,
        deadlineMs: stopDeadlineMs,
      }),
      ...(args.pods === true ? endPods : []),
    ],
    {
      impact,
      // The facts do not show whether pods run, so a second look would end them again.
      ...(args.pods === true && { imperative: true }),
      ...(lacking && { warning: noSpaceToStartAgain(lacking) }),
      after: { service: { ...service, state: 'inactive' } },
    },
  );
}

/** Stopping only some servers must not break the cluster. Stopping all of them is allowed. */
function stopRefusal(observed: Observed, host: HostView): DeclaredProblem | undefined {
  const node = k3sNode(host);
  const stopping = stoppedWith(host);
  if (node.role !== 'server' || stopping.length === node.servers.length) return undefined;
  const names = stopping.map((server) => nodeNameOn(observed, host, server));
  return whyNotStop(membersAmong(currentNodes(observed, host) ?? []), names);
}

/** The servers that this play stops, including this one. */
function stoppedWith(host: HostView): readonly string[] {
  const inPlay = host.vars.get('ansible_play_hosts_all');
  const { role, servers } = k3sNode(host);
  return role === 'server' && Array.isArray(inPlay)
    ? servers.filter((server) => inPlay.includes(server))
    : [];
}

function restarted(observed: Observed, host: HostView, unit: string): Plan<Observed> {
  const node = k3sNode(host);
  const { service, certificates } = observed;
  const runs = !isStopped(service);
  const name = observedNodeName(node, observed.hostName);
  const nodes = nodesForQuorumCheck(node, certificates, currentNodes(observed, host));
  const refused = runs ? (restartRefusal(node, name, nodes) ?? whyNoRestart(node, observed)) : undefined;
  if (refused !== undefined) return refused;
  // No refusal, because the restart may load a new CA from the datastore.
  const path = expiredAuthority(node, certificates);
  const admitted = admission(node, host, observed);
  const [first, ...rest] = [...admitted.actions, startAction(node, runs)];
  return change(
    runs ? 'a restart was requested' : `${unit} is ${service.state}`,
    [first, ...rest, startWait(node, service, false, name), nodeWait(node, name)],
    {
      does: runs ? undefined : ['start k3s'],
      imperative: true,
      dangers: runs && isOnlyApi(node) ? [apiInterrupted(host.name)] : [],
      ...(path === undefined ? {} : { warning: authorityExpired({ host: host.name, path }) }),
      touches: node.role === 'server' ? kubeconfigTouches : [],
      after: {
        ...admitted.after,
        service: { ...service, state: 'active', newerThanStart: [] },
        certificates: afterRenewal(node, certificates),
        nodes: withReadyNode(node, name, observed.nodes),
      },
    },
  );
}

/** Decided from the inventory, so that the plan and the run name the same danger. */
function isOnlyApi({ role, servers, externalDatastore }: K3sNodeView): boolean {
  return (
    role === 'server' && restartInterruptsApi(servers.length - 1, externalDatastore ? 0 : servers.length)
  );
}
