import { relative } from 'node:path';
import { clusterMatcher } from '../clusters/choose.ts';
import type { Member } from '../clusters/member.ts';
import { statusOfMember } from '../clusters/member-status.ts';
import { type Inventory, inventoriesIn, membersIn, type ReadOptions } from '../clusters/read-members.ts';
import { type MemberOperation, runOnMember } from '../clusters/run-on-member.ts';
import { FleetError, FleetErrors } from '../core/errors.ts';
import { portablePath } from '../core/local-system.ts';
import { kept } from '../core/once-per.ts';
import { Redactor } from '../core/secrets/secret.ts';
import { Approval } from '../engine/approval/approval.ts';
import { originOf } from '../engine/event.ts';
import { driftOfMember } from '../gitops/drift/check-drift.ts';
import type { PlannedCluster } from '../gitops/saved-plan/format.ts';
import { applyPlanned, planToSave } from '../gitops/saved-plan/several-clusters.ts';
import type { ChangedFiles } from '../k3s/checkout/changed-files.ts';
import { changedFileOf } from '../k3s/checkout/used-files.ts';
import { loadCluster } from '../k3s/load/load-cluster.ts';
import type { OperationNotice } from '../k3s/operation/context.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import { maskProblem } from '../k3s/operation/quoted-secrets.ts';
import { applyCluster, planChanges, type UpOptions } from '../k3s/up/up.ts';
import { upgradeCluster } from '../k3s/upgrade/upgrade.ts';
import type { Tree } from './checkout.ts';
import { pathsIn } from './commit.ts';
import { clusterNotServed, commitOutdated } from './error-codes.ts';
import { failureOf, type Job, type PerformJob, type Tip } from './job.ts';
import { changedCommonFile, changesUpTo } from './outdated.ts';

/** Runs jobs on the inventories of a tree, which is the working directory. @param options the worker's own */
export function performerIn(tree: Tree, inventory: InventoryOptions, options: UpOptions): PerformJob {
  const pathOf = pathsIn(tree.root);
  let inventories: Promise<ReadonlyMap<string, Inventory>> | undefined;
  const changesByTip = new Map<string, Promise<ChangedFiles>>();

  /** Reads one inventory, not thousands. */
  const memberOf = async (job: Job, changed?: ChangedFiles): Promise<Member> => {
    inventories ??= Promise.all(inventory.sources.map((source) => inventoriesIn(source))).then(
      (found) => new Map(found.flat().map((one) => [pathOf(one.path), one])),
    );
    const found = (await inventories).get(job.inventory);
    const reading: ReadOptions = {
      checks: false,
      tolerates: [],
      changedFileOf: changed && ((fleet, cluster) => changedFileOf(fleet, cluster, changed)),
    };
    const members = found ? await membersIn(inventory, found, reading) : [];
    FleetErrors.throwIfAny(members.flatMap(({ errors }) => errors));
    const member = clusterMatcher(members)(inventory.cluster ?? 'all').find(
      ({ name }) => name === job.cluster,
    );
    if (member !== undefined) return member;
    throw new FleetError(clusterNotServed({ cluster: job.cluster, inventory: job.inventory }));
  };

  /** @throws FleetError COMMIT_OUTDATED if a file of the cluster is different at the tip */
  const currentMemberOf = async (job: Job, tip: Tip | undefined): Promise<Member> => {
    if (tip === undefined || tip.commit === job.commit) return memberOf(job);
    const changed = await kept(changesByTip, tip.commit, () => changesUpTo(tip, tree));
    const member = await memberOf(job, changed);
    const file = member.changedFile ?? changedCommonFile(inventory, changed);
    if (file === undefined) return member;
    const { cluster, commit } = job;
    throw new FleetError(commitOutdated({ cluster, commit, tip, file: portablePath(relative('.', file)) }));
  };

  return async (job, { emit, signal, tip }) => {
    try {
      const { operation, wave, approval, invocation } = job;
      const isQuery = operation === 'status' || operation === 'drift';
      const kind = isQuery ? 'query' : wave === undefined || operation === 'plan' ? 'plan' : 'change';
      let redactor = new Redactor();
      // Nobody uses the kubeconfig of a worker, and a plan must not depend on which worker makes it.
      const own = {
        ...options,
        skipTags: ['kubeconfig'],
        diff: job.diff,
        verbose: job.verbose,
        // A newer commit may be applied between the fetch and the lock, and the tree has a detached HEAD.
        refuseOlderCommit: true,
      };
      const member = await currentMemberOf(job, tip);
      const { result, details } = await runOnMember(member, operationOf(job, own, tree), {
        pass: { kind, command: operation, inventory },
        observer: {
          started: (_name, known) => {
            redactor = known;
          },
          event: (_name, event) => emit(event),
          ended: () => {},
        },
        signal,
        approval: approval && new Approval([], approval),
        invocation,
      });
      const { state, versions, nodes, drift, fault } = result.row;
      return {
        ...result,
        row: redactor.maskDeep({ state, versions, nodes, drift, fault }, originOf),
        notices: details.notices.map((notice) => masked(notice, redactor)),
      };
    } catch (error) {
      return failureOf(error);
    }
  };
}

/** The same operations as a command without a queue runs. */
function operationOf(job: Job, options: UpOptions, { root }: Tree): MemberOperation<unknown> {
  const { operation, salt = '', saved, baseline, waitMs } = job;
  const { forks, skipTags } = options;
  if (operation === 'status')
    return (target, context) =>
      statusOfMember({ waitMs, forks, skipTags, timeoutMs: target.inventory.connection?.timeoutMs })(
        target,
        context,
      );
  if (operation === 'drift') return driftOfMember({ salt, baseline, forks, checkout: root });
  if (operation === 'plan' && salt !== '') return planToSave({ ...options, salt });
  if (operation === 'up' && saved !== undefined)
    return applyPlanned({ ...options, salt, saved: saved as unknown as PlannedCluster });
  const run = { up: applyCluster, upgrade: upgradeCluster, plan: planChanges }[operation];
  return async ({ inventory, approval }, context) =>
    run(await loadCluster(inventory, context), { ...options, ...approval }, context);
}

function masked(notice: OperationNotice, redactor: Redactor): OperationNotice {
  return notice.kind === 'note'
    ? { kind: 'note', message: redactor.mask(notice.message, 'own') }
    : { kind: 'notice', warning: maskProblem(notice.warning, redactor) };
}
