import { oncePer } from '../../core/once-per.ts';
import { stepsOf } from '../../engine/tasks/entries.ts';
import type { Intent, RolloutInput, Wave } from '../../engine/waves.ts';
import { type ClusterView, hostsOf, type NodeView } from '../planner/cluster-view.ts';
import { etcdMinorOf } from '../rules/etcd-path.ts';
import { inputsChange } from '../rules/startup-inputs.ts';
import { compareVersions } from '../rules/version.ts';
import { isFlannelRemoval } from '../settings/fetched-settings.ts';
import type { Disruption, DownNode } from '../workloads/disruption.ts';
import { type Edit, editOf, editsIn, filesEdit } from '../workloads/edits.ts';
import { checksNode, dangersIn, inPlaceWork } from './pending-work.ts';

const disruptiveKinds: ReadonlySet<string> = new Set([
  'restart',
  'upgrade',
  'downgrade',
  'migrate',
  'convert',
]);

type ByWave = (wave: Wave) => readonly Disruption[];

/** @returns what a wave does to each of its nodes */
export function changesIn(
  view: ClusterView,
  { play, previews }: Pick<RolloutInput, 'play' | 'previews'>,
): ByWave {
  const nodes = new Map([...view.servers, ...view.agents].map((one) => [one.host, one]));
  const intents = new Map(
    previews.map(({ host, intents }) => [host.name, intents.filter(({ changes }) => changes)]),
  );
  const versions = new Set<string | undefined>(view.nodes?.map(({ version }) => version));
  // Without flannel a node is not Ready until a later play has installed its network plugin.
  const isChecked =
    stepsOf(play).some(checksNode) && !dangersIn([...intents.values()].flat()).some(isFlannelRemoval);
  const editsOn = oncePer((one: NodeView) => editsOf(one, intents.get(one.host) ?? []));
  return ({ kind, hosts }) =>
    hosts
      .flatMap((host) => nodes.get(host) ?? [])
      .map((one) => ({
        ...disruptionOf(one, intents.get(one.host) ?? [], kind === 'convert'),
        rejoinsOlderNodes: kind === 'downgrade' && versions.has(one.target?.text),
        // Lazy, because it parses YAML, and most callers need none.
        get edits() {
          return inPlaceWork(play) === undefined ? editsOn(one) : [];
        },
        check: isChecked && kind !== 'convert' && one.node !== undefined ? checkOf(one) : undefined,
      }));
}

/** @returns what a wave does to the pods of those of its nodes that are up */
export function disruptionsIn(view: ClusterView, changesOf: ByWave): ByWave {
  const up = new Set(hostsOf([...view.servers, ...view.agents].filter((one) => isUp(view, one))));
  return (wave) => (disruptiveKinds.has(wave.kind) ? changesOf(wave).filter(({ host }) => up.has(host)) : []);
}

/** Whether a wave stops k3s on a host where it runs. Unlike `disruptionsIn`, this is known without the API. */
export function stopsK3s({ servers, agents }: ClusterView, { kind, hosts }: Wave): boolean {
  return (
    disruptiveKinds.has(kind) &&
    [...servers, ...agents].some(({ host, observed }) => hosts.includes(host) && runs(observed))
  );
}

function editsOf({ version, target, observed }: NodeView, intents: readonly Intent[]): readonly Edit[] {
  const edits = [
    ...(target === undefined || version?.text === target.text
      ? []
      : [editOf('k3s_version', version?.text, target.text)]),
    // The steps of k3s show all of the user's settings in the short plan.
    ...editsIn(
      intents.flatMap(
        ({ step, change }) => change?.shortDiff ?? (step?.k3s === undefined ? change?.diff : undefined) ?? [],
      ),
    ),
  ];
  // Somebody has edited the files on the node, or a killed run has written them.
  const hasOtherFiles =
    intents.some(({ step }) => step?.k3s?.rollout?.converges) && observed?.service === 'active';
  return edits.length === 0 && hasOtherFiles ? [filesEdit] : edits;
}

function checkOf({ desired, observed, version, target }: NodeView): Disruption['check'] {
  // Its own files stay as they are, so `k3s_node_check` has nothing to test or to roll back.
  if (observed?.restartReason === inputsChange(['settings from the servers'])) return undefined;
  const isIrreversible =
    version !== undefined &&
    target !== undefined &&
    (version.minor !== target.minor ||
      (observed?.data === 'etcd' && etcdMinorOf(version) !== etcdMinorOf(target)));
  return {
    role: desired.role,
    invocation: observed?.invocation ?? '',
    irreversibleAt: isIrreversible ? target.text : undefined,
    isPatch: !isIrreversible && observed?.restartReason === inputsChange(['version']),
  };
}

/** Agents outside the play are not observed, so only their Node counts. */
export function downNodes(view: ClusterView, observedHosts: ReadonlySet<string>): readonly DownNode[] {
  const managed = [...view.servers, ...view.agents]
    .filter(
      ({ host, node, observed }) => node?.ready === false || (observedHosts.has(host) && !runs(observed)),
    )
    .map(({ host, desired, observed }) => ({
      host,
      node: desired.nodeName,
      isReachable: observed !== undefined || !observedHosts.has(host),
      isStopped: observed !== undefined && !runs(observed),
    }));
  const unmanaged = view.strangers.filter(({ ready }) => !ready);
  return [
    ...managed,
    ...unmanaged.map(({ name }) => ({ host: name, node: name, isReachable: false, isStopped: false })),
  ];
}

/** Without the API nothing is known to be up. A server with `disable-agent` has no Node. */
function isUp({ nodes }: ClusterView, { node, observed, desired }: NodeView): boolean {
  return nodes !== undefined && runs(observed) && (node?.ready ?? desired.role === 'server');
}

/** A healthy agent can be `activating` for five minutes. */
function runs(observed: NodeView['observed']): boolean {
  return (
    observed?.service === 'active' ||
    (observed?.service === 'activating' && observed.installedRole === 'agent')
  );
}

function disruptionOf(
  { host, desired, version, target }: NodeView,
  intents: readonly Intent[],
  changesRole: boolean,
): Disruption {
  const upgrade =
    version !== undefined && target !== undefined && compareVersions(version, target) !== 0
      ? { from: version.text, to: target.text }
      : undefined;
  const reboots = intents.some(({ effects }) => effects.includes('reboot'));
  const draining = intents.filter(({ effects }) => effects.includes('drain'));
  // fleet's own steps drain a node that keeps its role only for a reboot or an upgrade.
  const mayDrain = draining.some(({ step }) => step?.k3s === undefined || reboots || upgrade !== undefined);
  const isDecided = draining.some(({ isUndecided }) => isUndecided !== true);
  const drains = changesRole || isDecided ? 'yes' : mayDrain ? 'maybe' : 'no';
  return { host, node: desired.nodeName, drains, reboots, changesRole, upgrade };
}
