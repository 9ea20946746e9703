import * as airgap from '../airgap/error-codes.ts';
import * as ansibleConfig from '../ansible/config/error-codes.ts';
import * as ansibleFacts from '../ansible/facts/error-codes.ts';
import * as ansibleInventory from '../ansible/inventory/error-codes.ts';
import * as ansibleJinja from '../ansible/jinja/error-codes.ts';
import * as ansiblePlaybook from '../ansible/playbook/error-codes.ts';
import * as ansibleSteps from '../ansible/steps/error-codes.ts';
import * as clusters from '../clusters/error-codes.ts';
import * as core from '../core/error-codes.ts';
import { groupBy } from '../core/grouping.ts';
import * as engineActions from '../engine/actions/error-codes.ts';
import * as engineApproval from '../engine/approval/error-codes.ts';
import * as engine from '../engine/error-codes.ts';
import * as engineHosts from '../engine/hosts/error-codes.ts';
import * as engineHttp from '../engine/http/error-codes.ts';
import * as engineLocks from '../engine/locks/error-codes.ts';
import * as engineRolling from '../engine/rolling/error-codes.ts';
import * as engineTasks from '../engine/tasks/error-codes.ts';
import * as engineTransfer from '../engine/transfer/error-codes.ts';
import * as gitopsDrift from '../gitops/drift/error-codes.ts';
import * as gitopsSavedPlan from '../gitops/saved-plan/error-codes.ts';
import * as k3sAddons from '../k3s/addons/error-codes.ts';
import * as k3sAirgap from '../k3s/airgap/error-codes.ts';
import * as k3sAllSteps from '../k3s/all-steps/error-codes.ts';
import * as k3sApiVip from '../k3s/api-vip/error-codes.ts';
import * as k3sBackups from '../k3s/backups/error-codes.ts';
import * as k3sCharts from '../k3s/charts/error-codes.ts';
import * as k3sCheckout from '../k3s/checkout/error-codes.ts';
import * as k3sDisk from '../k3s/disk/error-codes.ts';
import * as k3sDrain from '../k3s/drain/error-codes.ts';
import * as k3sFacts from '../k3s/facts/error-codes.ts';
import * as k3sHistory from '../k3s/history/error-codes.ts';
import * as k3sHost from '../k3s/host/error-codes.ts';
import * as k3sInventoryCharts from '../k3s/inventory/charts/error-codes.ts';
import * as k3sInventory from '../k3s/inventory/error-codes.ts';
import * as k3sInventoryTechnoTim from '../k3s/inventory/techno-tim/error-codes.ts';
import * as k3sKubeconfig from '../k3s/kubeconfig/error-codes.ts';
import * as k3sLoad from '../k3s/load/error-codes.ts';
import * as k3sManifests from '../k3s/manifests/error-codes.ts';
import * as k3sNetworkProbe from '../k3s/network/probe/error-codes.ts';
import * as k3sNode from '../k3s/node/error-codes.ts';
import * as k3sNodeView from '../k3s/node-view/error-codes.ts';
import * as k3sOperation from '../k3s/operation/error-codes.ts';
import * as k3sPlanner from '../k3s/planner/error-codes.ts';
import * as k3sPreflight from '../k3s/preflight/error-codes.ts';
import * as k3sRecovery from '../k3s/recovery/error-codes.ts';
import * as k3sRemoval from '../k3s/removal/error-codes.ts';
import * as k3sRestore from '../k3s/restore/error-codes.ts';
import * as k3sRollback from '../k3s/rollback/error-codes.ts';
import * as k3sRotation from '../k3s/rotation/error-codes.ts';
import * as k3sRules from '../k3s/rules/error-codes.ts';
import * as k3sSnapshots from '../k3s/snapshots/error-codes.ts';
import * as k3sStatus from '../k3s/status/error-codes.ts';
import * as k3sUpgrade from '../k3s/upgrade/error-codes.ts';
import * as k3sVolumes from '../k3s/volumes/error-codes.ts';
import * as k3sWorkloads from '../k3s/workloads/error-codes.ts';
import * as library from '../library/error-codes.ts';
import * as queue from '../queue/error-codes.ts';
import * as ssh from '../ssh/error-codes.ts';
import * as tryCluster from '../try/error-codes.ts';
import type { ExplainedCode } from '../ui/explanation-text.ts';
import * as validate from '../validate/error-codes.ts';
import * as cliCommands from './commands/error-codes.ts';
import * as cli from './error-codes.ts';
import * as cliSingleFile from './single-file/error-codes.ts';

/** Every `error-codes.ts` of the sources. */
const features = [
  airgap,
  ansibleConfig,
  ansibleFacts,
  ansibleInventory,
  ansibleJinja,
  ansiblePlaybook,
  ansibleSteps,
  cliCommands,
  cli,
  cliSingleFile,
  clusters,
  core,
  engineActions,
  engineApproval,
  engine,
  engineHosts,
  engineHttp,
  engineLocks,
  engineRolling,
  engineTasks,
  engineTransfer,
  gitopsDrift,
  gitopsSavedPlan,
  k3sAddons,
  k3sAirgap,
  k3sAllSteps,
  k3sApiVip,
  k3sCharts,
  k3sCheckout,
  k3sDisk,
  k3sDrain,
  k3sFacts,
  k3sHistory,
  k3sVolumes,
  k3sBackups,
  k3sHost,
  k3sInventoryCharts,
  k3sInventory,
  k3sInventoryTechnoTim,
  k3sKubeconfig,
  k3sLoad,
  k3sManifests,
  k3sNetworkProbe,
  k3sNode,
  k3sNodeView,
  k3sOperation,
  k3sPlanner,
  k3sPreflight,
  k3sRemoval,
  k3sRotation,
  k3sRules,
  k3sSnapshots,
  k3sRestore,
  k3sRollback,
  k3sRecovery,
  k3sStatus,
  k3sUpgrade,
  k3sWorkloads,
  library,
  queue,
  ssh,
  tryCluster,
  validate,
] as const;

type DeclarationsOf<Feature> = Feature extends unknown ? Feature[keyof Feature] : never;
type AnyDeclaration = DeclarationsOf<(typeof features)[number]>;

declare module '../core/declare-error.ts' {
  interface ErrorRegistry {
    readonly code: AnyDeclaration['code'];
  }
}

const mostExamples = 4;

/** Every code of an error or a warning, sorted, for `fleet explain` and docs/reference/errors.md. The build inlines the result. */
export const errorCodes: readonly ExplainedCode[] = groupBy(
  features.flatMap((feature): AnyDeclaration[] =>
    Object.entries<AnyDeclaration>(feature)
      .sort(byName)
      .map(([, one]) => one),
  ),
  ({ code }) => code,
)
  .map(explained)
  .sort((a, b) => (a.code < b.code ? -1 : 1));

/** Test runners list the exports of a module in another order than Node. */
function byName([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : 1;
}

function explained(wordings: readonly [AnyDeclaration, ...AnyDeclaration[]]): ExplainedCode {
  const [{ code, explanation, advice }] = wordings;
  const examples = wordings
    .toSorted((a, b) => Number(a.isVariant) - Number(b.isVariant))
    .slice(0, mostExamples)
    .map((wording) => wording.example());
  return {
    code,
    meaning: explanation,
    messages: [...new Set(examples.map(({ message }) => unwrapped(message)))],
    fixes: [
      ...new Set([advice, ...examples.map(({ fix }) => fix)].flatMap((fix) => fix ?? []).map(unwrapped)),
    ],
  };
}

function unwrapped(text: string): string {
  return text.replace(/\s+/g, ' ');
}
