import { sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, askEach, askStable } from '../../engine/fact.ts';
import {
  change,
  type HostView,
  type Plan,
  type Refuse,
  refuse,
  refuseWith,
  unchanged,
  unchangedBut,
} from '../../engine/step.ts';
import { askSpace, type ObservedSpace, whyNoRestart } from '../disk/space.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import { issuedLifetimeDays, type NodeCertificates } from '../facts/certificates.ts';
import { type EtcdHealth, etcdHealth } from '../facts/etcd-health.ts';
import { etcdUse } from '../facts/etcd-history.ts';
import type { InUse } from '../facts/in-use.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { hasRewrittenPasswords } from '../facts/rewritten-passwords.ts';
import { k3sDomain, type WrongDomain, wrongDomain } from '../facts/selinux-domain.ts';
import { hasEtcdFiles, inState, isBlank, type ServerData } from '../facts/server-data.ts';
import { loggedRemoval } from '../facts/server-report.ts';
import { type StartState, startState } from '../facts/start.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { followAddress, mayHaveMoved } from '../network/follow-address.ts';
import { installedUnit } from '../node-view/effective-unit.ts';
import { askConfigFiles, type ConfigFiles, installedSettings } from '../node-view/host-settings.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askCertificates, askNodes, askServerData, askService } from '../node-view/queries.ts';
import { membersAmong, restartProblem } from '../planner/may-server-stop.ts';
import { binaryPath, runningUnit, unitName } from '../rules/paths.ts';
import { inputsChange } from '../rules/startup-inputs.ts';
import { parseVersion } from '../rules/version.ts';
import { type AdmissionFacts, admission, askAdmission, dropRejectedCertificate } from './agent-admission.ts';
import {
  afterRenewal,
  earlyRenewalReason,
  kubeconfigTouches,
  nodesForQuorumCheck,
  renewalReason,
  touchesOfRenewal,
} from './certificate-renewal.ts';
import { answeringServer, nodeListWithVotes } from './cluster-nodes.ts';
import { whyNotReady } from './facts/ready.ts';
import { hasFinishedStarting } from './facts/start-probes.ts';
import { importsBeforeStart } from './import-watch.ts';
import { hasAddressOf } from './node-owner.ts';
import { isNodeMissing, type ObservedNodes, ownNode } from './own-node.ts';
import { holdsEtcd, nodeWait, withReadyNode } from './readiness.ts';
import { runsOtherVersion, staleFlagsNotice } from './running-process.ts';
import { restoreLabels } from './selinux-labels.ts';
import { startFailure, startProgress, withAdvice } from './start-failure.ts';
import { failsWithK3s } from './start-fault.ts';
import { stoppedService, waitUnlessBlocked } from './wait-obstacles.ts';

interface Observed extends ObservedNodes, ConfigFiles, AdmissionFacts, ObservedSpace {
  readonly binary: InstalledBinary;
  readonly service: InUse;
  readonly data: ServerData;
  readonly certificates: NodeCertificates;
  readonly lifetimes: ReadonlyMap<string, number | undefined>;
  readonly domain?: WrongDomain | undefined;
  readonly etcd?: EtcdHealth | undefined;
  readonly needsGuard: boolean;
}

/**
 * Restarts k3s if it does not run with the files on disk. The start does not block: the unit is `Type=notify` without a
 * time-out, so that `systemctl start` would hang forever for an agent that is refused.
 */
