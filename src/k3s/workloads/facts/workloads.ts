import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { globMatcher } from '../../../core/glob.ts';
import { groupBy } from '../../../core/grouping.ts';
import { type ShellScript, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { Answer } from '../../../ssh/connection.ts';
import { kubectlGet } from '../../facts/kubectl-get.ts';
import { lastError } from '../../facts/last-error.ts';
import { unfinishedMove } from '../../facts/nodes.ts';
import { isCreating, isLate, type LastEvent, lastEventsIn, withPodEvents } from '../../facts/pod-events.ts';
import { selects } from '../../rules/selectors.ts';
import type { Budget, Pod, PodHost, Workload, WorkloadState } from '../workload-state.ts';
import { nameOf, type ObjectRow, objectTable } from './columns.ts';
import { listLonghorn, longhornVolumes } from './longhorn.ts';
import { failureText, hasEnded, healthOf } from './node-health.ts';
import { controllerOf, podOf } from './pod.ts';
import { drainBaselineIn } from './rollout-record.ts';
import { allowsSurge, forbidsSurge } from './surge-rules.ts';

export type WorkloadReading = WorkloadState | { readonly unavailable: string };

const resources =
  'deployments.apps,replicasets.apps,statefulsets.apps,daemonsets.apps,poddisruptionbudgets.policy,persistentvolumes,persistentvolumeclaims,nodes,pods';

const listTimeoutS = 60;

/** The status of a pod has several kB and only explains an error, so it is sent for this many pods that are not Ready. */
const mostExplainedPods = 500;

const column = (name: keyof ObjectRow): ShellScript => objectTable.awk(name);

/** Of the pods that have ended, only those are kept that a kubelet has evicted or rejected. */
const trimmed = sh`awk -F '\\t' -v 'OFS=\\t' '
{ pod = ${column('kind')} == "Pod"; ended = pod && (${column('phase')} == "Succeeded" || ${column('phase')} == "Failed") }
ended && ${column('failureReason')} == "" { next }
ended || ${column('kind')} == "ReplicaSet" { ${column('labels')} = ${column('selector')} = ${column('tolerations')} = "" }
pod && (ended || ${column('ready')} == "True" || ++explained > ${mostExplainedPods}) {
  ${column('conditions')} = ${column('containerStatuses')} = ${column('initContainerStatuses')} = ""
}
{ print }'`;

/**
 * Lists the workloads with one request for each of nine resources, however many pods there are, up to four for Longhorn, and
 * the events while a pod is slow to start.
 * @param exempt patterns of `namespace/name`: these workloads are left out
 */
export function workloadsFact(exempt: readonly string[], withLonghorn: boolean): Fact<WorkloadReading> {
  return {
    key: `kubernetes:workloads:${withLonghorn}:${exempt.join(' ')}`,
    sh: sh`{ ${kubectlGet(resources, listTimeoutS)} -A --chunk-size=0 ${objectTable.output}; echo "ended $?"; } | ${trimmed} |
  ${withPodEvents(`${isCreating} && ${isLate(column('createdAtS'))}`)}
echo "now $(date +%s)"
${withLonghorn ? listLonghorn(listTimeoutS) : sh`:`}`,
    parse: (answer) => readingIn(answer, exempt),
    volatile: true,
  };
}

function readingIn({ stdout, stderr, code: last }: Answer, exempt: readonly string[]): WorkloadReading {
  const code = Number(linesOf(stdout, 'ended').at(-1) ?? 1) || last;
  if (code !== 0) return { unavailable: lastError({ stderr, code }) };
  const state = stateOf(objectTable.rows(stdout), Number(linesOf(stdout, 'now')[0]), lastEventsIn(stdout));
  const matchers = exempt.map(globMatcher);
  const workloads = [...state.workloads, ...longhornVolumes(stdout)].filter(
    ({ name }) => !matchers.some((is) => is(name)),
  );
  return { ...state, workloads };
}

interface OwnedPod {
  readonly pod: Pod;
  readonly labels: ObjectRow['labels'];
  /** Empty without a controller. */
  readonly ownerKind: string;
  /** The UID of its controller, or of the controller of its ReplicaSet. */
  readonly owner: string;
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

function stateOf(rows: readonly ObjectRow[], nowS: number, lastEvent: LastEvent): WorkloadState {
  const ofKind = (...kinds: readonly string[]): readonly ObjectRow[] =>
    rows.filter(({ kind }) => kinds.includes(kind));
  const ended = ofKind('Pod')
    .filter(hasEnded)
    .sort((a, b) => (a.createdAtS ?? 0) - (b.createdAtS ?? 0));
  const nodes = new Map(ofKind('Node').map((row) => [row.name, nodeOf(row, ended)]));
  const volumes = new Map(
    ofKind('PersistentVolume').flatMap((row) =>
      row.phase === 'Released' ? [] : [[row.claim, row] as const],
    ),
  );
  const claims = new Map(ofKind('PersistentVolumeClaim').map((row) => [`${row.namespace} ${row.name}`, row]));
  const setOwners = new Map(ofKind('ReplicaSet').map((row) => [row.uid, controllerOf(row).uid]));
  const ownerOf = (row: ObjectRow): string => setOwners.get(controllerOf(row).uid) || controllerOf(row).uid;
  const pods = ofKind('Pod')
    .filter((row) => !hasEnded(row))
    .map(
      (row): OwnedPod => ({
        pod: podOf(row, { nowS, nodes, volumes, claims, lastEvent }),
        labels: row.labels,
        ownerKind: controllerOf(row).kind,
        owner: ownerOf(row),
      }),
    );
  const byOwner = new Map(groupBy(pods, ({ owner }) => owner).map((group) => [group[0].owner, group]));
  const evictions = new Map(ended.map((row) => [ownerOf(row), failureText(row)]));
  const controllers = [
    ...ofKind('Deployment', 'StatefulSet', 'DaemonSet'),
    ...customOwnersOf(ofKind('ReplicaSet')),
  ];
  const known = new Set(controllers.map(({ uid }) => uid));
  const budgets = ofKind('PodDisruptionBudget')
    // Longhorn deletes and creates these during a drain.
    .filter(({ name }) => !name.startsWith('instance-manager-'))
    .map((row) => ({ row, covered: pods.filter((one) => covers(row, one)) }));
  const barred = new Set(
    budgets.flatMap(({ row, covered }) => (forbidsSurge(row) ? covered.map(({ pod }) => pod.uid) : [])),
  );
  const ofOperators = budgets.flatMap(({ row, covered }) => {
    const own = covered.filter((one) => !known.has(one.owner) && !withoutReplicas.includes(one.ownerKind));
    const desired = Math.max(own.length, row.desired - (covered.length - own.length));
    const hasStandby = own.some(({ owner, pod: { node } }) =>
      byOwner
        .get(owner)
        ?.some((other) => !own.includes(other) && other.pod.isAvailable && other.pod.node !== node),
    );
    return own.length === 0 && covered.length > 0
      ? []
      : { ...workloadOf({ ...row, desired }, own), hasStandby };
  });
  return {
    nodes,
    budgets: budgets.map(({ row, covered }) => budgetOf(row, covered)),
    workloads: [
      ...controllers
        .filter(({ deletedAtS }) => deletedAtS === undefined)
        .map((row) => {
          const owned = byOwner.get(row.uid) ?? [];
          const workload = workloadOf(row, owned);
          return {
            ...workload,
            lastEviction: evictions.get(row.uid),
            allowsSurge: allowsSurge(row, workload.pods, barred),
            provides: owned[0] && serviceOf(owned[0].labels),
          };
        }),
      ...ofOperators,
    ],
  };
}

/** The values of `app.kubernetes.io/name` in the charts of well-known ingress controllers. */
const ingressControllers =
  /^(?:traefik|ingress-nginx|nginx-ingress|haproxy-ingress|kubernetes-ingress|kong|istio-ingressgateway)$/;

function serviceOf(labels: ObjectRow['labels']): Workload['provides'] {
  if (labels['k8s-app'] === 'kube-dns') return 'cluster DNS';
  return ingressControllers.test(labels['app.kubernetes.io/name'] ?? '')
    ? 'the ingress controller'
    : undefined;
}

/** Custom resources are not listed, so each counts as the sum of its ReplicaSets. */
function customOwnersOf(sets: readonly ObjectRow[]): readonly ObjectRow[] {
  const active = sets.filter(
    (set) => set.desired > 0 && !['', 'Deployment'].includes(controllerOf(set).kind),
  );
  return groupBy(active, (set) => controllerOf(set).uid).map((same) => ({
    ...same[0],
    ...controllerOf(same[0]),
    revision: same.map(({ name }) => name).join(' '),
    desired: same.reduce((sum, { desired }) => sum + desired, 0),
    reported: same.reduce((sum, { reported }) => sum + reported, 0),
  }));
}

function covers({ namespace, selector }: ObjectRow, { pod, labels }: OwnedPod): boolean {
  return pod.namespace === namespace && selector !== undefined && selects(selector, labels);
}

function workloadOf(row: ObjectRow, owned: readonly OwnedPod[]): Workload {
  const { uid, kind, reported, conditions } = row;
  const pods = owned.map(({ pod }) => pod);
  const failure = conditions.find(({ type, status }) => type === 'ReplicaFailure' && status === 'True');
  // A DaemonSet keeps its pod on a node that is not Ready, but no longer counts that node.
  const kept = kind === 'DaemonSet' ? pods.filter(({ isTerminating }) => !isTerminating).length : 0;
  const released = pods.filter(({ isReleased, isAvailable }) => isReleased && isAvailable).length;
  return {
    uid,
    kind,
    name: nameOf(row),
    revision: row.revision || row.generation,
    desired: Math.max(row.desired, kept),
    // Nor does it count the pod on a node that has got a taint since. A Deployment does not count a released pod.
    reported: reported + Math.max(0, kept - row.desired) + (kind === 'Deployment' ? released : 0),
    pods,
    problem: failure === undefined ? '' : `its pods cannot be created: ${failure.message}`,
  };
}

function budgetOf(row: ObjectRow, covered: readonly OwnedPod[]): Budget {
  return {
    name: nameOf(row),
    desiredHealthy: row.desiredHealthy,
    pods: covered.filter(({ ownerKind }) => ownerKind !== 'DaemonSet').map(({ pod }) => pod),
    currentHealthy: row.reported,
    expectedPods: row.desired,
    syncFailure: row.conditions.find(({ reason }) => reason === 'SyncFailed')?.message,
    hasOperator: row.owners.length > 0 || covered.some(({ ownerKind }) => !builtInOwners.includes(ownerKind)),
  };
}

function nodeOf(row: ObjectRow, endedPods: readonly ObjectRow[]): PodHost {
  const { name, labels, taints, ready, unschedulable, bootId } = row;
  return {
    name,
    labels,
    taints: taints.map(({ key = '', value = '', effect = '' }) => ({ key, value, effect })),
    isReady: ready === 'True',
    cordonedBy: unschedulable ? (row.cordonedBy === '' ? 'user' : 'fleet') : undefined,
    isDrained: unschedulable && !['', unfinishedMove].includes(row.drainedFor),
    bootId,
    health: healthOf(row, endedPods),
    drainBaseline: drainBaselineIn(row.drainBaseline),
  };
}
