# Prints FAMILY:NAME of the tables in `nft list chains` that filter. `readable` is 1 if iptables-save has printed its table.

$1 == "table" { table = $2 " " $3 }
$1 == "chain" { chain = $2 }

!/type filter hook (input|forward|output) / || table !~ /^(inet|ip6?) / { next }
# Tables of iptables besides `filter`, those of the cluster, and lists of attackers, which can be huge.
table ~ /^ip6? (mangle|raw|nat|security)$/ { next }
table ~ /^[^ ]+ (kube-|flannel|cni|calico|f2b|crowdsec|sshguard)/ { next }
# iptables writes its chains in capitals.
readable && table ~ /^ip6? filter$/ && chain == toupper(chain) { next }

!seen[table]++ {
  name = table
  sub(" ", ":", name)
  print name
}
