#!/bin/sh
# Records what happens on a node, for recorder.ts. It is installed under the names of the programs that it wraps, and systemd calls it
# as `record.sh started` and `record.sh stopped`. Only builtins are used for frequent commands, because a program costs a millisecond.
set -u

# All nodes write to one pipe, which orders their lines. A write of up to 4096 bytes is atomic.
record() { # record KIND DETAIL
  read -r node < /etc/hostname
  read -r uptime _ < /proc/uptime
  printf '%s\t%s\t%s\t%s\t%.300s\n' "$uptime" "$node" "${SSH_CLIENT-}" "$1" "${2%%
*}" > /mnt/history
}

# Sets $began to the start of the script that runs this command, in 1/100 s since boot. The shell of an SSH session runs each script in a
# subshell; a job that has outlived its session is a child of init.
find_beginning() {
  pid=$PPID began=0 inner=
  while [ "$pid" -gt 1 ] && read -r stat < "/proc/$pid/stat"; do
    case $stat in *'(sshd)'*) began=${inner:-$began} && return ;; esac
    # shellcheck disable=SC2086
    set -- ${stat##*) }
    [ "$began" = 0 ] || inner=$began
    pid=$2 began=${20}
  done 2> /dev/null
}

record_command() {
  find_beginning
  record command "$began $program $*"
}

program=${0##*/}
case $program in
record.sh)
  if [ "$1" = started ]; then
    record version "$("/proc/$MAINPID/exe" --version | sed -n 's/.* version \(v[^ ]*\).*/\1/p')"
    record flag "$(grep -ahos 'max-pods=[0-9]*' "/proc/$MAINPID/cmdline" /etc/rancher/k3s/config.yaml)"
  fi
  record "$1" ''
  exit
  ;;
kubectl) real=/opt/k3s-stand-in/kubectl.real ;;
*) real=/usr/bin/$program ;;
esac
[ -n "${SSH_CLIENT-}" ] || exec "$real" "$@"

# The relay for writes is a running action, whose cat copies to the socket of the API. Each large piece counts as a command: the small
# ones are HTTP/2's own.
if [ "$program" = cat ]; then
  # shellcheck disable=SC3013
  { [ /proc/self/fd/1 -ef /proc/self/fd/3 ] && grep -qs "^0 $PPID " /run/fleet/runs/*.action; } || exec "$real" "$@"
  piece=/run/fleet-piece.$$
  while dd bs=65536 count=1 of="$piece" status=none && [ -s "$piece" ]; do
    if [ "$(wc -c < "$piece")" -gt 100 ]; then
      IFS='. ' read -r seconds hundredths _ < /proc/uptime
      record command "$seconds$hundredths a request to the API"
    fi
    "$real" "$piece" || exit
  done
  exit
fi

# Taking a lock renames its heartbeat, so that a new owner is seen at once.
owner=
{ read -r owner < /run/fleet/lock/owner; } 2> /dev/null
[ -z "$owner" ] || record owner "$owner"

last=
for last; do :; done
case "$program $*" in
'systemctl show'* | 'systemctl is-'* | 'kubectl get'* | 'kubectl api-resources'*) ;;
'mv /run/fleet/lock '*) record unlocked '' ;;
mv*/manifests/takeover.yaml)
  record_command "$@"
  "$real" "$@" || exit
  record manifest "$(grep -o 'revision-[0-9]*' "$last")"
  exit
  ;;
# Locks, jobs and temporary files are no part of the cluster.
mv* | rm*) case $last in /run/* | /tmp/* | *.fleet-*~) ;; *) record_command "$@" ;; esac ;;
*) record_command "$@" ;;
esac
exec "$real" "$@"