export const k3sServiceStep = nodeStep<Observed>({
  name: 'k3s_service',
  nodeEffect: 'restart',
  k3s: {
    rollout: { converges: true, explainsWave: true, isRefusalForeseen: true },
    report: { partOf: 'wave', errorsFrom: 'start' },
    isDocumented: true,
  },
  summary:
    'k3s is enabled and runs with the binary, config, arguments and variables on disk, with certificates that are not about to expire, and in its SELinux domain. After a start the step waits until the node is Ready and, on a server with etcd, until it is a voting member.',
  does: 'start or restart k3s',
  alters: ['service', 'data', 'nodes'],
  outcome: ({ nodes, hostName: called }, _args, host) => {
    if (nodes === undefined || called === undefined) return {};
    const node = k3sNode(host);
    return { nodes: withReadyNode(node, observedNodeName(node, called), nodes) };
  },
  look: (node) => ({
    service: askService(node),
    data: askServerData(node),
    certificates: askCertificates(node),
    lifetimes: askEach(node.servers, issuedLifetimeDays),
    domain: ask(wrongDomain(node.role)),
    ...askNodes(node),
    ...askAdmission(node),
    binary: askStable(installedBinary),
    space: askSpace(node),
    etcd: askStable(etcdHealth(node.settings.k3sServerLocation)),
    needsGuard: askStable(hasRewrittenPasswords(node.settings.k3sServerLocation)),
    ...askConfigFiles(askStable),
  }),
  plan(observed, node, host): Plan<Observed> {
    const { service, certificates } = observed;
    const unit = unitName(node.role);
    const { name, own } = ownNode(node, host, observed);
    if (service.state === 'absent') {
      return refuse(`the unit ${unit} is not installed`, 'Put the step k3s_install before this one.');
    }
    // An earlier report describes an earlier process.
    const reported =
      own?.reported !== undefined && whyNotReady(own, service, true) === undefined ? own : undefined;
    const isReplaced = reported !== undefined && runsOtherVersion(reported, observed.binary, observed.there);
    const stale = service.newerThanStart.length === 0 && isReplaced ? [binaryPath] : service.newerThanStart;
    const runs = service.state === 'active';
    const nodeDeleted = runs && (observed.data.state === 'removed' || isNodeDeleted(node, host, observed));
    const domain = observed.domain?.needsRestart === true ? observed.domain.domain : undefined;
    const renewal = runs
      ? (renewalReason(node, certificates) ?? earlyRenewal(node, host, observed))
      : undefined;
    const isOutdated = stale.length > 0 || domain !== undefined || renewal !== undefined;
    if (runs && !isOutdated && service.enabled && !nodeDeleted) {
      // A wrapper script may add flags.
      const isComparable = reported !== undefined && installedUnit(observed.there).program === binaryPath;
      const warning =
        isComparable && staleFlagsNotice(host.name, reported, installedSettings(observed.there, observed));
      return warning
        ? unchangedBut(`${unit} runs`, warning)
        : unchanged(`${unit} runs with the files on disk`);
    }
    const actions: Action[] = service.enabled ? [] : [enableAction(unit)];
    const starts = !runs || isOutdated || nodeDeleted;
    const full = runs && starts ? whyNoRestart(node, observed, parseVersion(own?.version ?? '')) : undefined;
    if (full !== undefined) return full;
    // The members of a full etcd must restart together.
    if (runs && starts && observed.etcd?.fault !== 'full') {
      const answer = nodeListWithVotes(host, observed.nodes, [host.name]);
      const refused = restartRefusal(node, name, nodesForQuorumCheck(node, certificates, answer?.nodes));
      if (refused !== undefined) return refused;
    }
    const admitted = admission(node, host, observed);
    // A run that only waits would not update the start guard.
    const needsRestart =
      isOutdated ||
      observed.data.state === 'removed' ||
      observed.needsGuard ||
      admitted.isRefused ||
      mayUseHostName(node, observed);
    const restarts = runs || (isActivating(service) && needsRestart);
    const continues = isActivating(service) && !needsRestart;
    const hasMoved = inputOf(host, 'has_new_addresses');
    const isMoveSuspected = !hasMoved && mayHaveMoved(host, own, observed.data);
    if (starts)
      actions.push(
        ...(observed.data.state === 'removed' ? [writeTombstone(node)] : []),
        ...(continues ? [] : [...admitted.actions, startAction(node, restarts)]),
        // Other causes of a failed start are reported without waiting for the Node.
        ...(isMoveSuspected ? [startWait(node, service, continues, name)] : []),
        ...(hasMoved || isMoveSuspected ? followAddress(host, name) : []),
        startWait(node, service, continues, name),
        nodeWait(node, name),
      );
    const [first, ...rest] = actions;
    if (first === undefined) return unchanged(`${unit} runs`);
    const because = becauseOf({ ...service, newerThanStart: stale }, unit, nodeDeleted, domain, renewal);
    const start = continues ? 'wait for k3s to start' : `${restarts ? 'restart' : 'start'} k3s`;
    return change(because, [first, ...rest], {
      does: [
        ...(!starts || (continues && !service.enabled) ? ['enable k3s at boot'] : []),
        ...(starts ? [start] : []),
      ],
      ...(node.role === 'server'
        ? { touches: [...alteredByServer(node, observed.data), ...touchesOfRenewal(node, certificates)] }
        : {}),
      ...(continues && service.enabled ? { changesNothing: true } : {}),
      after: {
        ...(starts && !continues ? admitted.after : {}),
        service: {
          ...service,
          state: 'active',
          enabled: true,
          newerThanStart: [],
        },
        nodes: withReadyNode(node, name, observed.nodes),
        certificates: afterRenewal(node, certificates),
        ...(domain === undefined ? {} : { domain: undefined }),
        ...(observed.data.state === 'removed' ? { data: joinedAgain(observed.data) } : {}),
      },
    });
  },
});

