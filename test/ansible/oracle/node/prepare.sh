#!/bin/sh
# Runs once on a new node: creates what every playbook starts from, and saves it in /opt/pristine for reset.sh.
set -eu
here=$(dirname "$0")

groupadd -g 1500 crew
useradd -m -u 1501 -U -s /bin/sh -G crew ann

mkdir -p /srv/t/d /srv/t/shared /opt/play
cd /srv/t
printf 'one\ntwo\nthree\n' >a
printf 'key=1\n# other=2' >b
printf 'one\n' >d/c
printf 'one\n' >shared/s
chmod 640 b
chown ann:crew shared/s
chgrp crew shared
chmod 2777 shared
ln a hard
ln -s a soft
ln -s d via
ln -s new dangling
ln -s /etc/systemd/system units

cp -R "$here/files/." /opt/play
chmod -R u=rwX,go=rX /opt/play
find /srv /opt/play -exec touch -h -d @1000000000 {} +
tar -C /opt/play/files/tree --sort=name -cf /opt/play/files/tree.tar .
cp /opt/play/files/tree.tar /srv/tree.tar
sed 's/{{ word }}/original/' /opt/play/templates/unit.j2 >/lib/systemd/system/demo-old.service
touch -d @1000000000 /srv/tree.tar /opt/play/files/tree.tar /lib/systemd/system/demo-old.service
systemctl daemon-reload

mkdir /opt/pristine
cd /
cp -a --parents srv opt/play home/ann etc/passwd etc/group etc/shadow etc/gshadow etc/subuid etc/subgid \
  etc/demo usr/share/demo var/lib/dpkg/status var/lib/dpkg/info/demo-* var/lib/apt /opt/pristine
