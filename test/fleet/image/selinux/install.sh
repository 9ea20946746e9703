#!/bin/sh
# Turns a minimal Debian 12 into a virtual node with the programs of SELinux. Runs in its chroot. RHEL 9 has the same systemd, 252, so
# its policy fits.
set -eu
export DEBIAN_FRONTEND=noninteractive
install_packages() { apt-get install -y -q --no-install-recommends "$@"; }

printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d
printf 'force-unsafe-io\npath-exclude=/usr/share/doc/*\npath-exclude=/usr/share/man/*\npath-exclude=/usr/share/locale/*\n' \
  >/etc/dpkg/dpkg.cfg.d/virtual-node
mkdir -p /etc/initramfs-tools/conf.d
printf 'MODULES=list\nCOMPRESSLEVEL=1\nRESUME=none\n' >/etc/initramfs-tools/conf.d/virtual-node

# Go's servers listen with Multipath TCP, which RHEL has off in every network namespace and Debian has on. With SELinux, Debian 12's
# own kernel 6.1 resets such connections to a pod. Its kernel 6.12 is in the security archive.
mirror=$(awk '$1 == "deb" { print $2; exit }' /etc/apt/sources.list)
echo "deb ${mirror%/}-security bookworm-security main" >>/etc/apt/sources.list
apt-get update -q
install_packages systemd systemd-sysv udev dbus initramfs-tools zstd
printf 'virtio_pci\nvirtio_blk\next4\n' >>/etc/initramfs-tools/modules
install_packages linux-image-6.12-cloud-amd64 openssh-server sudo iproute2 procps kmod ca-certificates curl tzdata e2fsprogs iptables \
  keepalived auditd selinux-utils policycoreutils policycoreutils-python-utils rpm dnf createrepo-c libarchive-tools

sh /tmp/users.sh

echo server-1 >/etc/hostname
printf '127.0.0.1 localhost\n127.0.1.1 server-1\n::1 localhost\n' >/etc/hosts
echo 'nameserver 10.0.2.3' >/etc/resolv.conf
echo 'LABEL=root / ext4 defaults 0 0' >/etc/fstab
# QEMU's DHCP server names no router in a restricted network. `removeDefaultRoute` deletes the second file.
mkdir /etc/systemd/network/50-dhcp.network.d
printf '[Match]\nDriver=virtio_net\n[Network]\nDHCP=ipv4\nIPv6AcceptRA=no\n' >/etc/systemd/network/50-dhcp.network
printf '[Network]\nGateway=10.0.2.2\n' >/etc/systemd/network/50-dhcp.network.d/gateway.conf
# The settings for a node beside containers come as a credential, which systemd reads by itself only from version 256 on.
mkdir /etc/systemd/system/systemd-tmpfiles-setup.service.d /etc/systemd/system/systemd-networkd.service.d
echo 'f^ /etc/systemd/network/10-bridge.network 0644 - - - network.network.10-bridge' >/etc/tmpfiles.d/bridge.conf
printf '[Service]\nLoadCredential=network.network.10-bridge\n' >/etc/systemd/system/systemd-tmpfiles-setup.service.d/bridge.conf
printf '[Unit]\nAfter=systemd-tmpfiles-setup.service\n' >/etc/systemd/system/systemd-networkd.service.d/bridge.conf
# Under software emulation a busy machine misses systemd's own deadlines.
mkdir -p /etc/systemd/system.conf.d
printf '[Manager]\nDefaultDeviceTimeoutSec=10min\nDefaultTimeoutStartSec=10min\n' >/etc/systemd/system.conf.d/emulation.conf
printf 'HostKey /etc/ssh/ssh_host_ed25519_key\nUseDNS no\n' >/etc/ssh/sshd_config.d/virtual-node.conf

# One log with every denial. No system calls are audited, which would cost time.
sed -i 's/^max_log_file_action.*/max_log_file_action = IGNORE/; s/^log_format.*/log_format = RAW/' /etc/audit/auditd.conf
echo '-a task,never' >>/etc/audit/rules.d/audit.rules

systemctl enable systemd-networkd.service
systemctl disable keepalived.service systemd-networkd-wait-online.service
systemctl mask getty.target apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer e2scrub_reap.service fstrim.timer \
  systemd-firstboot.service systemd-binfmt.service systemd-journald-audit.socket
systemctl set-default multi-user.target
# These only cost an emulated processor time: generators without work, and a systemd for each login.
mkdir -p /etc/systemd/system-generators
for generator in getty gpt-auto hibernate-resume rc-local run system-update sysv; do
  ln -s /dev/null "/etc/systemd/system-generators/systemd-$generator-generator"
done
sed -i '/pam_systemd/d' /etc/pam.d/common-session
sed -i '/pam_motd/d' /etc/pam.d/sshd

systemd-machine-id-setup
rm -rf /etc/ssh/ssh_host_* /usr/sbin/policy-rc.d /var/cache/apt/archives/*.deb /var/lib/apt/lists