/** An agent that has started under another host name before its name was pinned is refused for ever. */
function mayUseHostName({ role }: K3sNodeView, { hostName: { pinned, inUse } }: Observed): boolean {
  return role === 'agent' && pinned !== undefined && pinned !== inUse.toLowerCase();
}

/** A renewal that can still wait gives way if the restart would be refused or could not finish, so that it never stops a repair. */
function earlyRenewal(node: K3sNodeView, host: HostView, observed: Observed): string | undefined {
  const reason = earlyRenewalReason(node, observed.certificates, observed.lifetimes);
  if (reason === undefined || answeringServer(observed.nodes) === undefined) return undefined;
  const { name, own } = ownNode(node, host, observed);
  const obstacle =
    whyNoRestart(node, observed, parseVersion(own?.version ?? '')) ??
    restartRefusal(node, name, nodeListWithVotes(host, observed.nodes)?.nodes);
  return obstacle === undefined ? reason : undefined;
}

/**
 * Writes the tombstone of a removed etcd member, so that k3s moves the data aside at its next start and rejoins. The script reads
 * the log again: if there was a tombstone, systemd may have restarted k3s since, and the data may be that of the new member.
 */
function writeTombstone({ settings: { k3sServerLocation: folder } }: K3sNodeView): Action {
  return {
    kind: 'run',
    what: 'mark the data of the removed etcd member',
    subject: dangerSubject('etcd-tombstone'),
    script: sh`if ${loggedRemoval}; then umask 077; : >> ${`${folder}/server/db/etcd/tombstone`}; fi`,
  };
}

function joinedAgain(data: ServerData): ServerData {
  return inState(data, { state: 'current', database: 'etcd' });
}

/**
 * The facts that starting a server invalidates. Any start may initialize etcd; the other files are created only at the first
 * start.
 */
function alteredByServer(
  { settings: { k3sServerLocation: folder } }: K3sNodeView,
  data: ServerData,
): readonly string[] {
  const ofEtcd = etcdUse(folder).key;
  if (!isBlank(data)) return [ofEtcd];
  return [ofEtcd, 'k3s:server-data:*', ...kubeconfigTouches, `file:${folder}/*`, `content:${folder}/*`];
}

/**
 * Whether its Node was deleted while k3s ran: a kubelet registers only when it starts. This also holds for a server whose etcd member
 * still votes, or has joined again by itself while the Node was being deleted.
 */
function isNodeDeleted(node: K3sNodeView, host: HostView, observed: Observed): boolean {
  const listed = answeringServer(observed.nodes, [host.name])?.nodes ?? [];
  // The host was renamed. A restart would give its etcd member a second Node, and deleting either would remove the member.
  const isRenamed = hasEtcdFiles(observed.data) && listed.some((one) => hasAddressOf(one, host));
  return !isRenamed && isNodeMissing(node, host, observed);
}

function becauseOf(
  service: InUse,
  unit: string,
  nodeDeleted: boolean,
  domain: string | undefined,
  renewal: string | undefined,
): string {
  const { plannedInputs = {} } = service;
  const outdated = service.state === 'active' || isActivating(service) ? service.newerThanStart : [];
  const planned = outdated.flatMap((path) => plannedInputs[path] ?? []);
  const changed = outdated.filter((path) => plannedInputs[path] === undefined);
  const reasons = [
    ...(renewal === undefined ? [] : [renewal]),
    ...(domain === undefined ? [] : [`it runs in the SELinux domain ${domain} instead of ${k3sDomain}`]),
    ...(nodeDeleted ? ['its Node was deleted, and k3s registers only when it starts'] : []),
    ...(service.enabled ? [] : ['it is not enabled at boot']),
    ...(service.state === 'active' ? [] : [`it is ${service.state}`]),
    ...(changed.length > 0 ? [`${changed.join(', ')} changed after it started`] : []),
  ];
  return [
    ...(planned.length > 0 ? [inputsChange(planned)] : []),
    ...(reasons.length > 0 ? [`${unit}: ${reasons.join('; ')}`] : []),
  ].join('; ');
}

