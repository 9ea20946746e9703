/** The fields of a Kubernetes object that show whether it is ready. */
export interface ObjectWithStatus {
  readonly kind?: string;
  readonly metadata?: {
    readonly name?: string;
    readonly namespace?: string;
    readonly generation?: number;
  };
  readonly spec?: Readonly<Record<string, unknown>>;
  readonly status?: Readonly<Record<string, unknown>> & {
    readonly conditions?: readonly {
      readonly type?: string;
      readonly status?: string;
      readonly message?: string;
    }[];
  };
}

/** A condition to wait for instead of the usual one for the kind. */
export interface DesiredCondition {
  readonly type: string;
  /** Default `True`. */
  readonly status?: string;
}

/** `true` if an object is ready, or else the reason. Kinds without a known condition are ready as soon as they exist. */
export function objectReady(object: ObjectWithStatus, desiredCondition?: DesiredCondition): true | string {
  const name = `${object.kind ?? 'object'} ${object.metadata?.name ?? ''}`.trim();
  if (desiredCondition !== undefined) return conditionHolds(object, desiredCondition, name);
  const { status = {}, spec = {} } = object;
  const count = (key: string): number => Number(status[key] ?? 0);
  const generation = object.metadata?.generation ?? 0;
  const notObserved = `${name} has not been processed by its controller`;
  const isStale = Number(status.observedGeneration ?? 0) < generation;
  switch (object.kind) {
    case 'Deployment':
    case 'StatefulSet':
    case 'ReplicaSet': {
      if (isStale) return notObserved;
      const replicas = Number(spec.replicas ?? 1);
      const ready = count(object.kind === 'Deployment' ? 'availableReplicas' : 'readyReplicas');
      const updated = object.kind === 'ReplicaSet' ? replicas : count('updatedReplicas');
      if (updated < replicas) return `${name}: ${updated} of ${replicas} replicas are updated`;
      // While new pods cannot start, those of the last revision stay and are available.
      if (object.kind === 'Deployment' && count('replicas') > updated)
        return `${name}: replicas of its previous revision are still running`;
      return ready >= replicas ? true : `${name}: ${ready} of ${replicas} replicas are ready`;
    }
    case 'DaemonSet': {
      if (isStale) return notObserved;
      const desired = count('desiredNumberScheduled');
      const updated = count('updatedNumberScheduled');
      if (updated < desired) return `${name}: ${updated} of ${desired} nodes are updated`;
      return count('numberReady') >= desired
        ? true
        : `${name}: ${count('numberReady')} of ${desired} nodes are ready`;
    }
    case 'Job':
      return conditionHolds(object, { type: 'Complete' }, name);
    case 'Pod':
      return status.phase === 'Succeeded' ? true : conditionHolds(object, { type: 'Ready' }, name);
    case 'Node':
      return conditionHolds(object, { type: 'Ready' }, name);
    case 'CustomResourceDefinition':
      return conditionHolds(object, { type: 'Established' }, name);
    case 'PersistentVolumeClaim':
      return status.phase === 'Bound' ? true : `${name} is ${String(status.phase ?? 'not bound')}`;
    default:
      return true;
  }
}

function conditionHolds(object: ObjectWithStatus, desired: DesiredCondition, name: string): true | string {
  const found = object.status?.conditions?.find(({ type }) => type === desired.type);
  const status = desired.status ?? 'True';
  if (found?.status === status) return true;
  const now =
    found === undefined
      ? `has no condition ${desired.type}`
      : `is ${desired.type}=${found.status ?? 'Unknown'}, not ${status}`;
  return `${name} ${now}${found?.message === undefined || found.message === '' ? '' : `: ${found.message}`}`;
}
