#!/bin/bash
# Runs in a new network namespace, which ends with it. It loads the firewall rules from its input, and lets the kernel judge one
# packet of each path. Its last line is `closed ID...`, or the reason of its failure. It fails if a packet has not reached the rules,
# except for VRRP, which only Python can send.

# `program` is nft or a variant of iptables, whose lines begin with `4`, `6` or `set`. `paths` has lines `ID PROTOCOL PORT FROM
# INTERFACE TO INTERFACE [SERVICE]`, where `lo` is the node itself. `links` are the node's interfaces, and `origin` is its namespace.
: "${program:?}" "${paths:?}" "${links?}" "${origin:?}" "${seconds:?}" "${send_vrrp:?}"

# REASON [MESSAGES]
fail() {
  echo "$1${2:+: ${2%%$'\n'*}}"
  exit 1
}

# Sends the first packet of each path of one side, and waits for no answer: a process that sleeps in connect() has sent its SYN.
# bash cannot choose a source address, so a route does.
send() {
  while read -r id protocol port from in to out service; do
    if [ "$in" = lo ]; then side=node link=$out; else side=others link=$in; fi
    [ $side = "$1" ] || continue
    to=${service:-$to}
    [ "$routed" = "$from $to" ] || ip route replace "$to" dev "$link" src "$from" || continue
    routed="$from $to"
    # These fail if the rules reject the packet.
    case $protocol in
    udp) echo > "/dev/udp/$to/$port" ;;
    tcp)
      (exec 3<> "/dev/tcp/$to/$port") &
      while read -r _ _ state _ < "/proc/$!/stat" && [ "$state" != S ]; do :; done
      kill -9 $!
      wait $!
      ;;
    vrrp) python3 -c "$send_vrrp" "$to" ;;
    esac 2> /dev/null
  done <<< "$paths"
}

# For each program, `load` loads the rules with counters before and after them, and `counted` prints the counters that have seen a packet.
if [ "$program" = nft ]; then
  load() {
    {
      echo "$rules"
      echo 'table inet fleet_probe { chain before { }; chain after { }; }'
      for hook in input forward output; do
        echo "table inet fleet_probe { chain before_$hook { type filter hook $hook priority -9999; jump before; }; }"
        echo "table inet fleet_probe { chain after_$hook { type filter hook $hook priority 9999; jump after; }; }"
      done
      while read -r id protocol port from in to out service; do
        case $to in *:*) ip=ip6 ;; *) ip=ip ;; esac
        if [ "$protocol" = vrrp ]; then match='meta l4proto 112'; else match="$protocol dport $port"; fi
        for chain in before after; do
          echo "add rule inet fleet_probe $chain $ip saddr $from $ip daddr $to $match counter comment \"$chain-$id\""
        done
        [ -z "$service" ] ||
          echo "table $ip fleet_probe { chain services { type nat hook prerouting priority -100; $ip daddr $service dnat to $to; }; }"
      done <<< "$paths"
    } | nft -f -
  }
  counted() {
    nft list table inet fleet_probe | sed -n 's/.* packets [1-9].*"\(.*\)".*/\1/p'
  }
else
  families=''
  [[ $paths != *.*.*.* ]] || families=4
  [[ $paths != *:* ]] || families+=' 6'
  # The table mangle comes before the table filter, and these chains of the table nat after it.
  load() {
    [[ $rules != *--match-set* ]] || sed -n 's/^set //p' <<< "$rules" | ipset -exist restore
    for family in $families; do
      before='' after=''
      while read -r id protocol port from in to out service; do
        case $family:$to in 4:*:* | 6:*.*) continue ;; esac
        if [ "$protocol" = vrrp ]; then match='-p 112'; else match="-p $protocol --dport $port"; fi
        case $in:$out in
        *:lo) first=INPUT last=INPUT ;;
        lo:*) first=OUTPUT last=POSTROUTING ;;
        *) first=FORWARD last=POSTROUTING ;;
        esac
        before+="-A $first -s $from -d $to $match -m comment --comment before-$id"$'\n'
        after+="-A $last -s $from -d $to $match -m comment --comment after-$id"$'\n'
        [ -z "$service" ] || after+="-A PREROUTING -d $service -j DNAT --to-destination $to"$'\n'
      done <<< "$paths"
      [ "$before" ] || continue
      {
        sed -n "s/^$family //p" <<< "$rules"
        # The table nat sees only tracked packets.
        printf '*mangle\n-A INPUT -m conntrack --ctstate NEW\n%sCOMMIT\n*nat\n%sCOMMIT\n' "$before" "$after"
      } | "ip${family#4}${program#ip}-restore" || return
    done
  }
  counted() {
    for family in $families; do "ip${family#4}${program#ip}-save" -c; done |
      sed -En 's/^.[1-9].*--comment "?((before|after)-[0-9]+).*/\1/p'
  }
