#!/bin/sh
# Written by fleet. The service of a k3s server runs this script before each start. Exit code 78 stops the start, and any other lets it
# continue. It stops k3s only if the record beside it says that
# - a restore or a rollback is replacing the data or the binary of this server, or
# - this server had a database, and k3s would now begin a cluster without it, or start on an old copy beneath its mount point.
# Whatever it cannot read or understand lets k3s start.
# $1: the arguments of k3s. Default: those of k3s.service.

directory=${0%/*}
record=$directory/fleet-cluster.json

# fleet writes one field a line.
field() { sed -n "s/^ *\"$1\": \"\{0,1\}\([^\"]*[^\",]\)\"\{0,1\},\{0,1\}\$/\1/p" "$record" | head -n 1; }

# In the format of k3s' own fatal errors.
refuse() {
  printf 'time="%s" level=fatal msg="fleet-guard: %s To start anyway, delete %s."\n' "$(date -u +%Y-%m-%dT%H:%M:%SZ)" "$1" "$record" >&2
  exit 78
}

mount_points() { cut -d ' ' -f 5 /proc/self/mountinfo | sed 's/\\040/ /g'; }

is_newer() { [ -n "$(find -L "$1" -newer "$2")" ]; }

# k3s discards etcd data that has a tombstone, and takes even an empty member/wal for a member (Register and IsInitialized in pkg/etcd).
# On a server that had an etcd member, state.db is from before the migration to etcd.
has_database() {
  set -- "$1/server/db" "$1"/server/db/etcd/member/wal/*.wal
  if [ -e "$1/etcd/tombstone" ]; then false
  elif [ -d "$1/etcd/member/wal" ]; then [ -e "$2" ]
  else [ -s "$1/state.db" ] && [ -z "$(field member)" ]; fi
}

[ "$(tail -n 1 "$record" 2> /dev/null)" = '}' ] && [ "$(field format)" = 1 ] || exit 0
[ "$(field isHeld)" != true ] ||
  refuse 'a restore or a rollback is replacing the data of this server. fleet status shows how to finish or undo it.'

# A start with another agent-token changes cred/passwd, but not its copy in the datastore, and the next start would fail with "newer than
# datastore". With an older timestamp, k3s takes that copy and applies its settings again. A file that somebody has edited is left
# alone: k3s writes it between service.current.key and egress-selector-config.yaml (GenServerDeps in pkg/daemons/control/deps).
recorded=$(field dataDirectory)
(cd "$recorded/server" && [ -e etc/egress-selector-config.yaml ] &&
  is_newer cred/passwd cred/ipsec.psk && ! is_newer tls/service.current.key cred/passwd &&
  ! is_newer cred/passwd etc/egress-selector-config.yaml && touch -r cred/ipsec.psk cred/passwd) 2> /dev/null

[ "$(field hadDatabase)" = true ] || exit 0

arguments=$(printf ' %s ' "${1-$(timeout 10 systemctl show -p ExecStart k3s.service 2> /dev/null)}" | tr '\n\t' '  ' | tr -d "\"'\\\\")

# The value of the last such flag, which ends before the next flag. Fails without one.
flag() {
  case $arguments in
    *" $1 "*) value=" ${arguments##*" $1 "}" ;;
    *" $1="*) value=${arguments##*" $1="} ;;
    *) return 1 ;;
  esac
  printf '%s\n' "$value" | sed 's/ [-;>].*//; s/^ *//; s/ *$//'
}

config=${K3S_CONFIG_FILE:-$(flag --config || flag -c || echo "$directory/config.yaml")}
case $config in *://*) exit 0 ;; esac

