import type { ApiFact } from '../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';
import { podsIn } from '../pods/listed-pod.ts';
import { type LabelSelector, selects } from '../rules/selectors.ts';

/** Explains why `kubectl drain` has failed. */

type BudgetObject = ApiObject<
  { readonly selector?: LabelSelector },
  { readonly disruptionsAllowed?: number }
>;

function exhaustedBudget({ metadata: { namespace, name }, spec, status }: BudgetObject) {
  const { selector } = spec ?? {};
  return selector === undefined || status?.disruptionsAllowed !== 0
    ? undefined
    : { namespace, name, selector };
}

/** Which budget protects which pod of a node, because kubectl names only the pod. */
export function blockingBudgets(node: string): ApiFact<readonly string[]> {
  return {
    key: `kubernetes:blocking-budgets:${node}`,
    read: async (api) => {
      const [budgets, pods] = await Promise.all([
        api.list({ path: apiPath('policy/v1', 'poddisruptionbudgets'), pick: exhaustedBudget }),
        api.list(podsIn({ fieldSelector: `spec.nodeName=${node}` })),
      ]);
      return budgets.flatMap(({ namespace, name, selector }) =>
        pods
          .filter((pod) => pod.namespace === namespace && selects(selector, pod.labels))
          .map(
            (pod) =>
              `the PodDisruptionBudget ${namespace}/${name} allows no disruptions, and blocks the eviction of ${pod.name} on ${node}`,
          ),
      );
    },
    unavailable: () => [],
    volatile: true,
  };
}

/** The first that matches kubectl's output applies. */
const fixes: readonly (readonly [RegExp, string])[] = [
  [
    /declare no controller|not managed by/,
    'No controller will recreate these pods: delete them yourself, or set drain_force: true to lose them.',
  ],
  [
    /local storage/,
    'Eviction deletes their emptyDir volumes: move that data, or set drain_delete_emptydir: true.',
  ],
  // Longhorn manages the budgets of its instance managers itself, so adding pods does not help.
  // https://longhorn.io/docs/latest/maintenance/maintenance/#node-drain-policy-recommendations
  [
    /"instance-manager-.*disruption budget/,
    'Longhorn blocks the drain while this node has the last healthy replica of a volume, or an attached volume. Wait for rebuilds, give such volumes a second replica, or set node-drain-policy in Longhorn to block-for-eviction-if-contains-last-replica.',
  ],
  [
    /disruption budget/,
    'Make the PodDisruptionBudget allow a disruption: repair or delete its pods that are not ready, or set its unhealthyPodEvictionPolicy. If all are ready, add a replica, or set drain: false for this host.',
  ],
  [
    /admission webhook/,
    'An admission webhook holds the eviction back: remove the cause that it names, or raise drain_timeout if it needs longer.',
  ],
];

const otherFix =
  'If a pod needs longer to terminate, raise drain_timeout; drain: false leaves the pods of this host alone.';

/** The last line has the fix. @param said by kubectl @param cordon what has become of the cordon */
export function drainFailureText(said: string, budgets: readonly string[], cordon: string): string {
  const last = (count: number, pattern: RegExp): readonly string[] =>
    said
      .split('\n')
      .filter((line) => pattern.test(line))
      .slice(-count);
  return [
    ...new Set([...last(3, /error|cannot/i), ...last(1, /will retry.*admission webhook/)]),
    ...(said.includes('disruption budget') ? budgets : []),
    cordon,
    fixes.find(([pattern]) => pattern.test(said))?.[1] ?? otherFix,
  ].join('\n');
}
