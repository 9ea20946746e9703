import { declareError } from '../../core/declare-error.ts';
import { nameList } from '../../core/wording.ts';

export const dangerNotPlanned = declareError('DANGER_NOT_PLANNED', {
  explanation:
    'The hosts changed after the plan was approved, and the run would now make a dangerous change that the plan did not list.',
  message: ({ dangers }: { dangers: readonly string[] }) =>
    `stopped before a change that the approved plan did not name: ${dangers.join('; ')}`,
  fix: 'Make a new plan by running the command again: it names this change, if that is still needed.',
  example: { dangers: ['remove /var/lib/app and all below it'] },
});

export const deletionNotConfirmed = declareError('DATA_WOULD_BE_DELETED', {
  explanation:
    'A change would delete volumes of applications. Approving a plan does not allow that: it needs the name of the cluster, and for a removal also --delete-volumes.',
  message: ({ data }: { data: readonly string[] }) =>
    `stopped before deleting ${nameList(data)}, which needs the name of the cluster`,
  fix: 'The data is still there. To keep it, take back the change that deletes it: --check shows that change. To delete it, run the command for this cluster alone, with --confirm and its name.',
  library: {
    fix: 'The data is still there. To keep it, take back the change that deletes it. To delete it, set the option clusterName.',
  },
  example: { data: ['the claim shop/data-db-0'] },
});
