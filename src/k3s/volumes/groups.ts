import type { ListedPod } from '../pods/listed-pod.ts';
import type { PodTemplate, Scheduling } from './claim-users.ts';

export interface VolumeGroup<Volume> {
  readonly volumes: readonly Volume[];
  readonly pods: readonly ListedPod[];
  /** The pods, and the templates of later ones. */
  readonly users: readonly PodTemplate[];
}

/** Volumes belong together if one pod uses them, now or later, also by way of a third. */
export function groupsOf<Volume extends { readonly claim: string }>(
  all: readonly Volume[],
  { pods, templates }: Pick<Scheduling, 'pods' | 'templates'>,
): readonly VolumeGroup<Volume>[] {
  const claims = all.map(({ claim }) => claim);
  const usesAny = (some: readonly string[]) => (user: PodTemplate) =>
    user.claims.some((claim) => some.includes(claim));
  const users = [...pods, ...templates.flatMap((template) => replicasOf(template, claims))].filter(
    usesAny(claims),
  );
  let sets = all.map((volume) => [volume]);
  for (const user of users) {
    const linked = sets.filter((set) => set.some(({ claim }) => user.claims.includes(claim)));
    sets = [...sets.filter((set) => !linked.includes(set)), linked.flat()];
  }
  return sets.map((volumes) => {
    const uses = usesAny(volumes.map(({ claim }) => claim));
    const sorted = volumes.toSorted((one, other) => one.claim.localeCompare(other.claim));
    return { volumes: sorted, pods: pods.filter(uses), users: users.filter(uses) };
  });
}

/** The template for each ordinal of a StatefulSet that has one of these claims. */
function replicasOf(template: PodTemplate, claims: readonly string[]): readonly PodTemplate[] {
  const { claimPrefixes = [] } = template;
  const ordinals = claimPrefixes
    .flatMap((prefix) =>
      claims.filter((claim) => claim.startsWith(prefix)).map((claim) => claim.slice(prefix.length)),
    )
    .filter((ordinal) => /^\d+$/.test(ordinal));
  const replicas = [...new Set(ordinals)].map((ordinal) => ({
    ...template,
    claims: [...template.claims, ...claimPrefixes.map((prefix) => prefix + ordinal)],
  }));
  return [template, ...replicas];
}
