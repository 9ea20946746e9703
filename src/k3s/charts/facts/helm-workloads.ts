import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { Answer } from '../../../ssh/connection.ts';
import { lastError } from '../../facts/last-error.ts';
import type { ObjectWithStatus } from '../../rules/object-readiness.ts';
import { kubectl } from '../../rules/paths.ts';
import { lined, tabbed } from './helm-charts.ts';

/** The Deployments, StatefulSets and DaemonSets of a release, or why the API did not tell. */
export type HelmWorkloads =
  | { readonly workloads: readonly ObjectWithStatus[] }
  | { readonly unavailable: string };

const fields = tabbed([
  '{.metadata.annotations.meta\\.helm\\.sh/release-namespace}',
  '{.metadata.annotations.meta\\.helm\\.sh/release-name}',
  '{.kind}',
  '{.metadata.namespace}',
  '{.metadata.name}',
  '{.metadata.generation}',
  '{.spec.replicas}',
  '{.status}',
]);

/**
 * Helm gives each of its objects this label, and names the release in annotations.
 * @param namespace of the release; its objects may be in others
 */
export function helmWorkloads(name: string, namespace: string): Fact<HelmWorkloads> {
  return {
    key: `kubernetes:helm-workloads:${namespace}/${name}`,
    sh: sh`${kubectl} get deployments.apps,statefulsets.apps,daemonsets.apps -A -l app.kubernetes.io/managed-by=Helm --request-timeout=${scaled(10)}s -o jsonpath=${lined('workload', fields)}`,
    parse: (answer) => parseHelmWorkloads(answer, name, namespace),
    volatile: true,
  };
}

/** The parser of `helmWorkloads`. */
function parseHelmWorkloads(answer: Answer, release: string, releasedIn: string): HelmWorkloads {
  if (answer.code !== 0) return { unavailable: lastError(answer) };
  const workloads = linesOf(answer.stdout, 'workload').flatMap((line): readonly ObjectWithStatus[] => {
    const [space, owner, kind = '', namespace = '', name = '', generation, replicas, status = ''] =
      line.split('\t');
    if (space !== releasedIn || owner !== release) return [];
    return [
      {
        kind,
        metadata: { namespace, name, generation: Number(generation) },
        spec: replicas === '' ? {} : { replicas: Number(replicas) },
        status: JSON.parse(status || '{}') as NonNullable<ObjectWithStatus['status']>,
      },
    ];
  });
  return { workloads };
}

/** The pods of a namespace that do not run, each with its reason. */
export function troubledPods(namespace: string): Fact<string> {
  return {
    key: `kubernetes:troubled-pods:${namespace}`,
    sh: sh`${kubectl} get pods -n ${namespace} --no-headers --request-timeout=${scaled(10)}s 2> /dev/null | awk '
$3 == "Completed" { next }
{ split($2, ready, "/") }
$3 != "Running" || ready[1] != ready[2] { print "pod " $1 ": " $3 ", " $2 " containers are ready, " $4 " restarts" }' | head -n 10`,
    parse: ({ stdout }) => stdout.trimEnd(),
    volatile: true,
  };
}
