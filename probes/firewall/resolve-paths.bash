#!/bin/bash
# Turns paths into the lines of test-copy.bash, by the routes of the node. Paths to its own address drop out.
#
# Its input has lines `ID PROTOCOL PORT FROM TO [SERVICE]`. FROM and TO are `self`, `client`, the name or address of another machine,
# or a pod as `ADDRESS@INTERFACE`, where `outer` is the interface to the other nodes.

: "${seconds:?}" "${inner_interfaces:?}" "${client?}" "${has_pods?}"

declare -A routes outer
for family in 4 6; do
  outer[$family]=$(
    ip -$family -o addr show scope global |
      awk -v inner="^($inner_interfaces)" '$2 !~ inner { sub("/.*", "", $4); print $4, $2; exit }'
  )
done

# Sets `address` and `link` for one end of a path, and `self`, the node's address that faces it.
resolve() {
  case $1 in
  self) address=self link=lo ;;
  *@*)
    address=${1%@*} link=${1#*@}
    if [[ $1 = *:* ]]; then family=6; else family=4; fi
    self=${outer[$family]% *}
    [ "$link" != outer ] || link=${outer[$family]#* }
    [ "$self" ] && [ "$has_pods" ]
    ;;
  *)
    if [ -z "${routes[$1]}" ]; then
      address=$1
      [ "$1" != client ] || address=$client
      [[ $address = *:* || $address != *[!0-9.]* ]] || read -r address _ < <(timeout "$seconds" getent ahostsv4 "$address")
      routes[$1]="$address $(ip -o route get "$address")"
    fi
    [[ ${routes[$1]} =~ ^([^ ]+).*\ dev\ ([^ ]+).*\ src\ ([^ ]+) ]] || return
    address=${BASH_REMATCH[1]} link=${BASH_REMATCH[2]} self=${BASH_REMATCH[3]}
    [ "$link" != lo ]
    ;;
  esac
}

while read -r id protocol port source target service; do
  resolve "$source" || continue
  from=$address in=$link
  resolve "$target" || continue
  from=${from/self/$self} to=${address/self/$self}
  if [[ $from = *:* && $to = *:* || $from$to != *:* ]]; then echo "$id $protocol $port $from $in $to $link $service"; fi
done
true
