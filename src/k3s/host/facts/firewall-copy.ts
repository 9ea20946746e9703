import { sh } from '../../../core/shell.ts';
import { innerInterfaces } from '../../facts/firewall.ts';

/** The scripts in this file are for bash, which can send packets. */

/**
 * Sends the first packet of each path, and waits for no answer: a process that sleeps in connect() has sent its SYN. bash cannot
 * choose a source address, so a route does.
 */
const send = sh`send() {
  while read -r id protocol port from in to out service; do
    if [ "$in" = lo ]; then side=node link=$out; else side=others link=$in; fi
    [ $side = "$1" ] || continue
    to=\${service:-$to}
    [ "$routed" = "$from $to" ] || ip route replace "$to" dev "$link" src "$from" || continue
    routed="$from $to"
    case $protocol in
      udp) echo >"/dev/udp/$to/$port" ;;
      tcp) (exec 3<>"/dev/tcp/$to/$port") &
        while read -r _ _ state _ <"/proc/$!/stat" && [ "$state" != S ]; do :; done
        kill -9 $!; wait $! ;;
      vrrp) python3 -c 'import sys, socket as s; a = sys.argv[1]; s.socket(s.AF_INET6 if ":" in a else s.AF_INET, s.SOCK_RAW, 112).sendto(bytes(8), (a, 0))' "$to" ;;
    esac
  done <<<"$paths"
}`;

/** A second namespace plays all other machines and the pods. Without ARP, both ends of a link need the same hardware address. */
const connect = sh`read -r others < <(exec unshare -n sh -c 'echo $$; exec sleep "$seconds"') || exit
trap 'kill $others' EXIT
here='link set lo up'$'\\n' there=$here
declare -A made
link() {
  [ "$1" = lo ] || [ "\${made[$1]}" ] && return; made[$1]=1
  here+="link add name $1 address 2:0:0:0:0:1 type veth peer name $1 address 2:0:0:0:0:1 netns $others"$'\\n'"link set dev $1 arp off up"$'\\n'
  there+="link set dev $1 arp off up"$'\\n'
}
# An IPv6 address gets its local route only a moment later.
own() { here+="address replace $1 dev $2 nodad"$'\\n'"route replace local $1 dev $2"$'\\n'; }
for name in $links; do [[ $rules != *"\\"$name\\""* ]] || link "$name"; done
while read -r id protocol port from in to out service; do
  link "$in"; link "$out"
  if [ "$in" = lo ]; then own "$from" "$out"; else here+="route replace $from dev $in"$'\\n' there+="address replace $from dev $in nodad"$'\\n'; fi
  if [ "$out" = lo ]; then own "$to" "$in"; else here+="route replace $to dev $out"$'\\n'; fi
done <<<"$paths"
for file in /proc/sys/net/ipv[46]/conf/all/forwarding; do echo 1 >"$file"; done
ip -force -batch - <<<"$here"; nsenter -t "$others" -n ip -force -batch - <<<"$there"`;

/** Each loads the rules with counters before and after them, and prints the names of the counters that have seen a packet. */
const withNft = sh`load() {
  { echo "$rules"; echo 'table inet fleet_probe { chain before { }; chain after { }; }'
    for hook in input forward output; do
      echo "table inet fleet_probe { chain before_$hook { type filter hook $hook priority -9999; jump before; }; chain after_$hook { type filter hook $hook priority 9999; jump after; }; }"
    done
    while read -r id protocol port from in to out service; do
      case $to in *:*) ip=ip6 ;; *) ip=ip ;; esac
      if [ "$protocol" = vrrp ]; then match='meta l4proto 112'; else match="$protocol dport $port"; fi
      for chain in before after; do echo "add rule inet fleet_probe $chain $ip saddr $from $ip daddr $to $match counter comment \\"$chain-$id\\""; done
      [ -z "$service" ] || echo "table $ip fleet_probe { chain services { type nat hook prerouting priority -100; $ip daddr $service dnat to $to; }; }"
    done <<<"$paths"; } | nft -f -
}
counted() { nft list table inet fleet_probe | sed -n 's/.* packets [1-9].*"\\(.*\\)".*/\\1/p'; }`;

