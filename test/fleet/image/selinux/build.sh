#!/bin/sh
# Builds what a virtual node with SELinux boots from: OUT/vmlinuz, OUT/initrd.img and two disks of a Debian 12. OUT/base.img has the
# base policy, OUT/k3s.img also container-selinux and k3s-selinux. As root; this machine needs no SELinux.
#
#   build.sh OUT CACHE_DIR DIRECTORY_OF_RPMS
set -eu

out=$1
images=$(cd "$(dirname "$0")/.." && pwd)
rootfs=$2/debian-bookworm-$(uname -m).tar.gz
log=$2/selinux-build.log

[ -s "$rootfs" ] || sh "$images/base-rootfs.sh" "$rootfs"
echo "image: building the disks with SELinux (packages from Debian, the policy from $3); about three minutes, once" >&2

work=$(mktemp -d "$out.XXXXXX")
trap 'rm -rf --one-file-system "$work"' EXIT
trap 'exit 130' INT TERM
root=$work/root
mkdir "$root" "$work/out"
tar -C "$root" --numeric-owner -xzf "$rootfs"
: >"$log"

# In namespaces of its own, so that no mount and no process of a package's script outlasts the build.
in_chroot() {
  unshare --mount --pid --fork --mount-proc="$root/proc" chroot "$root" \
    env -i HOME=/root LC_ALL=C PATH=/usr/sbin:/usr/bin "$@" >>"$log" 2>&1 || {
    tail -n 40 "$log" >&2
    echo "image: the build failed; all of its output: $log" >&2
    exit 1
  }
}

# mkfs.ext4 copies the labels. The inode tables are written now, or the guest would do it while tests run.
write_disk() {
  in_chroot setfiles -F -e /proc /etc/selinux/targeted/contexts/files/file_contexts /
  mkfs.ext4 -q -L root -E lazy_itable_init=0,lazy_journal_init=0 -d "$root" "$work/out/$1.img" 24G >>"$log"
}

# The chroot reaches the mirror as this machine does.
cp -L /etc/resolv.conf /etc/hosts "$root/etc/"
apt-config dump Acquire | grep -i -E 'check-(date|valid)|proxy' >"$root/etc/apt/apt.conf.d/50-build" || :
mkdir "$root/tmp/rpms"
cp "$3"/*.rpm "$root/tmp/rpms/"
cp "$images"/selinux/* "$images/debian/users.sh" "$images/families/become.sh" "$images/families/repositories.sh" \
  "$images/rocky/os-release" "$root/tmp/"
in_chroot sh /tmp/install.sh
in_chroot sh /tmp/policy.sh
rm -rf "$root"/tmp/*
write_disk base

# The packages' scripts ignore a failure of semodule.
in_chroot sh -ec 'cd /opt/fake-node/repositories/rpm; rpm -U container-selinux-*.rpm k3s-selinux-*.rpm; semodule -l | grep -x k3s'
# What the script of k3s-selinux makes and labels only where SELinux is on.
in_chroot mkdir -p /var/lib/cni /var/lib/kubelet/pods /var/lib/rancher/k3s/data \
  /var/lib/rancher/k3s/agent/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots
write_disk k3s

cp "$root"/boot/vmlinuz-* "$work/out/vmlinuz"
cp "$root"/boot/initrd.img-* "$work/out/initrd.img"
chmod 644 "$work"/out/*
mv "$work/out" "$out"
