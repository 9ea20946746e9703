import { usageError } from '../core/errors.ts';
import { oneLine } from '../core/wording.ts';
import type { ClusterRun } from '../k3s/operation/cluster-run.ts';
import { driveAfterQuestion, driveApply } from '../k3s/operation/run.ts';
import type { Invocation } from './command.ts';
import type { ExitCode } from './exit-codes.ts';
import { ask, canAsk } from './prompt.ts';

/** Shows the plan, asks for the name of the cluster, and applies the plan. With `--confirm` it applies without a plan. */
export async function driveConfirming(
  invocation: Invocation,
  run: ClusterRun,
  what: string,
  warning: string,
): Promise<ExitCode> {
  const { settings, flags } = invocation;
  const confirmed = (): Promise<void> => confirmCluster(invocation, run.clusterName, what, warning);
  const asks = flags.text('confirm') === undefined && !settings.yes && canAsk();
  if (asks) return driveAfterQuestion(invocation, run, () => confirmed().then(() => true));
  await confirmed();
  return driveApply({ ...invocation, settings: { ...settings, yes: true } }, run);
}

/**
 * Asks the user to type the name of the cluster, so that the wrong one is not destroyed.
 * @param what what fleet is about to do, for the error without a terminal: `fleet reset destroys a cluster`
 * @param warning shown before the question
 * @throws FleetError NOBODY_TO_ASK or WRONG_CLUSTER
 */
async function confirmCluster(
  { settings, flags, console }: Invocation,
  clusterName: string,
  what: string,
  warning: string,
): Promise<void> {
  const given = flags.text('confirm');
  if (given === undefined && (settings.yes || !canAsk())) {
    throw usageError({
      code: 'NOBODY_TO_ASK',
      message: `${what}, so it needs the name of the cluster`,
      fix: `Add --yes --confirm ${clusterName}`,
    });
  }
  if (given === undefined) console.note(warning);
  const answer = given ?? (await ask(`Type the name of the cluster (${oneLine(clusterName)}) to continue`));
  if (answer !== clusterName) {
    throw usageError({
      code: 'WRONG_CLUSTER',
      message: `the cluster is called ${JSON.stringify(clusterName)}, not ${JSON.stringify(answer)}; nothing was changed`,
      fix: 'Check that this is the right inventory.',
    });
  }
}
