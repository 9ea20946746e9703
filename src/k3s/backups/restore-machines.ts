import { join } from 'node:path';
import { FleetError } from '../../core/errors.ts';
import { groupBy } from '../../core/grouping.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { lines } from '../../core/shell.ts';
import { nameList } from '../../core/wording.ts';
import { commandExited } from '../../engine/error-codes.ts';
import { settingsOf } from '../inventory/settings.ts';
import { note, type OperationContext, warn } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import type { RunOutcome } from '../operation/run.ts';
import { agentsLeftOut } from '../recovery/error-codes.ts';
import { type RestoreOutcome, restoreSnapshot } from '../restore/restore.ts';
import { blockPath } from '../volumes/refill-step.ts';
import { formerNodes } from './lost-nodes.ts';
import type { OpenFiles } from './open-files.ts';
import { quietly } from './quietly.ts';
import { joiningHosts, type RestorePlan } from './restore-plan.ts';
import { apply, limitedTo, querying, type Restoring } from './restoring.ts';
import { surveyCluster } from './survey.ts';

/** The stages of a restore that bring back the cluster and its nodes. */

/** Before k3s starts on their nodes, where a pod would begin with an empty directory, which then counts as data. */
export async function blockHostPaths(
  query: HostQueries,
  { needs }: RestorePlan,
  context: OperationContext,
): Promise<void> {
  const blocked = needs.flatMap((need) =>
    need.next === 'restore' &&
    need.copy.saved.isHostPath &&
    need.on?.contents.get(need.volume.path) === 'missing'
      ? { host: need.on.host.name, path: need.volume.path }
      : [],
  );
  for (const onHost of groupBy(blocked, ({ host }) => host)) {
    const [{ host }] = onHost;
    context.onChange?.();
    const script = lines(...onHost.map(({ path }) => blockPath(path)));
    const { code, stderr } = await query.session(host).runBeside(script, { deadlineMs: 60_000 });
    if (code !== 0)
      throw new FleetError({
        ...commandExited({ what: 'reserve the paths of volumes', status: code, output: stderr.trim() }),
        host,
      });
  }
}

export async function resetCluster({ loaded, plan, options, context }: Restoring): Promise<RestoreOutcome> {
  const { path, snapshot, token } = plan.newest;
  const { identityFile, passphrase, forks, gone = [] } = options;
  const lost = plan.machines.filter(({ host, node }) => gone.includes(host.name) || gone.includes(node));
  // Only agents: the plan has refused an unreachable server. One would fail the run after its work is done.
  const away = plan.machines.flatMap((one) => (one.failed && !lost.includes(one) ? one.host.name : []));
  if (away.length > 0) warn(context, agentsLeftOut({ agents: away }));
  // The volumes come later. Until then, their warnings would advise to delete the claims.
  const emit: OperationContext['emit'] = (event) => {
    const isOfVolumes = event.kind === 'warning' && /^VOLUME_(?:DATA_MISSING|WITHOUT_NODE)$/.test(event.code);
    if (!isOfVolumes) context.emit(event);
  };
  return restoreSnapshot(
    loaded,
    {
      snapshot: join(path, snapshot?.name ?? ''),
      tokenFile: join(path, token.name),
      gone: lost.map(({ host }) => host.name),
      away,
      identityFile,
      passphrase,
      forks,
      approved: true,
      clusterName: await loaded.shownName(),
    },
    { ...context, emit },
  );
}

/** The token that opens an external database. `undefined` if the inventory or a server has it, which may be newer. */
export async function databaseToken(
  { loaded, plan }: Restoring,
  files: OpenFiles,
): Promise<Secret | undefined> {
  const { token, isTokenForNew } = settingsOf(plan.server);
  const isOnServer = loaded.cluster().servers.some(({ name }) => plan.newServers?.survivors.includes(name));
  if (!plan.newServers?.hosts.length || isOnServer || (token !== undefined && !isTokenForNew))
    return undefined;
  return files.token(plan.newest);
}

/** The kubeconfig stays as it is, because the database may have another cluster. */
export async function joinServers(restoring: Restoring, token: Secret | undefined): Promise<RunOutcome> {
  const { loaded, plan, context } = restoring;
  const withToken = token === undefined ? loaded : await loaded.withVariables({ token }, context);
  return runUp(restoring, limitedTo(withToken, plan.newServers?.hosts ?? []), ['kubeconfig']);
}

/** Deletes the Nodes of lost machines, and runs `up` for the empty ones. @returns `undefined` if there are neither */
export async function joinMachines(restoring: Restoring): Promise<RunOutcome | undefined> {
  const { loaded, plan, context } = restoring;
  const isReset = plan.snapshotOf !== undefined;
  const { hosts: servers = [], survivors = [] } = plan.newServers ?? {};
  // The restored server lacks what is in no snapshot, and the kubeconfig needs a new one's address.
  const unfinished = isReset || plan.newServers ? [plan.server.name, ...servers, ...survivors] : [];
  if (!plan.finishes && unfinished.length + plan.lostNodes.length + plan.joining.length === 0)
    return undefined;
  const server = plan.server.name;
  const survey =
    plan.survey ??
    (await querying(loaded, context, (query) => surveyCluster(loaded, query, server, plan.all)));
  const { machines } = survey;
  const joining = joiningHosts(machines, survey);
  const present = machines.flatMap(({ host, failed }) => (failed === undefined ? host.name : []));
  const { restore, binding } = plan.identity.shared.operation;
  const inputs = {
    speaker: [server],
    gone: isReset ? [...plan.lostNodes, ...formerNodes(plan.newest, machines, true)] : plan.lostNodes,
    staying: joining.length === 0 ? [] : present.filter((host) => !joining.includes(host)),
  };
  const activity = binding !== undefined && restore === undefined ? 'repair' : 'up';
  const cleared = await quietly(context, (quiet) =>
    apply({ ...restoring, context: quiet }, loaded, { playbook: 'restore-nodes', activity, inputs }),
  );
  const deleted = survey.nodes.map(({ name }) => name).filter((name) => inputs.gone.includes(name));
  if (deleted.length > 0) note(context, `Deleted the Nodes of lost machines: ${nameList(deleted, 12)}.`);
  if (restore === undefined && unfinished.length + joining.length === 0) return cleared;
  // Only a complete `up` finishes an interrupted restore.
  const hosts = isReset || restore === undefined ? [...unfinished, ...joining] : undefined;
  return runUp(restoring, hosts === undefined ? loaded : limitedTo(loaded, hosts));
}

function runUp(
  restoring: Restoring,
  loaded: LoadedCluster,
  skipTags?: readonly string[],
): Promise<RunOutcome> {
  const inputs = { only_joins: true, is_unattended: true };
  return apply(restoring, loaded, { playbook: 'site', activity: 'up', inputs }, skipTags);
}
