import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { compilePlaybook } from '../../../src/ansible/playbook/compile.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { Fleet } from '../../../src/engine/fleet.ts';
import type { Task } from '../../../src/engine/play.ts';
import { allEntries } from '../../../src/engine/tasks/entries.ts';
import { allSteps, stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { inputVariables, type OperationInputs } from '../../../src/k3s/inventory/operation-inputs.ts';
import { planFor, requests, variablesFor } from '../restore/rules/restore-requests.ts';
import { nodesOf } from '../rules/inventory-of.ts';

/** The playbooks that a command runs. All others are imported by these. */
export const operationPlaybooks = [
  ...['reboot', 'remove', 'repair', 'reset', 'restart', 'restore', 'restore-nodes', 'restore-volumes'],
  ...['rotate-ca', 'rotate-certs', 'rotate-encryption-keys', 'rotate-token'],
  ...['site', 'start', 'stop', 'system-upgrade', 'upgrade'],
];

const restorePlan = planFor({
  ...requests.rollback,
  newToken: new Secret('the-token-of-a-rotation'),
  snapshotAfterwards: 'after',
});

/** Enough for every task of every playbook, in a cluster with the server `s1` and the agent `a1`. */
export const sampleInputs: OperationInputs = {
  leaving: ['a1'],
  gone: ['a9'],
  staying: ['s1'],
  speaker: ['s1'],
  rotate_on: 's1',
  rotate_note: '',
  restore_plan: restorePlan,
};

/** The tasks of one of fleet's playbooks in their order, each with the name of its play. */
export async function bundledTasks(
  playbook: string,
  fleet?: Fleet,
): Promise<readonly (Task & { readonly play: string })[]> {
  const plays = await compilePlaybook(bundledPlaybook(playbook), {
    fleet: fleet ?? (await nodesOf({ servers: ['s1', 's2'], agents: ['a1'] }))('s1').fleet,
    extraVars: { ...variablesFor(restorePlan), ...inputVariables(sampleInputs) },
    steps: { allSteps, stepNamed },
  });
  return plays.flatMap(({ name, tasks }) =>
    allEntries(tasks).flatMap((entry) => (entry.kind === 'task' ? { ...entry, play: name } : [])),
  );
}
