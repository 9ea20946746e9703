import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';
import { ownedObjects } from '../../addons/facts/owned-objects.ts';
import { checkedTable, type DataReason } from '../../facts/deletion-rules.ts';
import { kubectlGet } from '../../facts/kubectl-get.ts';
import { lastError } from '../../facts/last-error.ts';
import { writtenRecord } from '../../facts/written-files.ts';
import { packagedFiles } from '../../rules/addons.ts';
import { kubectl } from '../../rules/paths.ts';

/** A cluster object with its ownership metadata. */
export interface OwnedObject {
  readonly apiVersion: string;
  readonly kind: string;
  /** Empty for cluster-scoped objects. */
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** The add-on of k3s that applied it, which has the name of the manifest up to the first dot; empty for other objects. */
  readonly addon: string;
  /** The uids of its owners. It is garbage-collected with the last owner. */
  readonly owners: readonly string[];
  /** Whether fleet has told k3s not to delete it. */
  readonly isProtected: boolean;
  /** This and the following fields are empty for the contents of namespaces and the custom resources of CRDs. */
  readonly dataReason: DataReason;
  /** The object with data that it would take with it. */
  readonly dataObject: string;
  /** The tool that has taken it over; empty without one. */
  readonly manager: string;
}

/** A manifest on one server. `edited`: the file exists, but differs from what fleet wrote. */
export interface RemovedFile {
  readonly name: string;
  readonly state: 'gone' | 'there' | 'edited';
}

export interface PackagedObject extends Pick<OwnedObject, 'kind' | 'name'> {
  /** The path below `server/manifests`. */
  readonly file: string;
}

/** The remaining files and objects of manifests that have left the inventory. */
export interface RemovedAddons {
  readonly files: readonly RemovedFile[];
  readonly objects: readonly OwnedObject[];
  /** By namespace, for the namespaces in `objects`. */
  readonly contents: ReadonlyMap<string, readonly OwnedObject[]>;
  /** Custom resources by CRD name, for the CRDs in `objects`. */
  readonly instances: ReadonlyMap<string, readonly OwnedObject[]>;
  /** Objects in the manifests of k3s itself. A user's manifest may have taken them over. */
  readonly packaged: readonly PackagedObject[];
  /** Why the API did not answer. */
  readonly unavailable?: string;
}

/**
 * Queries the API only if this server's record lists manifests that have left the inventory. k3s records the applied kinds in each
 * Addon and the owning Addon in each object; it deletes neither when the file is removed.
 * @param folder `server/manifests`
 * @param desired file names
 */
export function removedAddons(folder: string, desired: readonly string[]): Fact<RemovedAddons> {
  return {
    key: `k3s:removed-addons:${folder}:${desired.join(':')}`,
    sh: sh`[ -r ${writtenRecord} ] || exit 0
addons=; last=
while read -r _ path; do
  case $path in ${folder}/*) ;; *) continue ;; esac
  file=\${path#${folder}/}
  for one in ${desired}; do [ "$file" != "$one" ] || continue 2; done
  [ "$file" != "$last" ] || continue
  last=$file; addons="$addons \${file%%.*} "
  if [ ! -f "$path" ]; then echo "gone $file"; continue; fi
  sum=$(sha256sum < "$path")
  if grep -qxF "\${sum%% *}  $path" ${writtenRecord}; then echo "there $file"; else echo "edited $file"; fi
done < ${writtenRecord}
[ -n "$addons" ] || exit 0
${ownedObjects}
kinds=$(addon_kinds "$addons") && found=$(check_addons "$addons" "$kinds") || exit 1
found=$(printf '%s\\n' "$found" | awk -F '\\t' '${checkedTable.awk('addon')} != ""')
printf '%s\\n' "$found" | sed 's/^/object /'
list() {
  list_as=$1; shift
  listed=$(${kubectlGet(sh`"$@"`)} --ignore-not-found ${checkedTable.output}) || return 1
  printf '%s\\n' "$listed" | sed "s/^/$list_as /"
}
named() {
  printf '%s\\n' "$found" | awk -F '\\t' -v kind="$1" '${checkedTable.awk('kind')} == kind { print ${checkedTable.awk('name')} }'
}
for file in ${packagedFiles}; do
  [ ! -f ${folder}/"$file" ] || awk -v file="$file" '/^kind:/ { kind = $2 } /^metadata:/ { inside = 1; next }
    /^[^ ]/ { inside = 0 } inside && /^  name:/ { print "packaged", file, kind, $2; inside = 0 }' ${folder}/"$file"
done
spaces=$(named Namespace)
if [ -n "$spaces" ]; then
  inside=$(${kubectl} api-resources --namespaced --verbs=list -o name --request-timeout=${scaled(10)}s 2> /dev/null | grep -v -e '^events' -e '\\.metrics\\.k8s\\.io$' | tr '\\n' ,)
  for namespace in $spaces; do list "in $namespace" "\${inside%,}" -n "$namespace" || exit 1; done
fi
for definition in $(named CustomResourceDefinition); do
  list "of $definition" "$definition" -A || exit 1
done
true`,
    parse: (answer) => {
      const removed = parseRemoved(answer.stdout);
      return answer.code === 0 ? removed : { ...removed, unavailable: lastError(answer) };
    },
    volatile: true,
  };
}

function parseRemoved(stdout: string): RemovedAddons {
  return {
    files: (['gone', 'there', 'edited'] as const).flatMap((state) =>
      linesOf(stdout, state).map((name) => ({ name, state })),
    ),
    objects: linesOf(stdout, 'object').flatMap(objectIn),
    contents: grouped(linesOf(stdout, 'in')),
    instances: grouped(linesOf(stdout, 'of')),
    packaged: linesOf(stdout, 'packaged').map((line) => {
      const [file = '', kind = '', name = ''] = line.split(' ');
      return { file, kind, name: name.replace(/^(["'])(.*)\1$/, '$2') };
    }),
  };
}

function grouped(lines: readonly string[]): ReadonlyMap<string, readonly OwnedObject[]> {
  const groups = new Map<string, readonly OwnedObject[]>();
  for (const line of lines) {
    const end = line.indexOf(' ');
    const group = line.slice(0, end);
    groups.set(group, [...(groups.get(group) ?? []), ...objectIn(line.slice(end + 1))]);
  }
  return groups;
}

/** Nothing for an object that is being deleted. */
function objectIn(line: string): readonly OwnedObject[] {
  const { apiVersion, kind, namespace, name, uid, owners, dataReason, dataObject, ...row } =
    checkedTable.row(line);
  if (name === '' || row.deletedAt !== '') return [];
  return [
    {
      apiVersion,
      kind,
      namespace,
      name,
      uid,
      dataReason,
      dataObject,
      addon: row.addonKind.endsWith('Kind=Addon') ? row.addon : '',
      isProtected: row.protection !== '',
      manager: row.manager || row.releaseManager,
      owners: owners.split(' ').filter((owner) => owner !== ''),
    },
  ];
}
