import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { Answer } from '../../../ssh/connection.ts';
import { annotation, identity, jsonAt, kubectlGet, ObjectTable } from '../../facts/kubectl-get.ts';
import { lastError } from '../../facts/last-error.ts';
import { isCreating, lastEventsIn, withPodEvents } from '../../facts/pod-events.ts';
import type { ObjectWithStatus } from '../../rules/object-readiness.ts';

/** The Deployments, StatefulSets and DaemonSets of a release, or the API error. */
export type HelmWorkloads =
  | { readonly workloads: readonly ObjectWithStatus[] }
  | { readonly unavailable: string };

const table = new ObjectTable({
  releaseNamespace: annotation('meta.helm.sh/release-namespace'),
  release: annotation('meta.helm.sh/release-name'),
  ...identity,
  generation: jsonAt('.metadata.generation', 0),
  replicas: jsonAt('.spec.replicas', 1),
  status: jsonAt<NonNullable<ObjectWithStatus['status']>>('.status', {}),
});

/**
 * Helm labels its objects with `managed-by`, and records the release in annotations.
 * @param namespace of the release; its objects may be in other namespaces
 */
export function helmWorkloads(name: string, namespace: string): Fact<HelmWorkloads> {
  return {
    key: `kubernetes:helm-workloads:${namespace}/${name}`,
    sh: sh`${kubectlGet('deployments.apps,statefulsets.apps,daemonsets.apps')} -A -l app.kubernetes.io/managed-by=Helm ${table.output}`,
    parse: (answer) => parseHelmWorkloads(answer, name, namespace),
    volatile: true,
  };
}

function parseHelmWorkloads(answer: Answer, release: string, releasedIn: string): HelmWorkloads {
  if (answer.code !== 0) return { unavailable: lastError(answer) };
  const workloads = table
    .rows(answer.stdout)
    .filter((row) => row.releaseNamespace === releasedIn && row.release === release)
    .map(({ kind, namespace, name, generation, replicas, status }) => ({
      kind,
      metadata: { namespace, name, generation },
      spec: { replicas },
      status,
    }));
  return { workloads };
}

/** The pods of a namespace that do not run, each with its reason. */
export function troubledPods(namespace: string): Fact<string> {
  return {
    key: `kubernetes:troubled-pods:${namespace}`,
    sh: sh`${kubectlGet('pods')} -n ${namespace} --no-headers 2> /dev/null | awk '
$3 == "Completed" { next }
{ split($2, ready, "/") }
$3 != "Running" || ready[1] != ready[2] { print "pod " $1 ": " $3 ", " $2 " containers are ready, " $4 " restarts" }' | head -n 10 |
  ${withPodEvents(`${isCreating} || /Init:/`, namespace)}`,
    parse: ({ stdout }) => {
      const lastEvent = lastEventsIn(stdout);
      return linesOf(stdout, 'pod')
        .map((line) =>
          [`pod ${line}`, lastEvent({ namespace, name: line.split(':')[0] ?? '' }) ?? []].flat().join(': '),
        )
        .join('\n');
    },
    volatile: true,
  };
}
