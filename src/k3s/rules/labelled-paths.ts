import { withSbin } from '../../ansible/facts/sbin.ts';
import { raw, type ShellScript, sh } from '../../core/shell.ts';
import { binaryPath, configFolder, fleetFolder, kubeletFolder, startupFilesFolder } from './paths.ts';

/** The directories of a node that its settings can move. */
export interface LabelledPlaces {
  readonly k3sServerLocation: string;
  readonly systemdDir: string;
}

/** The files that fleet writes for other programs. */
const hostFiles = raw(
  [
    '/usr/local/bin/k3s-*.sh',
    '/etc/sysctl.d/*-fleet-k3s*',
    '/etc/modules-load.d/fleet-*',
    '/etc/sudoers.d/*fleet-k3s*',
    '/etc/firewalld/*/fleet-k3s*',
    '/etc/multipath/conf.d/fleet-*',
    '/etc/keepalived/fleet-*',
    '/usr/libexec/keepalived',
    '/usr/libexec/keepalived/fleet-*',
  ].join(' '),
);

/**
 * Defines shell functions for the paths whose SELinux labels fleet keeps as the policy says. The fact that finds wrong labels and the
 * script that corrects them share these.
 *
 * - `has_k3s_labels` fails without SELinux or k3s' file contexts: `restorecon` would then undo the labels that an administrator has set
 *   with `chcon`. For the same reason `$data` and `$kubelet` are set only if the policy knows that directory, with symlinks resolved.
 * - `relabel ARGS` is restorecon for the paths that exist. Its own `-i` fails for a path in a missing directory.
 * - `on_stores ARGS` runs restorecon on k3s' unpacked binary, and the directories from which its files inherit their labels.
 * - `on_files ARGS` runs it on all other paths. k3s' own files are left out: on a healthy node, `restorecon` would change
 *   the labels of `runc` and `dynamic-cert.json`. It never enters the kubelet's directory, where the volumes of pods are mounted.
 *
 * @see https://github.com/k3s-io/k3s-selinux (k3s.fc, k3s.te)
 */
export function labelFunctions({ k3sServerLocation, systemdDir }: LabelledPlaces): ShellScript {
  return sh`is_known() { case $(matchpathcon -n "$1" 2> /dev/null) in '' | *:container_*) ;; *) false ;; esac; }
has_k3s_labels() {
  ${withSbin}
  [ -e /sys/fs/selinux/enforce ] && command -v restorecon > /dev/null && is_known /usr/bin/k3s || return 1
  data=$(readlink -m ${k3sServerLocation}); is_known "$data" || data=
  kubelet=$(readlink -m ${kubeletFolder}); is_known "$kubelet" || kubelet=
}
relabel() {
  found=
  for word; do
    shift
    case $word in -*) ;; *) [ -e "$word" ] || continue; found=yes ;; esac
    set -- "$@" "$word"
  done
  [ -z "$found" ] || restorecon -i "$@"
}
on_stores() {
  [ -z "$data" ] || relabel "$@" "$data" "$data/data" "$data"/data/*/bin "$data"/data/*/bin/k3s "$data/server" "$data/server/db" \\
    "$data/agent" "$data/agent/containerd" "$data"/agent/containerd/*/snapshots "$data/storage" "$data"/storage/pvc-*
}
on_files() {
  relabel -R "$@" ${[fleetFolder, '/var/lib/fleet', `${configFolder}/config.yaml.d`, startupFilesFolder]} \\
    \${data:+"$data/agent/images" "$data/server/manifests" "$data/server/static"}
  relabel "$@" \${kubelet:+"$kubelet" "$kubelet/pods"} /var/lib/cni /run/k3s /run/flannel ${hostFiles} \\
    ${configFolder} ${configFolder}/config.yaml ${configFolder}/registries.yaml ${configFolder}/fleet-* \\
    ${systemdDir}/k3s*.service ${systemdDir}/k3s*.service.env ${systemdDir}/fleet-* ${binaryPath}
}`;
}
