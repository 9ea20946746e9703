import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import { hasJustBegun } from '../../facts/just-begun.ts';
import { kubectl } from '../../rules/paths.ts';
import { askCharts, chartMark, type HelmCharts, lined, parseHelmCharts, tabbed } from './helm-charts.ts';

/** Whose it is: of Helm's own claims an annotation tells it, of those that a StatefulSet makes by custom this label. */
const claimLines = `{range .items[*]}${tabbed([
  '{.metadata.annotations.meta\\.helm\\.sh/release-name}',
  '{.metadata.labels.app\\.kubernetes\\.io/instance}',
  '{.metadata.name}',
])}{"\\n"}{end}`;

/** The charts of a cluster, and what would be lost with those of fleet that are no longer wanted. */
export interface InstalledCharts {
  readonly found: HelmCharts;
  /** By chart: volumes and definitions, `PersistentVolumeClaim data-web-0`. */
  readonly holdings: ReadonlyMap<string, readonly string[]>;
  /** Whether a HelmChart can have values in a Secret. Releases before April 2025 cannot. */
  readonly takesSecrets: boolean;
  /** The namespaces that enforce a Pod Security level, whichever it is; none unless they were asked for. */
  readonly withSecurityLevel?: readonly string[];
}

export const securityLevelLabel = 'pod-security.kubernetes.io/enforce';

/** There once fleet has written a chart through this server, until it is rebooted. */
export const chartsWrittenMark = '/run/k3s/fleet-charts';

/** In the text of a release: a kind in YAML, or in JSON that is escaped in it, and files in `crds/`. */
const kept =
  'kind(\\\\")?: ?(\\\\")?(PersistentVolumeClaim|PersistentVolume|CustomResourceDefinition)|volumeClaimTemplates|"name":"crds/[^"]*"';

/**
 * A cluster without charts of fleet costs one short question if none is wanted, and a new one none.
 * @param folder `server` in the data folder of k3s
 * @param wanted names of charts that stay
 * @param usesSecrets asks for `takesSecrets`, if no chart does so already
 * @param asksSecurityLevels asks for `withSecurityLevel`
 */
export function installedCharts(
  folder: string,
  wanted: readonly string[],
  usesSecrets: boolean,
  asksSecurityLevels = false,
): Fact<InstalledCharts> {
  return {
    key: `kubernetes:installed-charts:${usesSecrets}:${asksSecurityLevels}:${wanted.join(':')}`,
    sh: sh`${wanted.length > 0 ? sh`` : sh`[ -e ${chartsWrittenMark} ] || ! ${hasJustBegun(folder)} || exit 0\n${guard}`}
${askCharts}
${usesSecrets ? schema : sh``}
${asksSecurityLevels ? securityLevels : sh``}
printf '%s\\n' "$found" | awk -F '\\t' '$1 == "chart kube-system" && $8 != "" { print $2, $3 }' | while read -r name namespace; do
  for one in ${wanted}; do [ "$name" != "$one" ] || continue 2; done
  revision=$(printf '%s\\n' "$releases" | awk -v name="$name" -v space="$namespace" '$1 == space && $2 == name { print $3 }')
  [ -n "$revision" ] || continue
  ${kubectl} get secret -n "$namespace" "sh.helm.release.v1.$name.v$revision" --request-timeout=${scaled(10)}s -o 'jsonpath={.data.release}' < /dev/null |
    base64 -d | base64 -d | gzip -dc | grep -oE ${kept} | sort -u | sed "s/^/in $name /"
  ${kubectl} get persistentvolumeclaims -n "$namespace" --request-timeout=${scaled(10)}s -o jsonpath=${claimLines} < /dev/null |
    awk -F '\\t' -v name="$name" '$1 == name || $2 == name { print "holds", name, "PersistentVolumeClaim", $3 }'
done; true`,
    parse: (answer) => ({
      found: parseHelmCharts(answer),
      holdings: holdingsIn(answer.stdout),
      takesSecrets: !/^values in HelmCharts only$/m.test(answer.stdout),
      withSecurityLevel: linesOf(answer.stdout, 'enforces'),
    }),
    volatile: true,
  };
}

const guard = sh`all=$(${kubectl} get --raw /apis/helm.cattle.io/v1/namespaces/kube-system/helmcharts --request-timeout=${scaled(10)}s 2>&1) || {
  case $all in *"could not find the requested resource"*) exit 0 ;; esac
  printf '%s\\n' "$all" >&2; exit 1
}
case $all in *${chartMark}*) ;; *) exit 0 ;; esac`;

const securityLevels = sh`${kubectl} get namespaces -l ${securityLevelLabel} --request-timeout=${scaled(10)}s -o jsonpath=${lined('enforces', '{.metadata.name}')} || exit 1`;

const schema = sh`case $found in *valuesSecrets*) ;; *)
  case $(${kubectl} get customresourcedefinitions helmcharts.helm.cattle.io --request-timeout=${scaled(10)}s -o jsonpath={.spec.versions} 2> /dev/null) in
    *valuesSecrets*) ;; *) echo 'values in HelmCharts only' ;;
  esac ;;
esac`;

function holdingsIn(stdout: string): ReadonlyMap<string, readonly string[]> {
  const all = new Map<string, Set<string>>();
  const add = (name: string, what: string): void => {
    all.set(name, (all.get(name) ?? new Set()).add(what));
  };
  for (const line of linesOf(stdout, 'holds')) {
    const [name = '', ...what] = line.split(' ');
    add(name, what.join(' '));
  }
  for (const line of linesOf(stdout, 'in')) {
    const [name = '', ...text] = line.split(' ');
    const said = text.join(' ');
    if (/Definition|crds\//.test(said)) add(name, 'definitions of custom resources');
    // Claims that exist are named above.
    else if (![...(all.get(name) ?? [])].some((one) => one.startsWith('PersistentVolumeClaim')))
      add(name, 'volumes');
  }
  return new Map([...all].map(([name, what]) => [name, [...what]]));
}
