#!/bin/sh
# Makes the node like Rocky 9, with the base policy of /tmp/rpms installed and all of these packages in dnf's repository. Runs in its
# chroot.
set -eu
repository=/opt/fake-node/repositories/rpm

# The scripts of the packages need bash.
ln -sf bash /usr/bin/sh

sh /tmp/repositories.sh
rm "$repository"/*selinux*.rpm
cp /tmp/rpms/*.rpm "$repository/"
createrepo_c -q "$repository"
sh /tmp/become.sh rocky
echo 'Rocky Linux release 9.5 (Blue Onyx)' >/etc/redhat-release
# Packages of RHEL expect these directories.
mkdir -p /var/lib/rpm-state /etc/sysconfig

# rpm must know what Debian's packages have installed.
cat >/tmp/debian-programs.spec <<'END'
Name: debian-programs
Version: 12
Release: 1
Summary: what Debian's packages provide
License: none
BuildArch: noarch
Provides: /bin/sh /bin/awk /usr/bin/sha512sum coreutils sed rpm-plugin-selinux
Provides: policycoreutils = 3.4-1, policycoreutils-python-utils = 3.4-1, libselinux-utils = 3.4-1
%description
What Debian's packages provide.
%files
END
rpmbuild -bb --define '_topdir /tmp/top' /tmp/debian-programs.spec
rpm -i /tmp/top/RPMS/noarch/debian-programs-*.rpm
# selinux-policy writes its configuration, which enforces, only where there is none.
rm /etc/selinux/config
rpm -i /tmp/rpms/selinux-policy-[0-9]*.rpm /tmp/rpms/selinux-policy-targeted-*.rpm
