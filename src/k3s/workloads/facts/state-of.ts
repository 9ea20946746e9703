import { groupBy } from '../../../core/grouping.ts';
import type { StringMap } from '../../../kubernetes/api-object.ts';
import { failureText, hasEnded, type ListedPod } from '../../pods/listed-pod.ts';
import type { LastEvent } from '../../pods/pod-events.ts';
import { selects } from '../../rules/selectors.ts';
import type { Budget, Pod, PodHost, Workload, WorkloadState } from '../workload-state.ts';
import { hashSelectors, podsTiedToHash } from './hash-selectors.ts';
import type { ListedNode } from './listed-node.ts';
import type { Controller, ListedBudget, ListedObjects, ListedSet } from './listed-objects.ts';
import { podOf, type Surroundings } from './pod.ts';
import { PodIndex } from './pod-index.ts';
import { allowsSurge, forbidsSurge } from './surge-rules.ts';

/** Joins the listed objects. It runs at each reading, so its work is linear in their number. */

interface OwnedPod {
  readonly pod: Pod;
  readonly labels: StringMap;
  /** Empty without a controller. */
  readonly ownerKind: string;
  /** The UID of its controller, or of the controller of its ReplicaSet. */
  readonly owner: string;
}

interface CoveringBudget {
  readonly budget: ListedBudget;
  readonly covered: readonly OwnedPod[];
}

/** Nothing replaces the pods of these owners, or they end by themselves. A static pod belongs to its Node. */
const withoutReplicas: readonly string[] = ['', 'Job', 'Node'];
const builtInOwners: readonly string[] = [
  ...withoutReplicas,
  'ReplicaSet',
  'ReplicationController',
  'StatefulSet',
  'DaemonSet',
];

/** @param nowS by the clock of the server */
export function stateOf(listed: ListedObjects, nowS: number, lastEvent: LastEvent): WorkloadState {
  const ended = listed.pods
    .filter((pod) => hasEnded(pod) && pod.failureReason !== '')
    .sort((a, b) => a.createdAtS - b.createdAtS);
  const live = listed.pods.filter((pod) => !hasEnded(pod));
  const nodes = hostsOf(listed.nodes, ended);
  const around: Surroundings = {
    nowS,
    lastEvent,
    nodes,
    volumeAffinities: new Map(listed.volumeAffinities),
    sharedClaims: new Set(listed.sharedClaims),
  };
  const setOwners = new Map(listed.replicaSets.map(({ uid, owner }) => [uid, owner.uid]));
  const ownerOf = ({ owner }: ListedPod): string => setOwners.get(owner.uid) || owner.uid;
  const pods = new Map<ListedPod, OwnedPod>(
    live.map((one) => [
      one,
      { pod: podOf(one, around), labels: one.labels, ownerKind: one.owner.kind, owner: ownerOf(one) },
    ]),
  );
  const byOwner = groupsBy(pods.values(), ({ owner }) => owner);
  const evictions = new Map(ended.map((pod) => [ownerOf(pod), failureText(pod)]));
  const index = new PodIndex(live);
  const budgets = listed.budgets.map((budget): CoveringBudget => {
    const { namespace, selector } = budget;
    if (selector === undefined) return { budget, covered: [] };
    const covered = index.candidates(namespace, selector).filter(({ labels }) => selects(selector, labels));
    return { budget, covered: covered.flatMap((one) => pods.get(one) ?? []) };
  });
  const barred = barredPods(listed, budgets, index);
  const controllers = [
    ...listed.deployments,
    ...listed.statefulSets,
    ...listed.daemonSets,
    ...customOwnersOf(listed.replicaSets),
  ];
  const known = new Set(controllers.map(({ uid }) => uid));
  return {
    nodes,
    budgets: budgets.map(budgetOf),
    workloads: [
      ...controllers
        .filter(({ isTerminating }) => !isTerminating)
        .map((controller) => {
          const owned = byOwner.get(controller.uid) ?? [];
          const workload = workloadOf(controller, owned);
          return {
            ...workload,
            lastEviction: evictions.get(controller.uid),
            allowsSurge: allowsSurge(controller, workload.pods, barred),
            provides: owned[0] && serviceOf(owned[0].labels),
          };
        }),
      ...budgets.flatMap((one) => operatorWorkload(one, known, byOwner) ?? []),
    ],
  };
}

function groupsBy<Item>(
  items: Iterable<Item>,
  keyOf: (item: Item) => string,
): ReadonlyMap<string, readonly Item[]> {
  return new Map(groupBy(items, keyOf).map((group) => [keyOf(group[0]), group]));
}

