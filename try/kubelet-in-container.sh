#!/bin/sh
# What a kubelet needs in a container, written before each start of k3s: `fleet reset` removes these files with all else of k3s.
#
# - /dev/kmsg, which Docker leaves out of a container without full privileges
# - the native snapshotter, if the data of k3s is on a file system that cannot carry an overlay
# - a DNS server that pods can reach
# - a kubelet that accepts kernel parameters it may not set
# - containerd must not ask for a lower OOM score than its own: without CAP_SYS_RESOURCE runc fails to start the container
# - the kubelet arguments that this script is given: the drop-in of the unit names them, where fleet reads them before k3s is installed
#
# The tests' stand-in for k3s needs only the last.
set -eu

data=/var/lib/rancher/k3s
# k3s as its release page has it, which Docker may mount here.
releases=/opt/k3s-releases
containerd=$data/agent/etc/containerd

# The unit also calls this script with --clean once k3s has read the template: `fleet reset` would keep it as a file of the user.
own='# For a container.'
for template in "$containerd"/config*.toml.tmpl; do
  if grep -qsxF "$own" "$template"; then rm "$template"; fi
done
[ "${1-}" != --clean ] || exit 0

[ -e /dev/kmsg ] || ln -s /dev/null /dev/kmsg

# fleet restarts k3s for configuration that is newer than its start; these files are older than any.
place() { # place FILE, with its content on stdin
  mkdir -p "${1%/*}"
  cat > "$1"
  touch -d 2020-01-01 "$1" "${1%/*}"
}

# A binary that does not run is for k3s' own start to tell of.
release=$(/usr/local/bin/k3s --version 2> /dev/null | sed -n 's/^[^ ]* version \(v[^ ]*\).*/\1/p')
minor=$(echo "${release:-v1.0}" | cut -d . -f 2)
# Older kubelets do not know it, and newer ones need it only on cgroup v1.
if [ "$minor" -lt 35 ] || [ -e /sys/fs/cgroup/cgroup.controllers ]; then set --; fi
settings=/etc/rancher/k3s/config.yaml.d/00-container.yaml
if [ -d /opt/k3s-stand-in ] && [ ! -d $releases ]; then
  if [ $# -gt 0 ]; then printf 'kubelet-arg+: [%s]\n' "$1" | place $settings; else rm -f $settings; fi
  exit 0
fi
mkdir -p $data
{
  # ZFS can from 2.2 on; kind does not rely on that either.
  case $(stat -f -c %T $data) in overlayfs | zfs | fuse* | ecryptfs | nfs | aufs) echo 'snapshotter: native' ;; esac
  echo 'kubelet-arg+:'
  echo '  - feature-gates=KubeletInUserNamespace=true'
  for argument; do echo "  - $argument"; done
} | place $settings

"${0%/*}/pod-dns" || echo "pods cannot use Docker's resolver, so k3s gives them 8.8.8.8" >&2

place "$containerd/config-v3.toml.d/container.toml" << 'END'
version = 3
[plugins.'io.containerd.cri.v1.runtime']
restrict_oom_score_adj = true
END
place "$containerd/config.toml.d/container.toml" << 'END'
version = 2
[plugins."io.containerd.grpc.v1.cri"]
restrict_oom_score_adj = true
END

# k3s imports those files only from March 2026 on. Older releases need a template, which must not hide one of the user.
if [ "$minor" -lt 36 ] && [ -z "$(find "$containerd" -name 'config*.toml.tmpl')" ] && ! (echo -998 > /proc/self/oom_score_adj) 2> /dev/null; then
  case $release in
    # An import of containerd 1.7 would replace all settings of the plugin. Its parser lets a dotted key extend a table.
    v1.2?.* | v1.30.* | v1.31.[0-5][+-]* | v1.32.[01][+-]*)
      place "$containerd/config.toml.tmpl" << END
$own
{{ template "base" . }}
[plugins]
"io.containerd.grpc.v1.cri".restrict_oom_score_adj = true
END
      ;;
    # containerd ignores the case of a key, but refuses the same spelling twice: the base of later patches has `imports`.
    *)
      place "$containerd/config-v3.toml.tmpl" << END
$own
Imports = ["$containerd/config-v3.toml.d/*.toml"]
{{ template "base" . }}
END
      ;;
  esac
fi

# Nodes that reach no registry import the images of their release from the folder that it came from. Those that fleet has copied are not
# imported a second time, because the kubelet waits for all archives but the last.
images=$data/agent/images
mkdir -p "$images"
for archive in "$releases/$release"/k3s-airgap-images-*; do
  link="$images/of-the-node-${archive##*/}"
  if [ -e "$images/${archive##*/}" ]; then rm -f "$link"; elif [ -e "$archive" ]; then ln -sf "$archive" "$link"; fi
done
