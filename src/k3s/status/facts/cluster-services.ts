import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { Answer } from '../../../ssh/connection.ts';
import {
  annotation,
  condition,
  identity,
  jsonAt,
  kubectlGet,
  ObjectTable,
  type RowOf,
  stringAt,
  timeAt,
} from '../../facts/kubectl-get.ts';
import { lastError } from '../../facts/last-error.ts';
import { isCreating, isLate, lastEventsIn, withPodEvents } from '../../facts/pod-events.ts';
import { releasedHash } from '../../node/released-pods.ts';
import type { ObjectWithStatus } from '../../rules/object-readiness.ts';

type StringMap = Readonly<Record<string, string>>;

/** The parts of `spec` that are read, each empty or with its default where the object has none. */
export type ServedSpec = {
  readonly replicas: number;
  readonly paused: boolean;
  readonly updateStrategy: {
    readonly type?: string;
    readonly rollingUpdate?: { readonly partition?: number };
  };
  readonly rules: readonly {
    readonly host?: string;
    readonly http?: { readonly paths?: readonly { readonly path?: string }[] };
  }[];
  readonly tls: readonly { readonly hosts?: readonly string[] }[];
  readonly ports: readonly {
    readonly name?: string;
    readonly port?: number;
    readonly protocol?: string;
    readonly appProtocol?: string;
  }[];
};

/** The queried fields of a workload, pod, Service or Ingress. Missing string fields are empty. */
export interface ServedObject extends ObjectWithStatus {
  readonly kind: string;
  readonly metadata: {
    readonly namespace: string;
    readonly name: string;
    readonly generation: number;
    readonly labels: StringMap;
    readonly ownerReferences: readonly Readonly<Record<string, unknown>>[];
  };
  readonly spec: ServedSpec;
  readonly status: NonNullable<ObjectWithStatus['status']>;
  /** Seconds since 1970. */
  readonly madeAtS: number;
  /** When its grace period ends; `undefined` unless it is being deleted. */
  readonly endsAtS: number | undefined;
  readonly nodeName: string;
  readonly restartPolicy: string;
  /** A drain has taken the pod out of its ReplicaSet. */
  readonly isReleased?: boolean;
  /** Of a pod. */
  readonly lastEvent?: string | undefined;
  /** Traefik's annotations that enable TLS. */
  readonly routerTls: string;
  readonly entryPoints: string;
}

/** The workloads, pods, Services and Ingresses of a cluster. */
export interface ClusterServices {
  /** The time on the server that answered, in seconds since 1970. */
  readonly nowS: number;
  /** All Deployments, StatefulSets, DaemonSets, Ingresses and LoadBalancer Services, and the pods that are not ready, have restarted or are released. */
  readonly objects: readonly ServedObject[];
}

const kinds = 'deployments.apps,statefulsets.apps,daemonsets.apps,pods,services,ingresses.networking.k8s.io';

/** The rest of `spec` may be long and hold secrets. */
const objects = new ObjectTable(
  {
    ...identity,
    serviceType: stringAt('.spec.type'),
    phase: stringAt('.status.phase'),
    ready: condition('Ready', 'status'),
    restarts: stringAt('.status.containerStatuses[*].restartCount'),
    createdAtS: timeAt('.metadata.creationTimestamp'),
    endsAtS: timeAt('.metadata.deletionTimestamp'),
    nodeName: stringAt('.spec.nodeName'),
    restartPolicy: stringAt('.spec.restartPolicy'),
    releasedHash,
    routerTls: annotation('traefik.ingress.kubernetes.io/router.tls'),
    entryPoints: annotation('traefik.ingress.kubernetes.io/router.entrypoints'),
    generation: jsonAt('.metadata.generation', 0),
    labels: jsonAt<StringMap>('.metadata.labels', {}),
    ownerReferences: jsonAt<ServedObject['metadata']['ownerReferences']>('.metadata.ownerReferences', []),
    replicas: jsonAt('.spec.replicas', 1),
    paused: jsonAt<boolean>('.spec.paused', false),
    updateStrategy: jsonAt<ServedSpec['updateStrategy']>('.spec.updateStrategy', {}),
    rules: jsonAt<ServedSpec['rules']>('.spec.rules', []),
    tls: jsonAt<ServedSpec['tls']>('.spec.tls', []),
    ports: jsonAt<ServedSpec['ports']>('.spec.ports', []),
    status: jsonAt<ServedObject['status']>('.status', {}),
  },
  'object',
);

/** Filters out healthy pods, which are most objects, and Services without a load balancer, before the transfer. */
const withoutHealthy = sh`awk -F '\\t' '
${objects.awk('kind')} == "Service" && ${objects.awk('serviceType')} != "LoadBalancer" { next }
${objects.awk('kind')} != "Pod" { print; next }
${objects.awk('phase')} == "Succeeded" { next }
${objects.awk('phase')} != "Running" || ${objects.awk('ready')} != "True" || ${objects.awk('restarts')} ~ /[1-9]/ || ${objects.awk('releasedHash')} != ""'`;

/** Lists all kinds with one kubectl call, and the events if a pod is slow to start. */
export const clusterServices: Fact<ClusterServices | { readonly unavailable: string }> = {
  key: 'kubernetes:services',
  sh: sh`echo "now $(date +%s)"
{ ${kubectlGet(kinds)} -A ${objects.output}; echo "ended $?"; } | ${withoutHealthy} |
  ${withPodEvents(`${isCreating} && ${isLate(objects.awk('createdAtS'))}`)}`,
  parse: parseClusterServices,
  volatile: true,
};

export function parseClusterServices(answer: Answer): ClusterServices | { readonly unavailable: string } {
  const { stdout, stderr } = answer;
  const code = Number(linesOf(stdout, 'ended').at(-1) ?? answer.code);
  if (code !== 0) return { unavailable: lastError({ stderr, code }) };
  const lastEvent = lastEventsIn(stdout);
  return {
    nowS: Number(linesOf(stdout, 'now')[0] ?? 0),
    objects: objects.rows(stdout).map((row) => ({ ...servedObject(row), lastEvent: lastEvent(row) })),
  };
}

function servedObject(row: RowOf<typeof objects>): ServedObject {
  const { namespace, name, generation, labels, ownerReferences } = row;
  const { replicas, paused, updateStrategy, rules, tls, ports } = row;
  const { kind, status, endsAtS, nodeName, restartPolicy, routerTls, entryPoints } = row;
  return {
    kind,
    metadata: { namespace, name, generation, labels, ownerReferences },
    spec: { replicas, paused, updateStrategy, rules, tls, ports },
    status,
    madeAtS: row.createdAtS ?? 0,
    endsAtS,
    nodeName,
    restartPolicy,
    isReleased: row.releasedHash !== '',
    routerTls,
    entryPoints,
  };
}
