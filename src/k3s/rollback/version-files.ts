import { type ShellScript, sh } from '../../core/shell.ts';
import { change } from '../../engine/step.ts';
import { ownFileFunctions, readRecord } from '../facts/own-files.ts';
import { placesOf } from '../node/k3s-places.ts';
import { restoreLabels } from '../node/selinux-labels.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { restoreStep } from '../restore/restore-step.ts';
import { binaryPath, defaultDataFolder, fleetFolder, kubeletFolder } from '../rules/paths.ts';
import { unpackCommand } from '../upgrade/unpack.ts';

const asideFolder = `${fleetFolder}/k3s-before-rollback`;

/**
 * An older kubelet can reject newer checkpoints (kubernetes/kubernetes#86689). k3s would apply newer manifests to the restored objects;
 * it writes its own again when it starts, and `k3s_manifests` writes those of the inventory.
 */
function moveAside(node: K3sNodeView): ShellScript {
  const { dataFolder, kubeletRoot = kubeletFolder } = placesOf(node);
  return sh`aside=${asideFolder}
(umask 022; mkdir -p ${fleetFolder}; umask 077; mkdir -p "$aside") || exit 1
move() { rm -rf "\${aside:?}/\${1##*/}" && mv "$1" "$aside/" || exit 1; }
for file in ${kubeletRoot}/*_state ${dataFolder}/agent/kubelet/*_state; do
  kind_of kubelet "\${file##*/}"
  if [ "$kind" = file ] && [ -f "$file" ]; then move "$file"; fi
done
for file in ${dataFolder}/server/manifests/*; do
  kind_of manifests "\${file##*/}"
  case $kind:$file in *.skip) ;; file:*|tree:*) move "$file" ;; *) if is_recorded "$file"; then move "$file"; fi ;; esac
done`;
}

/**
 * k3s points `data/current` and the CNI plugins to a version only while it unpacks it, and unpacks nothing that is in its own or in the
 * default data directory. Source: `extract` in cmd/k3s/main.go.
 */
function unpackAgain({ settings }: K3sNodeView): ShellScript {
  const folders = [...new Set([defaultDataFolder, settings.k3sServerLocation])];
  return sh`for data in ${folders}; do
  old=$data/data/.fleet-old~; rm -rf "$old"
  for programs in "$data"/data/*; do
    kind_of programs "\${programs##*/}"
    [ "$kind" = tree ] && [ -e "$programs/bin/k3s" ] || continue
    mv "$programs" "$old" && rm -rf "$old" || exit 1
  done
done
(${unpackCommand(binaryPath, settings.k3sServerLocation)}) > /dev/null || exit 1
${restoreLabels(settings)}`;
}

export const k3sRollbackFilesStep = restoreStep({
  name: 'k3s_rollback_files',
  nodeEffect: 'restart',
  summary: `A stopped node has only the programs of its k3s binary. The kubelet's checkpoints, and the manifests of k3s and of fleet, are moved to ${asideFolder}.`,
  does: 'move the files of the previous version aside',
  part: (_plan, host) => k3sNode(host),
  look: () => ({}),
  plan: (_observed, node) =>
    change(
      'another version has written them',
      [
        {
          kind: 'run',
          what: `move checkpoints and manifests to ${asideFolder}, and unpack k3s again`,
          danger: 'none',
          survives: true,
          deadlineMs: 600_000,
          script: sh`${ownFileFunctions}
${readRecord}
${moveAside(node)}
${unpackAgain(node)}
sync`,
        },
      ],
      { imperative: true },
    ),
});