function hostsOf(nodes: readonly ListedNode[], ended: readonly ListedPod[]): ReadonlyMap<string, PodHost> {
  const byNode = groupsBy(ended, ({ node }) => node);
  return new Map(
    nodes.map((node) => {
      const failedPods = (byNode.get(node.name) ?? []).map(({ uid }) => uid);
      return [node.name, { ...node, health: { ...node.health, failedPods } }];
    }),
  );
}

/** The UIDs of the pods that must not be released. */
function barredPods(
  { services, policies }: ListedObjects,
  budgets: readonly CoveringBudget[],
  index: PodIndex,
): ReadonlySet<string> {
  const ofBudgets = hashSelectors(
    budgets.map(({ budget: { namespace, selector = {} } }) => ({ namespace, selector })),
  );
  return new Set([
    ...budgets.flatMap(({ budget, covered }) =>
      forbidsSurge(budget) ? covered.map(({ pod }) => pod.uid) : [],
    ),
    ...podsTiedToHash([...services.flat(), ...policies.flat(), ...(ofBudgets ?? [])], index).map(
      ({ uid }) => uid,
    ),
  ]);
}

/** A budget stands for those of its pods whose owner is not listed. @param known the UIDs of the listed owners */
function operatorWorkload(
  { budget, covered }: CoveringBudget,
  known: ReadonlySet<string>,
  byOwner: ReadonlyMap<string, readonly OwnedPod[]>,
): Workload | undefined {
  const own = covered.filter((one) => !known.has(one.owner) && !withoutReplicas.includes(one.ownerKind));
  if (own.length === 0 && covered.length > 0) return undefined;
  const desired = Math.max(own.length, budget.desired - (covered.length - own.length));
  const isOwn = new Set(own);
  const hasStandby = groupBy(own, ({ owner }) => owner).some((siblings) =>
    byOwner
      .get(siblings[0].owner)
      ?.some(
        (other) =>
          !isOwn.has(other) &&
          other.pod.isAvailable &&
          siblings.some(({ pod }) => pod.node !== other.pod.node),
      ),
  );
  return { ...workloadOf({ ...budget, desired }, own), hasStandby };
}

/** The values of `app.kubernetes.io/name` in the charts of well-known ingress controllers. */
const ingressControllers =
  /^(?:traefik|ingress-nginx|nginx-ingress|haproxy-ingress|kubernetes-ingress|kong|istio-ingressgateway)$/;

function serviceOf(labels: StringMap): Workload['provides'] {
  if (labels['k8s-app'] === 'kube-dns') return 'cluster DNS';
  return ingressControllers.test(labels['app.kubernetes.io/name'] ?? '')
    ? 'the ingress controller'
    : undefined;
}

/** Custom resources are not listed, so each counts as the sum of its ReplicaSets. */
function customOwnersOf(sets: readonly ListedSet[]): readonly Controller[] {
  const active = sets.filter(({ desired, owner }) => desired > 0 && !['', 'Deployment'].includes(owner.kind));
  return groupBy(active, ({ owner }) => owner.uid).map((same) => {
    const [{ owner, namespace, problem }] = same;
    return {
      uid: owner.uid,
      kind: owner.kind,
      name: `${namespace}/${owner.name}`,
      revision: same.map(({ name }) => name).join(' '),
      desired: same.reduce((sum, { desired }) => sum + desired, 0),
      reported: same.reduce((sum, { reported }) => sum + reported, 0),
      problem,
    };
  });
}

function workloadOf(
  { uid, kind, name, revision, desired, reported, problem }: Controller,
  owned: readonly OwnedPod[],
): Workload {
  const pods = owned.map(({ pod }) => pod);
  // A DaemonSet keeps its pod on a node that is not Ready, but no longer counts that node.
  const kept = kind === 'DaemonSet' ? pods.filter(({ isTerminating }) => !isTerminating).length : 0;
  const released = pods.filter(({ isReleased, isAvailable }) => isReleased && isAvailable).length;
  return {
    uid,
    kind,
    name,
    revision,
    desired: Math.max(desired, kept),
    // Nor does it count the pod on a node that has got a taint since. A Deployment does not count a released pod.
    reported: reported + Math.max(0, kept - desired) + (kind === 'Deployment' ? released : 0),
    pods,
    problem,
  };
}

function budgetOf({ budget, covered }: CoveringBudget): Budget {
  return {
    name: budget.name,
    desiredHealthy: budget.desiredHealthy,
    pods: covered.filter(({ ownerKind }) => ownerKind !== 'DaemonSet').map(({ pod }) => pod),
    currentHealthy: budget.reported,
    expectedPods: budget.desired,
    syncFailure: budget.syncFailure,
    hasOperator: budget.hasOwner || covered.some(({ ownerKind }) => !builtInOwners.includes(ownerKind)),
  };
}
