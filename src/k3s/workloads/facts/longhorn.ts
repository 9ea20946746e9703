import { type ShellScript, sh } from '../../../core/shell.ts';
import { identity, jsonAt, kubectlGet, ObjectTable, type RowOf, stringAt } from '../../facts/kubectl-get.ts';
import type { Workload } from '../workload-state.ts';
import { nameOf } from './columns.ts';

const volumeTable = new ObjectTable(
  {
    ...identity,
    uid: stringAt('.metadata.uid'),
    state: stringAt('.status.state'),
    robustness: stringAt('.status.robustness'),
  },
  'longhorn',
);

/** The Replicas and Engines of volumes. Source: k8s/pkg/apis/longhorn/v1beta2 in longhorn-manager. */
const partTable = new ObjectTable(
  {
    kind: identity.kind,
    volume: stringAt('.spec.volumeName'),
    node: stringAt('.spec.nodeID'),
    failedAt: stringAt('.spec.failedAt'),
    state: stringAt('.status.currentState'),
    rebuilds: jsonAt<
      Readonly<Record<string, { readonly progress?: number; readonly isRebuilding?: boolean }>>
    >('.status.rebuildStatus', {}),
  },
  'longhorn-part',
);

/** For an unknown resource, or one without its version, kubectl would fetch the API's discovery again. */
export function listLonghorn(timeoutS: number): ShellScript {
  return sh`if output=$(${kubectlGet(['--raw', '/apis/longhorn.io/v1beta2/volumes?limit=1'])} 2>&1); then
  output=$(${kubectlGet('volumes.v1beta2.longhorn.io', timeoutS)} -A --chunk-size=0 ${volumeTable.output}) || exit 1
  printf '%s\\n' "$output"
  case $output in *degraded*)
    ${kubectlGet('replicas.v1beta2.longhorn.io,engines.v1beta2.longhorn.io', timeoutS)} -A --chunk-size=0 ${partTable.output} || : ;;
  esac
else
  case $output in *NotFound*) ;; *) printf '%s\\n' "$output" >&2; exit 1 ;; esac
fi`;
}

export function longhornVolumes(stdout: string): readonly Workload[] {
  const parts = partTable.rows(stdout);
  return volumeTable.rows(stdout).map((volume) => ({
    uid: volume.uid,
    kind: 'Volume',
    name: nameOf(volume),
    revision: '',
    desired: Number(volume.state === 'attached' || volume.robustness === 'faulted'),
    reported: Number(volume.robustness === 'healthy'),
    pods: [],
    problem: `it is ${volume.robustness}`,
    degraded:
      volume.robustness === 'degraded'
        ? degradationOf(parts.filter((part) => part.volume === volume.name))
        : undefined,
  }));
}

function degradationOf(parts: readonly RowOf<typeof partTable>[]): Workload['degraded'] {
  const rebuilds = parts
    .flatMap((part) => Object.values(part.rebuilds))
    .filter(({ isRebuilding }) => isRebuilding !== false);
  return {
    // A replacement for which Longhorn has found no node says nothing about the cause.
    nodes: parts
      .filter(
        ({ kind, node, failedAt, state }) =>
          kind === 'Replica' && node !== '' && (failedAt !== '' || state !== 'running'),
      )
      .map(({ node }) => node),
    rebuilt:
      rebuilds.length === 0 ? undefined : rebuilds.reduce((sum, { progress = 0 }) => sum + progress, 0),
  };
}
