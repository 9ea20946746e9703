#!/bin/sh
# Written by fleet. The service of a k3s server runs this script before each start. Exit code 78 stops the start, and any other lets it
# continue. It stops k3s only if the record beside it says that
# - a restore or a rollback is replacing the data or the binary of this server, or
# - this server had a database, and k3s would now create an empty one.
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

is_newer() { [ -n "$(find -L "$1" -newer "$2")" ]; }
has_database() { [ -s "$1/server/db/state.db" ] || [ -n "$(ls -A "$1/server/db/etcd/member/wal" 2> /dev/null)" ]; }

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
    *" $1 "*) value=${arguments##*" $1 "} ;;
    *" $1="*) value=${arguments##*" $1="} ;;
    *) return 1 ;;
  esac
  printf ' %s\n' "$value" | sed 's/ [-;>].*//; s/^ *//; s/ *$//'
}

config=$(flag --config || flag -c || echo "${K3S_CONFIG_FILE:-$directory/config.yaml}")
settings=$(for file in "$config" "$config".d/*.yaml "$config".d/*.yml; do cat "$file" && echo; done 2> /dev/null | tr -d "\"'\r" | sed 's/^#.*//; s/ #.*//')

# Flags win over the config files, and these over the environment.
# setting NAME SHORT_FLAG VALUE_OF_VARIABLE
setting() {
  flag "--$1" || flag "$2" || printf '%s: %s\n%s\n' "$1" "$3" "$settings" | sed -n "s/ *\$//; s/^ *$1 *: *//p" | tail -n 1
}

data=$(setting data-dir -d "${K3S_DATA_DIR-}")
case $data in
  '') case $arguments$settings in *data-dir*) exit 0 ;; esac; data=/var/lib/rancher/k3s ;;
  *[\$%]* | [!/]*) exit 0 ;;
esac
has_database "$data" && exit 0
# The arguments are unknown or come from a variable, or the settings have the recorded directory in a form that was misread.
case $arguments in *" server "*) ;; *) exit 0 ;; esac
case $arguments in *\$* | *--cluster-reset* | *--disable-etcd*) exit 0 ;; esac
case $arguments$settings in *"$recorded"*) has_database "$recorded" && exit 0 ;; esac

# With one of these settings k3s needs no database.
[ -z "$(setting datastore-endpoint --datastore-endpoint "${K3S_DATASTORE_ENDPOINT-}")" ] || exit 0
[ "$(setting disable-etcd --disable-etcd '')" != true ] || exit 0

mount=$(field mount)
cut -d ' ' -f 5 /proc/self/mountinfo | sed 's/\\040/ /g' | grep -qxF "${mount:-/}" || [ "${mount:-/}" = / ] ||
  refuse "the database in $data/server/db is missing, and k3s would create one on another disk. Its disk is not mounted at $mount."

# A server that joins gets the data of the others.
[ -z "$(setting server -s "${K3S_URL-}")" ] || exit 0
refuse "the database in $data/server/db is missing, and k3s would create an empty cluster."
