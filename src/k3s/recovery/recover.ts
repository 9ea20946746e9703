import { listed } from '../../core/words.ts';
import { installedBinary } from '../facts/binary.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import { addressOf, balancedEndpoint, serverAt } from '../inventory/server-addresses.ts';
import { loadBalancerOf } from '../network/api-address.ts';
import { note, type OperationContext, warn } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { confirmByNameAndApply, type RunOutcome, succeeded } from '../operation/run.ts';
import { withChosenSide } from '../planner/cluster-identity.ts';
import { machinesOf } from '../restore/observation.ts';
import { withoutHosts } from '../restore/participants.ts';
import { keptState, prepareRestore } from '../restore/restore-run.ts';
import { nextStamp } from '../restore/restore-target.ts';
import type { RecoveryDecision } from '../restore/rules/recovery-decision.ts';
import { recoveryLabel, recoveryRequest } from '../restore/rules/restore-plan.ts';
import { heldAddresses, requireOff } from '../restore/signs-of-life.ts';
import type { RecoverRequest } from '../rules/recovery-advice.ts';
import { agentsLeftOut } from './error-codes.ts';
import { editsText, type NeededEdits, neededEdits, withEdits } from './inventory-edits.ts';
import { neededSettings, startTokenOf } from './needed-settings.ts';
import { diagnose } from './observe.ts';
import { rotationWork } from './open-rotation.ts';
import { stagesOf } from './stages.ts';

export interface RecoverOptions extends PlaybookOptions, RecoverRequest {}

export interface RecoverOutcome extends RunOutcome {
  readonly edits: NeededEdits;
  /** Set after a successful recovery. */
  readonly recovered?: {
    readonly source: string;
    readonly snapshot: string | undefined;
    readonly keptDatabases: readonly { readonly host: string; readonly path: string }[];
    /** Hosts without k3s, which took no part. */
    readonly skippedHosts: readonly string[];
    /** `api_endpoint`, if it is no server's address and may still lead to a lost one. */
    readonly loadBalancer: string | undefined;
  };
}

