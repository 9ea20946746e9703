#!/bin/sh
# Builds what the virtual Raspberry Pi boots from: OUT/u-boot.bin, and OUT/disk.img with a FAT and an ext4 partition. As root.
#
#   build.sh OUT CACHE_DIR USERLAND KERNEL       (each arm64 or armhf)
#
# No ARM program runs here, so this needs no binfmt handler: the packages are installed and configured for this machine, and then
# their files are replaced with those of the same packages for ARM.
set -eu

out=$1 userland=$3 kernel=$4
here=$(cd "$(dirname "$0")" && pwd)
rootfs=$2/debian-trixie-$(uname -m).tar.gz
log=$2/virtual-pi-build.log

[ -s "$rootfs" ] || sh "$here/../../base-rootfs.sh" "$rootfs" trixie
echo "image: building the disk of the virtual Raspberry Pi (packages from Debian); about two minutes, once" >&2

work=$(mktemp -d "$out.XXXXXX")
trap 'rm -rf --one-file-system "$work"' EXIT
trap 'exit 130' INT TERM
root=$work/root boot=$work/boot initrd=$work/initrd
mkdir "$root" "$boot" "$initrd" "$work/out"
tar -C "$root" --numeric-owner -xzf "$rootfs"

# The chroot reaches the mirror as this machine does.
cp -L /etc/resolv.conf /etc/hosts "$root/etc/"
apt-config dump Acquire | grep -i -E 'check-(date|valid)|proxy' >"$root/etc/apt/apt.conf.d/50-build" || :
cp "$here/install.sh" "$here/../../debian/users.sh" "$root/tmp/"
# In namespaces of its own, so that no mount and no process of a package's script outlasts the build.
unshare --mount --pid --fork --mount-proc="$root/proc" chroot "$root" sh /tmp/install.sh "$userland" "$kernel" >"$log" 2>&1 || {
  tail -n 40 "$log" >&2
  echo "image: the build failed; all of its output: $log" >&2
  exit 1
}

# /etc stays as it was configured.
rm -rf "$root/usr/lib/x86_64-linux-gnu" "$root/usr/lib64" "$root/lib64" "$root/etc/ld.so.cache"
for package in "$root"/tmp/userland/*.deb; do
  dpkg-deb --fsys-tarfile "$package" |
    tar -C "$root" -x --keep-directory-symlink --exclude=./etc --exclude=./usr/share/doc --exclude=./usr/share/man --exclude=./usr/share/locale
done
sed -i "s/^Architecture: amd64\$/Architecture: $userland/" "$root/var/lib/dpkg/status"
rm -f "$root/var/lib/dpkg/arch" "$root/var/lib/dpkg/arch-native"
for file in "$root"/var/lib/dpkg/info/*:amd64.*; do mv "$file" "${file%:amd64.*}:$userland.${file##*:amd64.}"; done

dpkg-deb --fsys-tarfile "$root"/tmp/kernel/linux-image-[0-9]*.deb |
  tar -C "$root" -x --keep-directory-symlink --exclude='*/sound' --exclude='*/drivers/gpu' --exclude='*/drivers/media' \
    --exclude='*/net/ethernet' --exclude='*/net/wireless' --exclude='./usr/lib/linux-image-*'
release=$(ls "$root/usr/lib/modules")
depmod -b "$root" "$release"

# The initrd only loads drivers, mounts the root file system and gives systemd its credentials.
mkdir "$initrd/dev" "$initrd/root" "$initrd/modules"
dpkg-deb --fsys-tarfile "$root"/tmp/kernel/busybox-static_*.deb | tar -xO ./usr/bin/busybox >"$initrd/busybox"
modprobe -d "$root" -S "$release" --show-depends -a virtio_pci virtio_blk virtio_net virtio_rng crc32c_generic ext4 |
  awk '$1 == "insmod" && !seen[$2]++ { print $2 }' >"$work/modules"
number=10
while read -r module; do xz -dc "$module" >"$initrd/modules/$((number += 1)).ko"; done <"$work/modules"
cat >"$initrd/init" <<'END'
#!/busybox sh
/busybox mount -t devtmpfs dev /dev
for module in /modules/*; do /busybox insmod "$module"; done
until [ -b /dev/vda2 ]; do /busybox sleep 0.1; done
/busybox mount -t ext4 /dev/vda2 /root
/busybox mkdir -p /root/etc/credstore
/busybox tar -xf /dev/vdb -C /root/etc/credstore
exec /busybox switch_root /root /sbin/init
END
chmod 755 "$initrd/init" "$initrd/busybox"
(cd "$initrd" && find . | cpio --quiet -o -H newc) >"$boot/initramfs"

case $kernel in arm64) firmware=qemu_arm64 ;; armhf) firmware=qemu_arm ;; esac
dpkg-deb --fsys-tarfile "$root"/tmp/u-boot-qemu_*.deb | tar -xO "./usr/lib/u-boot/$firmware/u-boot.bin" >"$work/out/u-boot.bin"
mkimage -A arm -T script -C none -d "$here/firmware.txt" "$boot/boot.scr" >>"$log"
mv "$root/boot/vmlinuz-$release" "$boot/kernel.img"
printf 'auto_initramfs=1\n\n[cm4]\notg_mode=1\n\n[all]\n' >"$boot/config.txt"
# As on a Pi, without a newline.
printf 'console=ttyAMA0,115200 root=/dev/vda2 rootfstype=ext4 fsck.repair=yes rootwait quiet' >"$boot/cmdline.txt"
rm -rf "$root"/tmp/*

disk=$work/out/disk.img
truncate -s 16G "$disk"
printf 'start=4MiB, size=512MiB, type=c, bootable\nstart=516MiB, type=83\n' | sfdisk -q "$disk"
mkfs.vfat -F 32 -s 4 -n bootfs --offset 8192 "$disk" $((512 * 1024)) >>"$log" 2>&1
mcopy -i "$disk@@4M" "$boot"/* ::
mkfs.ext4 -q -F -L rootfs -E "offset=$((516 * 1024 * 1024)),nodiscard,assume_storage_prezeroed=1" -d "$root" "$disk" $((16 * 1024 - 516))M >>"$log"
chmod 644 "$work"/out/*
mv "$work/out" "$out"