fi

# `here` and `there` collect commands of `ip` for this namespace and for that of `others`.
# Without ARP, both ends of a link need the same hardware address.
add_link() {
  if [ "$1" = lo ] || [ "${made[$1]}" ]; then return; fi
  made[$1]=1
  here+="link add name $1 address 2:0:0:0:0:1 type veth peer name $1 address 2:0:0:0:0:1 netns $others"$'\n'
  here+="link set dev $1 arp off up"$'\n'
  there+="link set dev $1 arp off up"$'\n'
}

# VARIABLE ADDRESS INTERFACE. Without `nodad` an IPv6 address is unusable for a second; for IPv4 the option causes a warning.
add_address() {
  local option=''
  [[ $2 != *:* ]] || option=nodad
  printf -v "$1" '%saddress replace %s dev %s %s\n' "${!1}" "$2" "$3" "$option"
}

# An IPv6 address gets its local route only a moment later.
add_own_address() {
  add_address here "$1" "$2"
  here+="route replace local $1 dev $2"$'\n'
}

connect() {
  declare -A made
  here='link set lo up'$'\n'
  there=$here
  for name in $links; do [[ $rules != *"\"$name\""* ]] || add_link "$name"; done
  while read -r id protocol port from in to out service; do
    add_link "$in"
    add_link "$out"
    if [ "$in" = lo ]; then
      add_own_address "$from" "$out"
    else
      here+="route replace $from dev $in"$'\n'
      add_address there "$from" "$in"
    fi
    if [ "$out" = lo ]; then add_own_address "$to" "$in"; else here+="route replace $to dev $out"$'\n'; fi
  done <<< "$paths"
  for file in /proc/sys/net/ipv[46]/conf/all/forwarding; do echo 1 > "$file"; done
  ip -force -batch - <<< "$here"
  nsenter -t "$others" -n ip -force -batch - <<< "$there" || echo "nsenter has ended with the exit code $?"
}

[ "$(readlink /proc/self/ns/net)" != "$origin" ] || fail 'unshare has not made a network namespace'
rules=$(cat)

# A second namespace plays all other machines and the pods.
read -r others < <(exec unshare -n sh -c "echo \$\$; exec sleep $seconds" 2>&1)
[[ $others =~ ^[0-9]+$ ]] || fail 'unshare has not made a second network namespace' "$others"
trap 'kill "$others" 2> /dev/null' EXIT

# A failed command may concern a link that no packet needs, so these messages count only if a packet is missing.
messages=$(connect 2>&1)
refusal=$(load 2>&1) || fail "$program has not loaded a copy of them" "$refusal"
messages+=${messages:+$'\n'}$({
  nsenter -t "$others" -n bash -c "$(declare -f send); send others"
  send node
} 2>&1)

seen=" $(counted | tr '\n' ' ') "
closed=''
while read -r id protocol _ from _ to _; do
  if [[ $seen != *" before-$id "* ]]; then
    [ "$protocol" = vrrp ] || fail "a test packet from $from to $to has not reached them" "$messages"
  elif [[ $seen != *" after-$id "* ]]; then
    closed+=" $id"
  fi
done <<< "$paths"
echo "closed$closed"
