import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { globMatcher } from '../../../core/glob.ts';
import { groupBy } from '../../../core/grouping.ts';
import { type ShellScript, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { Answer } from '../../../ssh/connection.ts';
import { kubectlGet } from '../../facts/kubectl-get.ts';
import { lastError } from '../../facts/last-error.ts';
import { selects } from '../../rules/selectors.ts';
import type { Budget, Pod, PodHost, Workload, WorkloadState } from '../workload-state.ts';
import { longhornTable, type ObjectRow, objectTable } from './columns.ts';
import { podOf } from './pod.ts';

export type WorkloadReading = WorkloadState | { readonly unavailable: string };

const resources =
  'deployments.apps,statefulsets.apps,daemonsets.apps,poddisruptionbudgets.policy,persistentvolumes,nodes,pods';

const listTimeoutS = 60;

/** The status of a pod has several kB and only explains an error, so it is sent for this many pods that are not Ready. */
const mostExplainedPods = 500;

const column = (name: keyof ObjectRow): ShellScript => objectTable.awk(name);

const trimmed = sh`awk -F '\\t' -v 'OFS=\\t' '
${column('kind')} == "Pod" && (${column('phase')} == "Succeeded" || ${column('phase')} == "Failed") { next }
${column('ready')} == "True" || (${column('kind')} == "Pod" && ++explained > ${mostExplainedPods}) {
  ${column('conditions')} = ${column('containerStatuses')} = ${column('initContainerStatuses')} = ""
}
{ print }'`;

/** For an unknown resource, or one without its version, kubectl would fetch the API's discovery again. */
const listLonghorn = sh`if output=$(${kubectlGet(['--raw', '/apis/longhorn.io/v1beta2/volumes?limit=1'])} 2>&1); then
  ${kubectlGet('volumes.v1beta2.longhorn.io', listTimeoutS)} -A --chunk-size=0 ${longhornTable.output}
else
  case $output in *NotFound*) ;; *) printf '%s\\n' "$output" >&2; exit 1 ;; esac
fi`;

/**
 * Lists the workloads with one request for each of seven resources, however many pods there are, and two for Longhorn.
 * @param exempt patterns of `namespace/name`: these workloads are left out
 */
export function workloadsFact(exempt: readonly string[], withLonghorn: boolean): Fact<WorkloadReading> {
  return {
    key: `kubernetes:workloads:${withLonghorn}:${exempt.join(' ')}`,
    sh: sh`{ ${kubectlGet(resources, listTimeoutS)} -A --chunk-size=0 ${objectTable.output}; echo "ended $?"; } | ${trimmed}
echo "now $(date +%s)"
${withLonghorn ? listLonghorn : sh`:`}`,
    parse: (answer) => readingIn(answer, exempt),
    volatile: true,
  };
}

function readingIn({ stdout, stderr, code: last }: Answer, exempt: readonly string[]): WorkloadReading {
  const code = Number(linesOf(stdout, 'ended').at(-1) ?? 1) || last;
  if (code !== 0) return { unavailable: lastError({ stderr, code }) };
  const state = stateOf(objectTable.rows(stdout), Number(linesOf(stdout, 'now')[0]));
  const volumes = longhornTable.rows(stdout).map(
    (volume): Workload => ({
      uid: volume.uid,
      kind: 'Volume',
      name: nameOf(volume),
      revision: '',
      desired: Number(volume.state === 'attached' || volume.robustness === 'faulted'),
      reported: Number(volume.robustness === 'healthy'),
      pods: [],
      problem: `it is ${volume.robustness}`,
    }),
  );
  const matchers = exempt.map(globMatcher);
  const workloads = [...state.workloads, ...volumes].filter(({ name }) => !matchers.some((is) => is(name)));
  return { ...state, workloads };
}

interface OwnedPod {
  readonly pod: Pod;
  readonly labels: ObjectRow['labels'];
  /** Empty without a controller. */
  readonly ownerKind: string;
  /** `keyOf` the workload that it would belong to. */
  readonly owner: string;
}

/** Nothing replaces the pods of these owners, or they end by themselves. A static pod belongs to its Node. */
const withoutReplicas: readonly string[] = ['', 'Job', 'Node'];

function stateOf(rows: readonly ObjectRow[], nowS: number): WorkloadState {
  const ofKind = (...kinds: readonly string[]): readonly ObjectRow[] =>
    rows.filter(({ kind }) => kinds.includes(kind));
  const nodes = new Map(ofKind('Node').map((row) => [row.name, nodeOf(row)]));
  const volumes = new Map(
    ofKind('PersistentVolume').flatMap((row) =>
      row.phase === 'Released' ? [] : [[row.claim, row] as const],
    ),
  );
  const pods = ofKind('Pod').map((row) => ownedPod(row, podOf(row, { nowS, nodes, volumes })));
  const byOwner = new Map(groupBy(pods, ({ owner }) => owner).map((group) => [group[0].owner, group]));
  const controllers = ofKind('Deployment', 'StatefulSet', 'DaemonSet');
  const known = new Set(controllers.map(keyOf));
  const budgets = ofKind('PodDisruptionBudget')
    // Longhorn deletes and creates these during a drain.
    .filter(({ name }) => !name.startsWith('instance-manager-'))
    .map((row) => ({ row, covered: pods.filter((one) => covers(row, one)) }));
  const ofOperators = budgets.flatMap(({ row, covered }) => {
    const own = covered.filter((one) => !known.has(one.owner) && !withoutReplicas.includes(one.ownerKind));
    const desired = Math.max(own.length, row.desired - (covered.length - own.length));
    return own.length === 0 && covered.length > 0 ? [] : workloadOf({ ...row, desired }, own);
  });
  return {
    nodes,
    budgets: budgets.map(({ row, covered }) => budgetOf(row, covered)),
    workloads: [
      ...controllers
        .filter(({ deletedAtS }) => deletedAtS === undefined)
        .map((row) => workloadOf(row, byOwner.get(keyOf(row)) ?? [])),
      ...ofOperators,
    ],
  };
}

function ownedPod({ owners, labels, namespace }: ObjectRow, pod: Pod): OwnedPod {
  const { kind = '', name = '' } = owners.find(({ controller }) => controller === true) ?? {};
  // The name of a Deployment's ReplicaSet ends with the hash of the pod template.
  const workload =
    kind === 'ReplicaSet' ? { kind: 'Deployment', name: name.replace(/-[^-]+$/, '') } : { kind, name };
  return { pod, labels, ownerKind: kind, owner: keyOf({ ...workload, namespace }) };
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
  return {
    uid,
    kind,
    name: nameOf(row),
    revision: row.revision || row.generation,
    desired: Math.max(row.desired, kept),
    // Nor does it count the pod on a node that has got a taint since.
    reported: reported + Math.max(0, kept - row.desired),
    pods,
    problem: failure === undefined ? '' : `its pods cannot be created: ${failure.message}`,
  };
}

function budgetOf(row: ObjectRow, covered: readonly OwnedPod[]): Budget {
  return {
    name: nameOf(row),
    desiredHealthy: row.desiredHealthy,
    pods: covered.filter(({ ownerKind }) => ownerKind !== 'DaemonSet').map(({ pod }) => pod),
    allowsDisruption: covered.filter(({ pod }) => pod.isAvailable).length > row.desiredHealthy,
  };
}

function nodeOf({ name, labels, taints, ready, unschedulable, bootId, ...row }: ObjectRow): PodHost {
  return {
    name,
    labels,
    taints: taints.map(({ key = '', value = '', effect = '' }) => ({ key, value, effect })),
    isReady: ready === 'True',
    cordonedBy: unschedulable ? (row.cordonedBy === '' ? 'user' : 'fleet') : undefined,
    isDrained: unschedulable && row.drainedFor !== '',
    bootId,
  };
}

function nameOf({ namespace, name }: Pick<ObjectRow, 'namespace' | 'name'>): string {
  return `${namespace}/${name}`;
}

function keyOf(object: Pick<ObjectRow, 'kind' | 'namespace' | 'name'>): string {
  return `${object.kind} ${nameOf(object)}`;
}
