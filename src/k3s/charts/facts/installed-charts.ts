import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { apiGet } from '../../facts/api-get.ts';
import { deletionCheck } from '../../facts/deletion-check.ts';
import { checkedTable } from '../../facts/deletion-rules.ts';
import {
  annotation,
  identity,
  kubectlGet,
  label,
  ObjectTable,
  onlyField,
  type RowOf,
  stringAt,
} from '../../facts/kubectl-get.ts';
import { isNewCluster } from '../../facts/new-cluster.ts';
import type { Holding } from '../holding.ts';
import {
  chartAnnotation,
  chartTable,
  type HelmCharts,
  listChartsScript,
  parseHelmCharts,
  releaseJson,
} from './helm-charts.ts';

/** The owning release is in Helm's annotation, or by convention in this label if a StatefulSet created the claim. */
const claims = new ObjectTable({
  release: annotation('meta.helm.sh/release-name'),
  instance: label('app.kubernetes.io/instance'),
  name: identity.name,
  size: stringAt('.spec.resources.requests.storage'),
});
const enforcing = new ObjectTable({ name: identity.name }, 'enforces');

/** Another tool manages the HelmChart, or its release directly. */
export interface Takeover {
  readonly manager: string;
  readonly of: 'chart' | 'release';
}

/** The charts of a cluster, and the data that uninstalling fleet's removed charts would delete. */
export interface InstalledCharts {
  readonly found: HelmCharts;
  /** Volumes and CRDs by chart. */
  readonly holdings: ReadonlyMap<string, readonly Holding[]>;
  /** By removed chart. */
  readonly takeovers?: ReadonlyMap<string, Takeover>;
  /** Whether a HelmChart can read values from a Secret. k3s versions before April 2025 cannot. */
  readonly takesSecrets: boolean;
  /** The namespaces that enforce any Pod Security level; empty unless queried. */
  readonly withSecurityLevel?: readonly string[];
}

export const securityLevelLabel = 'pod-security.kubernetes.io/enforce';

/** Marker file: fleet has written a chart through this server since its last boot. */
export const chartsWrittenMarker = '/run/k3s/fleet-charts';

/** Matches data in a Helm release: a kind in YAML or in escaped JSON, and files in `crds/`. */
const kept =
  'kind(\\\\")?: ?(\\\\")?(PersistentVolumeClaim|PersistentVolume|CustomResourceDefinition)|volumeClaimTemplates|"name":"crds/[^"]*"';

/**
 * If neither the inventory nor the cluster has fleet charts, this costs one short API request, and none on a new cluster.
 * @param folder `server` in the k3s data directory
 * @param desired names of the charts to keep
 * @param usesSecrets whether to query `takesSecrets`, unless an installed chart already uses a Secret
 * @param needsSecurityLevels whether to query `withSecurityLevel`
 */