/** The table mangle comes before the table filter, and these chains of the table nat after it. */
const withIptables = sh`load() {
  for family in 4 6; do
    before= after=
    while read -r id protocol port from in to out service; do
      case $family:$to in 4:*:*|6:*.*) continue ;; esac
      if [ "$protocol" = vrrp ]; then match='-p 112'; else match="-p $protocol --dport $port"; fi
      case $in:$out in *:lo) first=INPUT last=INPUT ;; lo:*) first=OUTPUT last=POSTROUTING ;; *) first=FORWARD last=POSTROUTING ;; esac
      before+="-A $first -s $from -d $to $match -m comment --comment before-$id"$'\\n'
      after+="-A $last -s $from -d $to $match -m comment --comment after-$id"$'\\n'
      [ -z "$service" ] || after+="-A PREROUTING -d $service -j DNAT --to-destination $to"$'\\n'
    done <<<"$paths"
    [ "$before" ] || continue
    [[ $rules != *--match-set* ]] || sed -n 's/^set //p' <<<"$rules" | ipset -exist restore
    used+=" ip\${family#4}\${program#ip}"
    # The table nat sees only tracked packets.
    { sed -n "s/^$family //p" <<<"$rules"; printf '*mangle\\n-A INPUT -m conntrack --ctstate NEW\\n%sCOMMIT\\n*nat\\n%sCOMMIT\\n' "$before" "$after"; } |
      "\${used##* }-restore" || return
  done
}
counted() { for one in $used; do "$one-save" -c; done | sed -En 's/^.[1-9].*--comment "?((before|after)-[0-9]+).*/\\1/p'; }`;

/**
 * A script for a new network namespace, which ends with it. It loads the firewall rules from its input, lets the kernel judge one
 * packet of each path, and prints the ids of the closed paths. It fails if a packet has not reached the rules, except
 * for VRRP, which only Python can send.
 *
 * Its variables: `program` is nft or a variant of iptables, whose lines begin with `4`, `6` or `set`. `paths` has lines `ID PROTOCOL
 * PORT FROM INTERFACE TO INTERFACE [SERVICE]`, where `lo` is the node itself. `links` are the node's interfaces, `origin` is its own
 * namespace, and `seconds` the time limit.
 */
export const testCopy = sh`[ "$origin" ] && [ "$(readlink /proc/self/ns/net)" != "$origin" ] || exit
rules=$(cat)
${send}
if [ "$program" = nft ]; then ${withNft}
else ${withIptables}
fi
${connect}
load || exit
nsenter -t "$others" -n bash -c "$(declare -f send); send others"; send node
seen=" $(counted | tr '\\n' ' ') "
while read -r id protocol _; do
  if [[ $seen != *" before-$id "* ]]; then [ "$protocol" = vrrp ] || exit
  elif [[ $seen != *" after-$id "* ]]; then printf ' %s' "$id"; fi
done <<<"$paths"`;

/** Turns the paths in its arguments into the lines of `testCopy`, by the node's routes. Paths to the node's own address drop out. */
export const resolvePaths = sh`declare -A routes outer
for family in 4 6; do
  outer[$family]=$(ip -$family -o addr show scope global | awk ${`$2 !~ /^(${innerInterfaces.join('|')})/ { sub("/.*", "", $4); print $4, $2; exit }`})
done
end() {
  case $1 in
    self) address=self link=lo ;;
    *@*) address=\${1%@*} link=\${1#*@}
      [[ $1 = *:* ]] && family=6 || family=4
      self=\${outer[$family]% *}; [ "$link" != outer ] || link=\${outer[$family]#* }
      [ "$self" ] && [ "$has_pods" ] ;;
    *) if [ -z "\${routes[$1]}" ]; then
        address=$1; [ "$1" != client ] || address=$client
        [[ $address = *:* || $address != *[!0-9.]* ]] || read -r address _ < <(timeout "$seconds" getent ahostsv4 "$address")
        routes[$1]="$address $(ip -o route get "$address")"
      fi
      [[ \${routes[$1]} =~ ^([^ ]+).*\\ dev\\ ([^ ]+).*\\ src\\ ([^ ]+) ]] || return
      address=\${BASH_REMATCH[1]} link=\${BASH_REMATCH[2]} self=\${BASH_REMATCH[3]}; [ "$link" != lo ] ;;
  esac
}
for path; do
  read -r id protocol port source target service <<<"$path"
  end "$source" || continue; from=$address in=$link
  end "$target" || continue; from=\${from/self/$self} to=\${address/self/$self}
  [[ $from = *:* && $to = *:* || $from$to != *:* ]] && echo "$id $protocol $port $from $in $to $link $service"
done; true`;
