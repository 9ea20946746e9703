#!/bin/sh
# Finds the rules of a node that drop or reject packets, and has test-copy.bash test each set of them. It prints:
#
#   filter LABEL ID...               the paths that these rules close
#   filter LABEL untested REASON   why they could not be tested
#   client ADDRESS                 where the SSH connection comes from; only with a filter, as is the next
#   balancer ADDRESS
#
# Its arguments are the paths, as resolve-paths.bash takes them. src/k3s/host/facts/closed-paths.ts sets these:

# The time limit for one copy of the rules, the networks of pods, and the name of a load balancer or nothing.
: "${seconds:?}" "${pods?}" "${balancer?}"
# `true` or `false`.
: "${has_k3s:?}" "${has_custom_cni:?}"
# Regular expressions: the chains of Kubernetes and its network plugins, and the interfaces of containers.
: "${cluster_chains:?}" "${inner_interfaces:?}"
# The texts of the other files of this directory.
: "${resolve_paths:?}" "${test_copy:?}" "${send_vrrp:?}"
: "${filtering_tables:?}" "${own_nft_rules:?}" "${own_iptables_rules:?}" "${with_ufw_rule:?}"

# Programs also warn on healthy nodes. Where one fails, its message is read separately.
exec 2> /dev/null

wanted_paths=$(printf '%s\n' "$@")
origin=''
export LC_ALL=C seconds inner_interfaces send_vrrp client has_pods paths links origin program

# sudo removes SSH_CONNECTION from the environment, but an ancestor of this process has it.
find_client() {
  pid=$$ client=''
  while [ -z "$client" ] && [ "${pid:-0}" -gt 1 ]; do
    client=$(tr '\0' '\n' < "/proc/$pid/environ" | sed -n 's/^SSH_CONNECTION=\([^ %]*\).*/\1/p')
    pid=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$pid/status")
  done
}

# What all tests share. Sets `obstacle` if none can run.
prepare() {
  origin=$(readlink /proc/self/ns/net) links=$(ls /sys/class/net) has_pods=yes obstacle=''
  find_client
  echo "client $client"
  if [ -n "$balancer" ]; then
    timeout "$seconds" getent ahosts "$balancer" | awk '{ print "balancer", $1 }' | sort -u
  fi
  # An adopted cluster may have another pod network than the inventory implies.
  if "$has_k3s"; then
    subnets=/run/flannel/subnet.env
    if "$has_custom_cni" || { [ -e $subnets ] && ! grep -qF "=${pods%% *}" $subnets; }; then has_pods=''; fi
  fi
  for name in bash ip unshare nsenter; do
    command -v "$name" > /dev/null || obstacle="${obstacle:+$obstacle, }$name"
  done
  if [ -n "$obstacle" ]; then
    obstacle="the node lacks $obstacle"
  elif ! paths=$(printf '%s\n' "$wanted_paths" | bash -c "$resolve_paths"); then
    obstacle='bash could not look up the routes of the node'
  elif [ -z "$paths" ]; then
    obstacle='ip shows no address or route for any path'
  fi
}

# LABEL REASON
untested() {
  printf 'filter %s untested %s\n' "$1" "$(printf '%s\n' "$2" | tail -n 1)"
}

# LABEL COMMAND..., after this command has failed to print rules.
unreadable() {
  label=$1
  shift
  message=$("$@" 2>&1 > /dev/null) && return
  case $message in
  # The kernel lacks this kind of tables, and so has no such rules.
  *'does not exist'* | *'not supported'* | *'Invalid argument'*) return ;;
  *incompatible*) command -v nft > /dev/null && return ;;
  esac
  untested "$label" "$1 has failed${message:+: $(printf '%s\n' "$message" | head -n 1)}"
}

# LABEL RULES. Succeeds if the rules close a path.
try() {
  [ -n "$origin" ] || prepare
  if [ -n "$obstacle" ]; then
    untested "$1" "$obstacle"
    return 1
  fi
  output=$(printf '%s\n' "$2" | timeout "$seconds" unshare -n bash -c "$test_copy" 2>&1)
  status=$?
  case $status in
  0)
    echo "filter $1${output##*closed}"
    [ -n "${output##*closed}" ]
    return
    ;;
  # The second is from BusyBox' timeout.
  124 | 143) untested "$1" "the test has not ended within $seconds s" ;;
  *) untested "$1" "${output:-unshare has ended with the exit code $status}" ;;
  esac
  return 1
}

# FAMILY
own_iptables() {
  awk -v family="$1" -v pods="$pods" -v cluster_chains="$cluster_chains" "$own_iptables_rules"
}

# -A|-I CHAINS
with_ufw() {
  printf '%s\n' "$rules" | awk -v how="$1" -v chains="$2" "$with_ufw_rule"
}

programs=iptables readable=0
if read -r _ < /proc/net/ip_tables_names && iptables -V | grep -q nf_tables; then programs='iptables iptables-legacy'; fi
for program in $programs; do
  command -v "$program-save" > /dev/null || continue
  rules=$("$program-save" -t filter) || unreadable iptables "$program-save" -t filter
  rules=$(
    printf '%s' "$rules" | own_iptables 4
    "ip6${program#ip}-save" -t filter | own_iptables 6
  )
  case $rules in '4 *filter'*) readable=1 ;; esac
  case $rules in *DROP* | *REJECT*) ;; *) continue ;; esac
  for name in $(printf '%s\n' "$rules" | grep -o -e '--match-set [^ ]*' | cut -d ' ' -f 2 | sort -u); do
    rules=$(
      printf '%s\n' "$rules"
      ipset save "$name" | sed 's/^/set /'
    )
  done
  case $rules in
  # What stays closed if ufw's last rule accepts everything is denied. If its first rule does, plain rules of iptables close it.
  *'-j ufw-user-input'*)
    try ufw "$rules" &&
      try ufw-appended "$(with_ufw -A 'input|forward')" &&
      try iptables "$(with_ufw -I 'input|forward|output')"
    ;;
  *'-j INPUT_ZONES'* | *'-j INPUT_POLICIES'*) try firewalld "$rules" ;;
  *) try iptables "$rules" ;;
  esac
done

program=nft
if command -v nft > /dev/null; then
  chains=$(nft list chains) || unreadable nftables nft list chains
  for table in $(printf '%s\n' "$chains" | awk -v readable=$readable "$filtering_tables"); do
    set -- nft -s list table "${table%%:*}" "${table#*:}"
    rules=$("$@") || unreadable "$table" "$@"
    rules=$(printf '%s\n' "$rules" | awk -v cluster_chains="$cluster_chains" "$own_nft_rules")
    case $rules in *drop* | *reject*) try "$table" "$rules" ;; esac
  done
fi
true
