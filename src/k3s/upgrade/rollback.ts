import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { amended, type ProblemTexts } from '../../core/declare-error.ts';
import type { Problem } from '../../core/errors.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { ask } from '../../engine/fact.ts';
import { change, type Plan, unchanged } from '../../engine/step.ts';
import { imagesFolderOf } from '../airgap/needs.ts';
import { type EtcdHealth, etcdHealth } from '../facts/etcd-health.ts';
import { restoreImages } from '../facts/images.ts';
import type { InUse } from '../facts/in-use.ts';
import { configPartsFolder, type Kept, kept } from '../facts/kept.ts';
import { keptFleetConfig, keptQuotaBytes } from '../facts/kept-config.ts';
import { ownFileFunctions, readRecord } from '../facts/own-files.ts';
import { sameContentFunction } from '../facts/same-content.ts';
import type { ServerData } from '../facts/server-data.ts';
import { writtenRecord } from '../facts/written-files.ts';
import { startFailed, startTimedOut } from '../node/error-codes.ts';
import { createsSecondCluster } from '../node/member-data.ts';
import type { ObservedNodes } from '../node/own-node.ts';
import { nodeIsReady, nodeWait, serverToAsk, withReadyNode } from '../node/readiness.ts';
import { restoreLabels } from '../node/selinux-labels.ts';
import { startAction, startWait } from '../node/service.ts';
import { failureHeading, failureText } from '../node/start-failure.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode, observedNodeName } from '../node-view/node.ts';
import { askNodes, askServerData, askService } from '../node-view/queries.ts';
import { writtenSettings } from '../node-view/written-settings.ts';
import { configOf } from '../rules/config-text.ts';
import { quotaOf } from '../rules/etcd-quota.ts';
import { binaryPath, configFolder, formerAgentUnit, keptFolder } from '../rules/paths.ts';
import { inputIn, inputNames } from '../rules/startup-inputs.ts';
import { nodeCheckFailed } from '../workloads/error-codes.ts';
import { linkBinary } from './keep.ts';

interface Observed extends ObservedNodes {
  readonly data: ServerData;
  readonly service: InUse;
  readonly kept: Kept | undefined;
  readonly keptConfig: string | undefined;
  readonly keptQuotaBytes: number;
  readonly etcd: EtcdHealth | undefined;
}

const args = argumentsOf([], {
  failure: text('The reason for the rollback. It is also reported if the rollback fails.'),
});

/** The rejected configuration stays here for inspection. */
export const rejectedFolder = `${keptFolder}/rejected`;

/**
 * For the `rescue` of a block that changes a node: restores the last working files, restarts k3s and waits until it is
 * ready.
 */
export const k3sRollbackStep = k3sStep<typeof args, Observed>({
  name: 'k3s_rollback',
  nodeEffect: 'restart',
  k3s: { report: { errorsFrom: 'start' } },
  summary:
    'If the node is unhealthy with the files on disk, the files that k3s_keep saved are restored, and the step waits until the node is Ready (and its etcd member votes). Nothing changes if the node is healthy, if nothing is saved, if etcd exceeds the quota in these files, or if a server without etcd data would create a second cluster with them.',
  does: 'roll back k3s',
  args,
  examples: ['- k3s_rollback:\n', '- k3s_rollback:\n    failure: "{{ ansible_failed_result.msg }}"\n'],
  look(_args, host) {
    const node = k3sNode(host);
    return {
      service: askService(node),
      kept: ask(kept(node.role, node.settings.systemdDir)),
      keptConfig: ask(keptFleetConfig),
      keptQuotaBytes: ask(keptQuotaBytes),
      etcd: ask(etcdHealth(node.settings.k3sServerLocation)),
      data: askServerData(node),
      ...askNodes(node),
    };
  },
  plan(observed, { failure }, host): Plan<Observed> {
    const node = k3sNode(host);
    const { service } = observed;
    const name = observedNodeName(node, observed.hostName);
    if (observed.kept === undefined) return unchanged('nothing is saved, because k3s was never healthy here');
    const { differs, version, invocation } = observed.kept;
    if (differs.length === 0) return unchanged('the files on disk are the saved ones');
    const saved = { args: [], env: new Map(), configs: [configOf(observed.keptConfig)] };
    if (createsSecondCluster(node, observed.data, saved))
      return unchanged(`${name} has no etcd data, so with the saved files it would create a second cluster`);
    if (hasOutgrownKeptQuota(observed, quotaOf(writtenSettings(node))))
      return unchanged('etcd exceeds the quota in the saved files');
    const failedCheck = nodeCheckFailed.detailsOf(host.rescued ?? {});
    if (failedCheck?.staysAt !== undefined) return unchanged('the minor version of k3s or etcd has changed');
    const answer = observed.nodes.get(serverToAsk(node, host.name, observed.nodes));
    const isReady = nodeIsReady(node, name, answer, false, service);
    if (
      failedCheck === undefined &&
      service.state === 'active' &&
      service.newerThanStart.length === 0 &&
      isReady === true
    )
      return unchanged(`${name} is healthy with the files on disk`);
    // No restart is needed if the process that was healthy with the saved files is still running.
    const restarts = service.state !== 'active' || service.invocation !== invocation;
    const putBack: Action = {
      kind: 'run',
      what: `put back what ran well before (${version})`,
      danger: 'none',
      script: sh`${putBackScript(differs, restarts)}
[ ! -e ${formerAgentUnit} ] || systemctl enable --quiet k3s-node.service
${restoreImages(imagesFolderOf(node), version)}
${restoreLabels(node.settings)} || :`,
    };
    return change(
      `${name} was healthy before ${differs.join(', ')} changed`,
      restarts
        ? [
            putBack,
            startAction(node, true),
            afterFailure(startWait(node, service), failure, host.rescued),
            afterFailure(nodeWait(node, name), failure, host.rescued),
          ]
        : [putBack],
      {
        does: [rollbackPhrase(observed.kept)],
        touches: ['file:*', 'content:*', 'digest:*', 'k3s:binary', 'k3s:installation:*', 'k3s:images:*'],
        after: {
          service: { ...service, state: 'active', newerThanStart: [] },
          kept: { ...observed.kept, differs: [] },
          nodes: withReadyNode(node, name, observed.nodes),
        },
        result: () => ({ put_back: differs, version }),
      },
    );
  },
});

