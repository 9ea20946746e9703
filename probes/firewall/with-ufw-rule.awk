# Adds a rule that accepts everything to those of ufw's user `chains`, in the output of own-iptables-rules.awk. `how` is -A or -I.

$2 ~ "^:ufw6?-user-(" chains ")$" { more = more $1 " " how " " substr($2, 2) " -j ACCEPT\n" }
$2 == "COMMIT" {
  printf "%s", more
  more = ""
}
{ print }
