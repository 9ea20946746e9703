import { declareError } from '../../core/declare-error.ts';
import { nameList } from '../../core/wording.ts';

const MOST_DIFFERENCES = 20;

/** @param planCommand makes the plan again; a worker, which has no plan file, does not know it */
function revertOrPlanAgain({ planCommand }: { planCommand: string | undefined }): string {
  return `Revert the differences and run it again, or save a new plan and have it approved${planCommand === undefined ? '.' : `: ${planCommand}`}`;
}

export const planStale = declareError('PLAN_STALE', {
  explanation:
    'The hosts, the inventory or its files have changed since the plan was saved. Nothing was changed.',
  message: ({ differences }: { differences: readonly string[]; planCommand: string | undefined }) => {
    const shown = differences.slice(0, MOST_DIFFERENCES);
    const more = differences.length - shown.length;
    return [
      'the saved plan is stale:',
      ...shown.map((one) => `- ${one}`),
      ...(more === 0 ? [] : [`- and ${more} more`]),
    ].join('\n');
  },
  fix: revertOrPlanAgain,
  example: {
    differences: ["the cluster's token has changed"],
    planCommand: 'fleet plan --inventory inventory.yml --out lab.plan',
  },
});

export const planStaleForSomeClusters = planStale.variant<{ planCommand: string }>({
  message: 'the saved plan is stale for some clusters, and no cluster was changed',
  fix: revertOrPlanAgain,
  example: { planCommand: 'fleet plan --inventory clusters --all --out shops.plan' },
});

export const planNotSaved = declareError('PLAN_NOT_SAVED', {
  explanation: '`fleet plan --out` saves only a complete plan, and a host or a cluster has failed.',
  message: ({ path, failedClusters }: { path: string; failedClusters?: readonly string[] }) =>
    `${path} was not written, because ${failedClusters === undefined ? 'the plan has errors' : `there are errors in ${nameList(failedClusters)}`}`,
  fix: 'Fix the errors and run it again.',
  example: { path: 'lab.plan' },
});

export const notASavedPlan = declareError('PLAN_UNREADABLE', {
  explanation: 'The file was not written by `fleet plan --out`, or is truncated or damaged.',
  message: ({ path }: { path: string }) => `${path} is not a saved plan`,
  fix: 'Name a file that `fleet plan --out FILE` wrote. An inventory is named with -i.',
  example: { path: 'inventory.yml' },
});

const fetchPlanAgain = 'Fetch it again, or save a new one with `fleet plan --out FILE`.';

export const planTruncated = notASavedPlan.variant({
  message: ({ path }: { path: string }) => `the plan ${path} is damaged: it is truncated`,
  fix: fetchPlanAgain,
  example: { path: 'lab.plan' },
});

export const planDamaged = notASavedPlan.variant({
  message: ({ path, reason }: { path: string; reason: string }) => `the plan ${path} is damaged: ${reason}`,
  fix: fetchPlanAgain,
  example: { path: 'lab.plan', reason: '/salt must be string' },
});

interface PlanFormat {
  /** The version of fleet. */
  readonly fleet: string;
  readonly format: string;
}

export const planOfOtherFormat = declareError('PLAN_FORMAT', {
  explanation: 'Another version of fleet has saved the plan, in a format that this one cannot read.',
  message: ({ path, saved, known }: { path: string; saved: PlanFormat; known: PlanFormat }) =>
    `${path} was saved by fleet ${saved.fleet} in format ${saved.format}, and fleet ${known.fleet} reads up to format ${known.format}`,
  fix: ({ saved }) => `Use fleet ${saved.fleet} for it, or save a new plan with this one.`,
  example: {
    path: 'lab.plan',
    saved: { fleet: '2.0.0', format: '3' },
    known: { fleet: '1.0.0', format: '2' },
  },
});
