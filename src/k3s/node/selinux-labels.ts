import { type ShellScript, sh } from '../../core/shell.ts';
import { ask } from '../../engine/fact.ts';
import { change, unchanged } from '../../engine/step.ts';
import { decidesDomain, wrongDomain } from '../facts/selinux-domain.ts';
import { describeLabels, wrongLabels } from '../facts/selinux-labels.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { type LabelledPlaces, labelFunctions } from '../rules/labelled-paths.ts';
import { binaryPath, keptFolder } from '../rules/paths.ts';

export const k3sSelinuxLabelsStep = nodeStep({
  name: 'k3s_selinux_labels',
  nodeEffect: 'live',
  onlyFiles: true,
  summary:
    "If k3s' SELinux policy is installed, the files that fleet writes and the programs and directories of k3s have its labels. k3s_service restarts a k3s that had started in another domain.",
  does: 'restore the SELinux labels',
  look: ({ role, settings }) => ({ labels: ask(wrongLabels(settings)), domain: ask(wrongDomain(role)) }),
  plan({ labels, domain }, { settings }) {
    const because = describeLabels(labels);
    if (because === undefined) return unchanged('no SELinux label is wrong');
    return change(
      because,
      [{ kind: 'run', what: 'restore the SELinux labels', danger: 'none', script: restoreLabels(settings) }],
      {
        after: {
          labels: [],
          domain: domain && { ...domain, needsRestart: domain.needsRestart || decidesDomain(labels) },
        },
      },
    );
  },
});

/**
 * Gives the files of fleet and k3s the labels of the policy. Every start of k3s runs it first, because the binary's label decides
 * its domain.
 *
 * The directories are those that the package k3s-selinux creates when it is installed: the policy labels new volumes and programs
 * only below them. A removal of k3s deletes them, and may keep the package.
 */
export function restoreLabels(places: LabelledPlaces): ShellScript {
  return sh`(
${labelFunctions(places)}
has_k3s_labels || exit 0
umask 022
mkdir -p /var/lib/cni /run/k3s /run/flannel \${kubelet:+"$kubelet/pods"} \\
  \${data:+"$data/data" "$data/agent/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots"}
# A hard link shares the label of the binary, and the policy gives the two paths different ones.
for kept in ${keptFolder}/?/k3s; do
  if [ "$kept" -ef ${binaryPath} ]; then cp -p ${binaryPath} "$kept.new" && mv -f "$kept.new" "$kept" || rm -f "$kept.new"; fi
done
# restorecon also lists the volumes that have the categories of their pod, and leaves them alone.
if on_stores -n -v | grep -qv 'not reset as customized'; then
  for path in "$data"/* "$data"/agent/*; do
    case $path in "$data/agent" | "$data/agent/kubelet") ;; *) relabel -R "$path" ;; esac
  done
  on_stores
fi
on_files
)`;
}
