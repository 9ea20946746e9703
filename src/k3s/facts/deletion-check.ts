import { type ShellScript, sh } from '../../core/shell.ts';
import { kubectl } from '../rules/paths.ts';
import { checkedTable, deletionRules, evidenceTable } from './deletion-rules.ts';
import { kubectlGet } from './kubectl-get.ts';

const listTimeoutS = 30;

/** Kinds that delete data through a finalizer or a policy, and that an ApplicationSet or another custom resource may own. */
const installerKinds: readonly string[] = [
  'statefulsets.apps',
  'helmcharts.helm.cattle.io',
  'kustomizations.kustomize.toolkit.fluxcd.io',
  'helmreleases.helm.toolkit.fluxcd.io',
  'applications.argoproj.io',
];

/**
 * Defines two shell functions. `rows_of KINDS FLAG…` prints the objects of these kinds; a kind without a definition has none.
 * `check_deletion ROWS [releases]` prints such rows as `checkedTable`. With a HelmChart among them, or with `releases`, it also prints all
 * objects with data that Helm has installed. It fails only if the API does not list claims, volumes, namespaces and CRDs, so that a broken
 * webhook does not prevent its own repair.
 */
export const deletionCheck: ShellScript = sh`rows_of() (
  kinds=$1; shift
  get() { ${kubectlGet(sh`"$@"`, listTimeoutS)} --ignore-not-found ${evidenceTable.output} < /dev/null; }
  get "$(printf '%s' "$kinds" | tr -s ' \\n' ,, | sed 's/^,//; s/,$//')" "$@" 2> /dev/null && exit 0
  status=0
  for kind in $kinds; do
    { error=$(get "$kind" "$@" 2>&1 >&3); } 3>&1 && continue
    case $error in *"have a resource type"*) ;; *) printf '%s\\n' "$error" >&2; status=1 ;; esac
  done
  exit "$status"
)
check_deletion() (
  [ -n "$1\${2:-}" ] || exit 0
  related=$(rows_of 'persistentvolumeclaims persistentvolumes namespaces customresourcedefinitions' -A) || exit 1
  relate() { related=$(printf '%s\\n' "$related"; rows_of "$@" -A || printf '\\nincomplete\\n'); }
  custom=$(printf '%s\\n' "$related" | awk -F '\\t' '${checkedTable.awk('kind')} == "CustomResourceDefinition" { printf " %s ", ${checkedTable.awk('name')} }')
  asked=
  for kind in ${installerKinds}; do
    case " statefulsets.apps $custom" in *" $kind "*) asked="$asked $kind" ;; esac
  done
  relate "$asked"
  case $1\${2:-} in *helm.cattle.io/* | *releases)
    relate "deployments.apps daemonsets.apps services configmaps $custom" -l app.kubernetes.io/managed-by=Helm ;;
  esac
  while :; do
    result=$(printf '%s\\n' "$1" related "$related" | ${deletionRules}) || exit 1
    owners=
    for kind in $(printf '%s\\n' "$result" | sed -n 's/^missing //p'); do
      case "$asked " in *" $kind "*) ;; *) owners="$owners $kind" ;; esac
    done
    [ -n "$owners" ] || break
    asked="$asked$owners"; relate "$owners"
  done
  printf '%s\\n' "$result" | sed '/^missing /d'
)`;

/** Reads rows of `checkedTable`, and runs `kubectl label` or `annotate` once for those that match a condition of awk. */
export function markRows(condition: string, words: readonly string[]): ShellScript {
  const reference = JSON.stringify({
    apiVersion: '%s',
    kind: '%s',
    metadata: { namespace: '%s', name: '%s' },
  });
  const fields = (['apiVersion', 'kind', 'namespace', 'name'] as const).map((name) => checkedTable.awk(name));
  const program = `${condition} { printf ${JSON.stringify(`${reference}\n`)}, ${fields.join(', ')} }`;
  return sh`{
  marked=$(awk -F '\\t' ${program})
  [ -z "$marked" ] || printf '%s\\n' "$marked" | ${kubectl} ${words} --overwrite -f - > /dev/null
}`;
}