# One setting a line, also from JSON, and where the value is on the line below its key.
settings=$({
  cat "$config"
  for file in "$config".d/*; do case $file in *.[yY][aA][mM][lL] | *.[yY][mM][lL]) echo; cat "$file" ;; esac; done
  echo
} 2> /dev/null | sed 's/^#.*//; s/ #.*//; /^ *{/y/{,}/\n\n\n/' | tr -d "\"'\r" | sed '$!N; s/: *\n  *\([^ ]\)/: \1/; P; D')

# Flags win over the config files, and these over the environment, also with an empty value.
# setting NAME SHORT_FLAG VALUE_OF_VARIABLE
setting() {
  flag "--$1" || flag "-$1" || flag "$2" ||
    printf '%s: %s\n%s\n' "$1" "$3" "$settings" | sed -n "s/ *\$//; s/: *null\$/:/; s/: *~\$/:/; s/^ *$1 *: *//p" | tail -n 1
}

# A token file replaces the token, also if it is empty. k3s does not join with server/token. Source: pkg/cli/server.
has_token() {
  file=$(setting token-file --token-file "${K3S_TOKEN_FILE-}")
  case $file in
    '') [ -n "$(setting token -t "${K3S_TOKEN:+set}")" ] ;;
    *[\$%]* | [!/]*) true ;;
    *) grep -qs '[^[:space:]]' "$file" ;;
  esac
}

data=$(setting data-dir -d "${K3S_DATA_DIR-}")
case $data in
  '') case $arguments$settings in *data-dir*) exit 0 ;; esac; data=/var/lib/rancher/k3s ;;
  *[\$%]* | [!/]*) exit 0 ;;
esac
mount=$(field mount)
# As isBeneathRecordedMount in fleet. The directory is entered first, because that triggers an automount.
if has_database "$data"; then
  place=$(cd -P "$data/server/db" 2> /dev/null && { cd -P etcd 2> /dev/null || :; pwd; })/
  case $place in "${mount:-/}"/*) ;; *) exit 0 ;; esac
  mount_points | { while IFS= read -r point; do
    case $point/ in "$mount"/*) case $place in "$point"/*) exit 0 ;; esac ;; esac
  done; exit 1; } || refuse "the disk of the database is not mounted at $mount, and k3s would start on an old copy beneath it. Mount it, and start k3s."
  exit 0
fi
# The arguments are unknown or come from a variable, or the settings have the recorded directory in a form that was misread.
case $arguments in *" server "*) ;; *) exit 0 ;; esac
case $arguments in *\$* | *--cluster-reset* | *" --disable-etcd "*) exit 0 ;; esac
case $arguments$settings in *"$recorded"*) has_database "$recorded" && exit 0 ;; esac

# With one of these settings k3s needs no database. A member/wal wins over the endpoint.
db=$data/server/db
wal=$db/etcd/member/wal
[ -z "$(setting datastore-endpoint --datastore-endpoint "${K3S_DATASTORE_ENDPOINT-}")" ] || [ -d "$wal" ] || exit 0
case $(setting disable-etcd --disable-etcd '') in [tT]* | 1) exit 0 ;; esac

if [ -e "$db/etcd/tombstone" ]; then problem="this server was removed from etcd, so k3s discards the database in $db"
elif [ -d "$wal" ]; then problem="$wal has no write-ahead log"
else problem="the database in $db is missing"; fi

mount_points | grep -qxF "${mount:-/}" || [ "${mount:-/}" = / ] ||
  refuse "$problem, and k3s would create one on another disk. Its disk is not mounted at $mount. Mount it, and start k3s."

# A server that joins gets the data of the others. Without a token k3s ignores the address (assignManagedDriver in pkg/cluster).
advice='With this server in the inventory, fleet up joins it to the other servers. If none has the data, run fleet snapshot restore.'
[ -n "$(setting server -s "${K3S_URL-}")" ] || refuse "$problem, and k3s would create an empty cluster. $advice"
has_token || refuse "$problem, and without a token to join with, k3s would create an empty cluster. $advice"

# With a member/wal, k3s creates a cluster if the join address does not answer, as when it is this server's own. Without one, k3s exits
# instead (shouldBootstrapLoad in pkg/cluster).
[ ! -d "$wal" ] || mv "$wal" "$wal-old-$(date +%s)" 2> /dev/null ||
  refuse "$problem, and k3s could create an empty cluster. Move $wal away, and start k3s."