export function installedCharts(
  folder: string,
  desired: readonly string[],
  usesSecrets: boolean,
  needsSecurityLevels = false,
): Fact<InstalledCharts> {
  return {
    key: `kubernetes:installed-charts:${usesSecrets}:${needsSecurityLevels}:${desired.join(':')}`,
    sh: sh`${desired.length > 0 ? sh`` : sh`[ -e ${chartsWrittenMarker} ] || ! ${isNewCluster(folder)} || exit 0\n${guard(folder)}`}
${listChartsScript}
${usesSecrets ? schema : sh``}
${needsSecurityLevels ? securityLevels : sh``}
${deletionCheck}
printf '%s\\n' "$found" | awk -F '\\t' '${chartTable.awk('namespace')} == "kube-system" && ${chartTable.awk('owned')} != "" { print ${chartTable.awk('name')}, ${chartTable.awk('target')} }' | while read -r name namespace; do
  for one in ${desired}; do [ "$name" != "$one" ] || continue 2; done
  chart=$(rows_of helmcharts.helm.cattle.io -n kube-system --field-selector "metadata.name=$name") && checked=$(check_deletion "$chart") || exit 9
  printf '%s\\n' "$checked" | awk -F '\\t' -v name="$name" '${checkedTable.awk('kind')} == "HelmChart" && ${checkedTable.awk('namespace')} == "kube-system" && ${checkedTable.awk('name')} == name { print "checked " $0 }'
  revision=$(printf '%s\\n' "$releases" | awk -v name="$name" -v space="$namespace" '$1 == space && $2 == name { print $3 }')
  [ -n "$revision" ] || continue
  command -v gzip > /dev/null || { echo "gzip is not installed, and fleet needs it to find the data of the chart $name" >&2; exit 9; }
  ${releaseJson(sh`$namespace`, sh`$name`, sh`$revision`)} | grep -oE ${kept} | sort -u | sed "s/^/in $name /"
  ${kubectlGet('persistentvolumeclaims')} -n "$namespace" ${claims.output} < /dev/null |
    awk -F '\\t' -v name="$name" '${claims.awk('release')} == name || ${claims.awk('instance')} == name { print "holds", name, "PersistentVolumeClaim", ${claims.awk('name')}, ${claims.awk('size')} }'
done; [ $? != 9 ]`,
    parse: (answer) => ({
      found: parseHelmCharts(answer),
      holdings: holdingsIn(answer.stdout),
      takeovers: takeoversIn(answer.stdout),
      takesSecrets: !/^values in HelmCharts only$/m.test(answer.stdout),
      withSecurityLevel: enforcing.rows(answer.stdout).map(({ name }) => name),
    }),
    volatile: true,
    overlaps: true,
  };
}

const chartsPath = '/apis/helm.cattle.io/v1/namespaces/kube-system/helmcharts';

const guard = (
  folder: string,
): ShellScript => sh`all=$(${apiGet(folder, chartsPath)}) || all=$(${kubectlGet(['--raw', chartsPath])} 2>&1) || {
  case $all in *"could not find the requested resource"*) exit 0 ;; esac
  printf '%s\\n' "$all" >&2; exit 1
}
case $all in *${chartAnnotation}*) ;; *) exit 0 ;; esac`;

const securityLevels = sh`${kubectlGet('namespaces')} -l ${securityLevelLabel} ${enforcing.output} || exit 1`;

const schema = sh`case $found in *valuesSecrets*) ;; *)
  case $(${kubectlGet('customresourcedefinitions')} helmcharts.helm.cattle.io ${onlyField(stringAt('.spec.versions'))} 2> /dev/null) in
    *valuesSecrets*) ;; *) echo 'values in HelmCharts only' ;;
  esac ;;
esac`;

function holdingsIn(stdout: string): ReadonlyMap<string, readonly Holding[]> {
  const all = new Map<string, readonly Holding[]>();
  const add = (chart: string, holding: Holding): void => {
    const known = all.get(chart) ?? [];
    if (!known.some(({ kind, name }) => kind === holding.kind && name === holding.name))
      all.set(chart, [...known, holding]);
  };
  for (const line of linesOf(stdout, 'holds')) {
    const [chart = '', , name = '', size] = line.split(' ');
    add(chart, { kind: 'claim', name, size });
  }
  const withClaims = new Set(all.keys());
  for (const line of linesOf(stdout, 'in')) {
    const [name = '', ...text] = line.split(' ');
    const matched = text.join(' ');
    if (/Definition|crds\//.test(matched)) add(name, { kind: 'crds' });
    // Claims that exist are named above.
    else if (!withClaims.has(name)) add(name, { kind: 'volumes' });
  }
  for (const { name, dataReason, dataObject } of checkedCharts(stdout)) {
    if (dataReason !== '' && !all.has(name))
      add(name, { kind: 'object', name: dataObject || 'objects that the API did not list' });
  }
  return all;
}

function checkedCharts(stdout: string): readonly RowOf<typeof checkedTable>[] {
  return linesOf(stdout, 'checked').map((line) => checkedTable.row(line));
}

function takeoversIn(stdout: string): ReadonlyMap<string, Takeover> {
  return new Map(
    checkedCharts(stdout).flatMap(({ name, manager, releaseManager }): readonly [string, Takeover][] => {
      if (manager !== '') return [[name, { manager, of: 'chart' }]];
      return releaseManager === '' ? [] : [[name, { manager: releaseManager, of: 'release' }]];
    }),
  );
}