/** Continues with the newest intact data on a server, and lets the other servers join it. Requires the name of the cluster. */
export async function recoverCluster(
  loaded: LoadedCluster,
  options: RecoverOptions,
  context: OperationContext,
): Promise<RecoverOutcome> {
  const {
    observation: observed,
    way,
    results,
  } = await diagnose(loaded, { ...options, command: 'recover' }, context);
  const [data] = stagesOf(way, 'reset').flatMap((reset) => (reset.data === 'member' ? reset.plan : []));
  const gone = way.gone.map(({ host }) => host);
  const away = observed.silent.flatMap(({ host }) => (gone.includes(host) ? [] : host));
  if (away.length > 0) warn(context, agentsLeftOut({ agents: away }));

  const skippedHosts = machinesOf(observed).flatMap(({ host, isInstalled }) => (isInstalled ? [] : host));
  const remaining = withoutHosts(loaded, [...gone, ...away, ...skippedHosts]).cluster();
  const first = firstNodeOf(remaining);
  const ofServers = [
    ...observed.servers.flatMap(({ etcd }) => etcd.addresses),
    ...remaining.servers.map(addressOf),
  ];
  const held = heldAddresses(loaded, observed);
  const machines = data?.gone ?? way.gone;
  const former = [
    ...machines.flatMap(({ host, addresses }) => [host, ...addresses]),
    ...(data?.formerAddresses ?? []),
  ];
  const edits = neededEdits(
    loaded,
    gone,
    former.filter((one) => !ofServers.includes(one)),
    first,
  );
  if (data === undefined) {
    note(context, 'Nothing to recover: the servers are healthy.');
    return { status: 'unchanged', errors: [], plan: [], edits };
  }

  const silent = await requireOff(loaded, observed, data, context);
  const overrides = {
    // A recovery upgrades nothing, whatever the inventory says.
    k3s_version: results.get(data.source)?.of(installedBinary)?.version?.text,
    // Until `up` has installed k3s there.
    api_endpoint:
      data.resets && skippedHosts.includes(endpointServer(withEdits(loaded, edits, {})) ?? '')
        ? addressOf(first)
        : edits.setVariables.api_endpoint,
  };
  const edited = withoutHosts(withEdits(loaded, edits, overrides), [...away, ...skippedHosts]);
  const nodes = edited.cluster().nodes.map((host) => nodeViewOf(edited, host));
  const { health } = observed.servers.find(({ host }) => host === data.source) ?? {};
  const [startToken] = nodes
    .filter(({ host }) => host === data.source)
    .map((node) => startTokenOf(node, results.get(node.host)));
  const { token, reloaded } = rotationWork(observed, data, startToken);
  const decision: RecoveryDecision = {
    ...data,
    reloaded,
    ...neededSettings(nodes, data, {
      results,
      lost: former.filter((one) => !held.includes(one)),
      fullEtcd: health?.fault === 'full' ? health : undefined,
    }),
    stamp: data.stamp ?? nextStamp(undefined, new Date()),
    generation: withChosenSide(observed.identity, data.source).shared.generation,
    answering: observed.servers.flatMap(({ host, isReady }) => (isReady ? host : [])),
    silent,
    nodes: nodes.map(({ host }) => host),
  };
  // Otherwise the CA identifies the cluster in a kubeconfig, and another cluster may have a former address by now.
  const hasNewCas = observed.identity.shared.operation.rotation?.of === 'ca';
  const inputs = {
    join_through: decision.source,
    has_new_addresses: decision.formerAddresses.length > 0,
    former_addresses: hasNewCas ? former : [],
  };
  // An outage cannot wait for git. But k3s would delete the objects that the older manifests of an outdated server lack.
  const allowOlderCommit = options.allowOlderCommit === true || decision.outdated.length === 0;
  const request = recoveryRequest(decision, token);
  const run = await prepareRestore(
    edited,
    { activity: 'recover', request, mayBeDown: away, inputs, written: loaded.fleet },
    { ...options, allowOlderCommit },
    context,
  );
  // Also now, because a later run cannot know the former addresses.
  if (editsText(edits) !== '')
    note(context, `After the recovery, the inventory needs these edits:\n${editsText(edits)}`);
  const texts = { summary: 'fleet recover replaces the data of servers', question: questionOf(decision) };
  let isSaved = true;
  const emit: OperationContext['emit'] = (event) => {
    if (event.kind === 'warning' && event.code === 'SNAPSHOT_SKIPPED') isSaved = false;
    context.emit(event);
  };
  const outcome = await confirmByNameAndApply(run, texts, options, { ...context, emit });
  if (options.dryRun || !succeeded(outcome)) return { ...outcome, edits };
  const { keptDatabases, undoSnapshot } = await keptState(edited, recoveryLabel, context);
  // Otherwise the newest one belongs to an earlier recovery.
  const snapshot = isSaved ? undoSnapshot : undefined;
  const loadBalancer = former.length === 0 ? undefined : nodes.map(loadBalancerOf)[0];
  return {
    ...outcome,
    edits,
    recovered: { source: decision.source, snapshot, keptDatabases, skippedHosts, loadBalancer },
  };
}

/** The server through which agents join, unless they use a load balancer. */
function endpointServer(loaded: LoadedCluster): string | undefined {
  const { settings, cluster, host } = nodeViewOf(loaded, firstNodeOf(loaded.cluster()));
  const endpoint = balancedEndpoint(settings, cluster);
  return endpoint === undefined ? host : serverAt(endpoint, cluster)?.name;
}

function questionOf({ resets, source, joining, gone }: RecoveryDecision): string {
  const joins = joining.length === 0 ? '' : `, and lets ${listed(joining)} join again`;
  const lost = listed(gone.map(({ host }) => host));
  return [
    resets
      ? `This stops the servers, resets etcd to the data of ${source}${joins}.`
      : `This continues with the data of ${source}${joins}.`,
    "Pods keep running, and k3s' present datastore is kept aside.",
    ...(gone.length === 0
      ? []
      : [
          `${lost} must be off, and stay off: a machine that is only cut off from the network continues with its own data.`,
        ]),
  ].join(' ');
}
