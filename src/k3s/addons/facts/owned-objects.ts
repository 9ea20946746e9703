import { type ShellScript, sh } from '../../../core/shell.ts';
import { deletionCheck } from '../../facts/deletion-check.ts';
import { checkedTable } from '../../facts/deletion-rules.ts';
import { annotation, identity, kubectlGet, ObjectTable } from '../../facts/kubectl-get.ts';

/** k3s selects the objects of an add-on by this label. */
export const ownerLabel = 'objectset.rio.cattle.io/hash';

/** On an Addon: its kinds before a change. k3s forgets a kind when its last object leaves the file, even if that object stays. */
export const earlierKindsAnnotation = 'fleet.k3s/gvks';

/** Kinds that are protected before every change of a manifest. */
export const dataKinds: readonly string[] = [
  'PersistentVolumeClaim',
  'PersistentVolume',
  'Namespace',
  'CustomResourceDefinition',
];

const addons = new ObjectTable({
  name: identity.name,
  kinds: annotation('addon.k3s.cattle.io/gvks'),
  earlierKinds: annotation(earlierKindsAnnotation),
});

/**
 * Defines two shell functions besides those of `deletionCheck`. `addon_kinds ADDONS` prints the kinds that these add-ons have applied,
 * one in a line: `apps/v1, Kind=Deployment`. `check_addons ADDONS KINDS` prints the output of `check_deletion` for their objects.
 */
export const ownedObjects: ShellScript = sh`${deletionCheck}
addon_kinds() (
  all=$(${kubectlGet('addons.k3s.cattle.io')} -n kube-system ${addons.output} < /dev/null) || exit 1
  printf '%s\\n' "$all" | awk -F '\\t' -v addons=" $1 " 'index(addons, " " ${addons.awk('name')} " ") { print ${addons.awk('kinds')} ";" ${addons.awk('earlierKinds')} }' |
    tr ';' '\\n' | sed '/^$/d' | sort -u
)
check_addons() (
  kinds=$(printf '%s\\n' "$2" | sed -n 's|^\\([^/]*\\)/\\([^,]*\\), Kind=\\(.*\\)$|\\3.\\2.\\1|p')
  all=$(rows_of "$kinds "${dataKinds.join(' ')} -A -l ${ownerLabel}) || exit 1
  check_deletion "$(printf '%s\\n' "$all" | awk -F '\\t' -v addons=" $1 " '${checkedTable.awk('addonKind')} ~ /Kind=Addon$/ && index(addons, " " ${checkedTable.awk('addon')} " ")')"
)`;
