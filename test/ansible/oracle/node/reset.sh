#!/bin/sh
# Restores all that playbooks may change. With the argument `units` also the state of systemd, which takes longer.
set -eu

[ "${1:-}" != units ] || systemctl stop 'demo-*' 2>/dev/null
rm -rf /srv /opt/play /home/ann /home/bob /home/moved /root/demo* /var/mail/* /var/spool/cron/crontabs/* /etc/cron.d/demo* /etc/ansible \
  /etc/systemd/system/demo-* /etc/systemd/system/*.wants/demo-* /lib/systemd/system/demo-daemon.service \
  /etc/demo /usr/share/demo /var/lib/dpkg/info/demo-* /var/lib/apt /var/cache/apt/*.bin /var/cache/apt/archives/*.deb \
  /etc/apt/sources.list.d/*
cd /opt/pristine
cp -a --parents srv opt/play home/ann etc/* usr/share/demo var/lib/dpkg/status var/lib/dpkg/info/* var/lib/apt /
if [ "${1:-}" = units ]; then
  systemctl daemon-reload
  systemctl reset-failed
fi