/** A refused agent keeps trying with its old settings. `start` would change nothing: it needs a restart. */
function isActivating(service: InUse): boolean {
  return service.state === 'activating';
}

function enableAction(unit: string): Action {
  const { found, name } = runningUnit(unit);
  return {
    kind: 'run',
    what: `enable ${unit} at boot`,
    script: sh`${found}
if [ -d /run/systemd/system ]; then systemctl daemon-reload && systemctl enable --quiet ${name}; else rc-update add ${unit} default > /dev/null; fi`,
  };
}

/**
 * Starts or restarts without waiting. `daemon-reload` makes systemd use the unit on disk; it reloads all units, which is slow on
 * a busy host. `reset-failed` clears a start limit.
 */
export function startAction({ role, settings }: K3sNodeView, running: boolean): Action {
  const unit = unitName(role);
  const { found, name } = runningUnit(unit);
  const verb = running ? 'restart' : 'start';
  return {
    kind: 'run',
    what: `${verb} ${unit}`,
    danger: 'none',
    script: sh`${restoreLabels(settings)}
${found}
if [ -d /run/systemd/system ]; then
  [ "$(systemctl show -p NeedDaemonReload --value ${name})" = no ] || systemctl daemon-reload
  systemctl reset-failed ${name} 2> /dev/null; systemctl ${verb} --no-block ${name}
  # On a busy host systemd may queue the start: wait until it has begun.
  for turn in $(seq ${scaled(10)}); do [ "$(systemctl show -p ActiveState --value ${name})" = inactive ] || break; sleep 0.2 2> /dev/null || sleep 1; done
else rc-service ${unit} ${verb}; fi`,
  };
}

/**
 * Waits until the service is active with a new process.
 * @param continues also accepts a start that is already in progress, because it has read the current files
 * @param name the name of its Node, for advice
 */
export function startWait(node: K3sNodeView, before: InUse, continues = false, name?: string): Action {
  // After a restart was requested, the old process and its log may still be there for a while.
  const isOld = (now: StartState) => now.invocation === before.invocation;
  return waitUnlessBlocked({
    what: `${unitName(node.role)} to start`,
    fact: startState(node.role),
    holds: (now) =>
      (now.state === 'active' && now.ending === undefined && (continues || !isOld(now))) ||
      startProgress(now),
    obstacle: stoppedService,
    ...(node.role === 'agent' &&
      node.servers.length > 0 && { retry: (now: StartState) => dropRejectedCertificate(node, now) }),
    glance: hasFinishedStarting(node.role),
    deadlineMs: node.settings.k3sStartTimeoutS * 1000,
    delay: importsBeforeStart(node),
    ...failsWithK3s<StartState>(node.role, 'started', (now, first) => {
      // The cause of an exit before the wait may have been corrected since.
      const hadExited = continues && isOld(first) && first.ending !== undefined;
      const restarts = first.restarts + (hadExited ? 1 : 0);
      return isOld(now) && [first.restarts, restarts].includes(now.restarts)
        ? undefined
        : withAdvice(startFailure(now, { ...first, restarts }), node, name);
    }),
  });
}

/**
 * Refuses to restart a server if etcd would lose its quorum meanwhile.
 * @param nodes `undefined` if no API answers: then there is no quorum to lose
 */
export function restartRefusal(
  node: K3sNodeView,
  name: string,
  nodes: readonly K3sNode[] | undefined,
): Refuse | undefined {
  if (nodes === undefined || !holdsEtcd(node)) return undefined;
  // Its etcd member may outlive its Node.
  const problem = restartProblem(new Map(membersAmong(nodes)).set(name, true), name);
  return problem && refuseWith(problem);
}
