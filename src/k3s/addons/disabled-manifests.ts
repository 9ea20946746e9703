import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { writtenRecord } from '../facts/written-files.ts';
import type { K3sNodeView } from '../node/node.ts';
import { componentNames, disabledComponents } from '../rules/addons.ts';
import { protectFunction } from './protect-objects.ts';

/**
 * To be run before a server starts, because k3s then deletes all objects of the users' manifests that `disable` names. A file that fleet
 * wrote is removed, which leaves its objects to `k3s_removed_manifests`. Another file is moved aside if its objects cannot be protected,
 * as while k3s is down: the start must not fail.
 */
export function protectDisabledManifests(node: K3sNodeView): Action | undefined {
  const names = [...disabledComponents(node.config, node.extraArgs)].filter(
    (name) => !componentNames.includes(name),
  );
  if (node.role !== 'server' || names.length === 0) return undefined;
  const folder = `${node.settings.k3sServerLocation}/server/manifests`;
  return {
    kind: 'run',
    what: `protect data of ${names.join(', ')}`,
    danger: 'none',
    deadlineMs: 300_000,
    script: sh`${protectFunction}
for name in ${names}; do
  find -L ${folder} -type f \\( -path ${folder}/"$name/*" -o -name "$name.yaml" -o -name "$name.yml" -o -name "$name.json" \\) 2> /dev/null
done | sort -u | while IFS= read -r path; do
  file=\${path##*/}; sum=$(sha256sum < "$path")
  if grep -qsxF "\${sum%% *}  $path" ${writtenRecord}; then rm -f "$path" || exit 1; continue; fi
  protect "\${file%%.*}" < /dev/null && continue
  aside=${`${folder}-disabled`}\${path#${folder}}
  mkdir -p "\${aside%/*}" && mv "$path" "$aside" || exit 1
done`,
  };
}
