import { ApiFailure } from '../../../kubernetes/api-failure.ts';
import { type ApiObject, apiPath, lastWriteS, type OwnerReference } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { Discovery } from '../../../kubernetes/discovery.ts';
import { isOfLonghorn } from '../../pods/end-pod.ts';
import type { LabelSelector } from '../../rules/selectors.ts';

/** A PodDisruptionBudget with fewer healthy pods than it needs. It is all that Kubernetes knows about the pods that an operator wants. */
export interface UnmetBudget {
  readonly namespace: string;
  readonly name: string;
  readonly selector: LabelSelector;
  readonly owner: OwnerReference | undefined;
  readonly healthy: number;
  readonly needed: number;
  /** Its last write, also of the status, in seconds since 1970. */
  readonly changedAtS: number;
}

type BudgetObject = ApiObject<
  { readonly selector?: LabelSelector },
  { readonly currentHealthy?: number; readonly desiredHealthy?: number }
>;

function unmetBudget({
  metadata,
  spec: { selector } = {},
  status = {},
}: BudgetObject): UnmetBudget | undefined {
  const { namespace = '', name, ownerReferences: [owner] = [], deletionTimestamp } = metadata;
  const { currentHealthy: healthy = 0, desiredHealthy: needed = 0 } = status;
  if (healthy >= needed || selector === undefined || deletionTimestamp || isOfLonghorn(name))
    return undefined;
  return { namespace, name, selector, owner, healthy, needed, changedAtS: lastWriteS(metadata) };
}

/** Without those whose owner has been told to run no pod. */
export async function unmetBudgets(api: Api): Promise<readonly UnmetBudget[]> {
  const budgets = await api.list({ path: apiPath('policy/v1', 'poddisruptionbudgets'), pick: unmetBudget });
  const discovery = new Discovery(api);
  const owners = await Promise.all(budgets.map((budget) => ownerOf(budget, api, discovery)));
  return budgets.filter((_, index) => !isStopped(owners[index]));
}

type OwnerObject = ApiObject<Readonly<Record<string, unknown>>>;

async function ownerOf(
  { namespace, owner }: UnmetBudget,
  api: Api,
  discovery: Discovery,
): Promise<OwnerObject | undefined> {
  if (owner === undefined) return undefined;
  try {
    const resource = await discovery.ofKind(owner.apiVersion, owner.kind);
    const place = { namespace: resource?.isNamespaced ? namespace : undefined, name: owner.name };
    return resource && (await api.get<OwnerObject>(apiPath(owner.apiVersion, resource.plural, place)));
  } catch (error) {
    if (error instanceof ApiFailure) return undefined;
    throw error;
  }
}

/** CloudNativePG hibernates by an annotation. Other operators have a count of pods or a switch in their `spec`. */
function isStopped(owner: OwnerObject | undefined): boolean {
  const { replicas, instances, numberOfInstances, pause, shutdown } = owner?.spec ?? {};
  return (
    owner?.metadata.annotations?.['cnpg.io/hibernation'] === 'on' ||
    [replicas, instances, numberOfInstances].includes(0) ||
    [pause, shutdown].includes(true)
  );
}
