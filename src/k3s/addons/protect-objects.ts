import { type ShellScript, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { keepReleaseData } from '../charts/release-data.ts';
import { markRows } from '../facts/deletion-check.ts';
import { checkedTable, protectedLabel, pruneLabel } from '../facts/deletion-rules.ts';
import { kubectl } from '../rules/paths.ts';
import { dataKinds, earlierKindsAnnotation, ownedObjects } from './facts/owned-objects.ts';

const column: typeof checkedTable.awk = (name) => checkedTable.awk(name);

const mustStay = `${column('kind')} ~ /^(${dataKinds.join('|')})$/ || (${column('dataReason')} ${column('manager')} ${column('releaseManager')}) != ""`;

/**
 * Defines the shell function `protect ADDON`. It keeps k3s from deleting the objects of an add-on that have data or that another tool
 * manages, and Helm from deleting the data of its HelmCharts in an upgrade.
 */
export const protectFunction: ShellScript = sh`${ownedObjects}
protect() (
  kinds=$(addon_kinds "$1") && checked=$(check_addons "$1" "$kinds") || {
    echo "cannot list the objects of $1, so k3s might delete some that have data. If the new manifest repairs that, apply it first on a server: sudo k3s kubectl apply -f FILE" >&2
    exit 1
  }
  own=$(printf '%s\\n' "$checked" | awk -F '\\t' '${column('addon')} != ""')
  [ -z "$kinds" ] || ${kubectl} annotate addons.k3s.cattle.io "$1" -n kube-system --overwrite ${earlierKindsAnnotation}="$(printf %s "$kinds" | tr '\\n' ';')" > /dev/null || exit 1
  printf '%s\\n' "$own" | ${markRows(`${column('prune')} != "false" && (${mustStay})`, ['label', `${pruneLabel}=false`, `${protectedLabel}=true`])} || exit 1
  for release in $(printf '%s\\n' "$own" | awk -F '\\t' '${column('apiVersion')} ~ /^helm[.]cattle[.]io/ { print ${column('name')} }'); do
    printf '%s\\n' "$checked" | ${keepReleaseData(sh`"$release"`)} || exit 1
  done
)`;

/** To be run before the files of these add-ons change: k3s deletes the objects that a file no longer contains. */
export function protectAddons(addons: readonly string[]): readonly Action[] {
  return addons.map((addon) => protection([addon], sh`protect ${addon}`));
}

/** The same before files that are new on this server. The cluster can have their add-ons from another server, with more objects. */
export function protectExistingAddons(addons: readonly string[]): readonly Action[] {
  if (addons.length === 0) return [];
  return [
    protection(
      addons,
      sh`[ -n "$(addon_kinds ${addons.join(' ')} 2> /dev/null)" ] || exit 0
for addon in ${addons}; do protect "$addon" || exit 1; done`,
    ),
  ];
}

function protection(addons: readonly string[], script: ShellScript): Action {
  return {
    kind: 'run',
    what: `protect data of ${addons.join(', ')}`,
    danger: 'none',
    deadlineMs: 300_000,
    script: sh`${protectFunction}\n${script}`,
  };
}