/** With its previous quota the member would not start, and its alarm would forbid all writes to the cluster. */
function hasOutgrownKeptQuota({ etcd, keptQuotaBytes }: Observed, quotaBytes: number): boolean {
  return keptQuotaBytes < quotaBytes && (etcd?.fault === 'full' || (etcd?.sizeBytes ?? 0) >= keptQuotaBytes);
}

function rollbackPhrase({ differs, version, isSameVersion }: Kept): string {
  const others = differs.filter((path) => path !== binaryPath).map(inputIn);
  const hasBinary = differs.includes(binaryPath);
  if (hasBinary && isSameVersion !== true && version !== '')
    return `roll back k3s to ${version}${others.length === 0 ? '' : ` with its previous ${inputNames(others)}`}`;
  return `roll back the ${inputNames(hasBinary ? ['binary', ...others] : others)} of k3s`;
}

/** Adds the original failure to the error of a wait, and not to the lines that are shown while waiting. */
function afterFailure(wait: Action, failure: string | undefined, cause: Problem | undefined): Action {
  if (wait.kind !== 'wait' || failure === undefined) return wait;
  return {
    ...wait,
    what: `${wait.what} as before the change`,
    fault: (reason, standard) => {
      const again = wait.fault?.(reason, standard) ?? standard;
      // A playbook may pass another text than the rescued error.
      const original = (cause?.message === failure ? briefStartFailure(cause, again) : undefined) ?? failure;
      const problem = amended(again, ({ message, fix }) => ({
        message: `the previous files were restored, but ${message}\nthe change had failed: ${original}`,
        fix,
      }));
      return { ...problem, cause };
    },
  };
}

/** A failed start without its log, and without a reason that the start after the rollback repeats. `undefined` for other errors. */
function briefStartFailure(first: ProblemTexts, again: ProblemTexts): string | undefined {
  const timeout = startTimedOut.detailsOf(first);
  if (timeout !== undefined) return startTimedOut({ ...timeout, log: { messages: [] } }).message;
  const start = startFailed.detailsOf(first);
  if (start === undefined) return undefined;
  const heading = failureHeading(start.stage);
  const isRepeated = startFailed.detailsOf(again)?.failure.logged === start.failure.logged;
  return isRepeated ? heading : `${heading}\n${failureText(start.failure)}`;
}

/**
 * @param refreshMtime gives the files a new timestamp, so that k3s is restarted even if this run is interrupted; otherwise they
 * keep their timestamps, because the running process has read them
 */
function putBackScript(paths: readonly string[], refreshMtime: boolean): ShellScript {
  const files = paths.filter((path) => path !== binaryPath);
  return sh`${ownFileFunctions}
${readRecord}
${sameContentFunction}
set -e; umask 077
kept=${keptFolder}; from="$kept/$(cat "$kept/current")"; rejected=${rejectedFolder}
rm -rf "$rejected"; mkdir "$rejected"
for path in ${files}; do
  if [ -f "$path" ]; then mkdir -p "$rejected\${path%/*}"; cp -p "$path" "$rejected$path"; fi
  case $path in ${configPartsFolder}/*) kind_of drop_ins "\${path##*/}" ;; ${configFolder}/*) kind_of settings "\${path##*/}" ;; *) kind=file ;; esac
  # A link stays if fleet has written its target, or if that needs no change.
  to=$path
  if [ -L "$path" ] && [ -f "$path" ] && [ -f "$from/files$path" ]; then
    if grep -qsxF "$(sha256sum "$path")" ${writtenRecord}; then to=$(readlink -f "$path")
    elif same_content "$path" "$from/files$path"; then continue; fi
  fi
  # The next rollback deletes the copy above, so that a file or link of the user stays beside its place, where k3s does not read it.
  if [ -L "$to" ] || { [ -e "$path" ] && [ "$kind" != file ] && ! is_recorded "$path"; }; then
    cp -Pp "$path" "$path.rejected-$(date +%s)"
  fi
  if [ -f "$from/files$path" ]; then
    mkdir -p "\${path%/*}"; temporary="\${to%/*}/.fleet-kept~"
    cp -p "$from/files$path" "$temporary"; ${refreshMtime ? sh`touch "$temporary"` : sh`:`}
    sync "$temporary" 2> /dev/null || sync
    mv -f "$temporary" "$to"
  else rm -f "$path"; fi
done
${refreshMtime ? sh`:` : sh`touch -c -r "$from/files"${configPartsFolder} ${configPartsFolder} 2> /dev/null || true`}
${
  paths.includes(binaryPath)
    ? sh`temporary=${`${binaryPath.slice(0, binaryPath.lastIndexOf('/'))}/.fleet-kept~`}; rm -f "$temporary"
${linkBinary(sh`"$from/k3s"`, sh`"$temporary"`)}
${refreshMtime ? sh`touch "$temporary"; touch -r "$temporary" "$from/k3s"` : sh`:`}
sync "$temporary" 2> /dev/null || sync
mv -f "$temporary" ${binaryPath}`
    : sh`:`
}`;
}
