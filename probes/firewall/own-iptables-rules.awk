# The output of iptables-save without what matches `cluster_chains`, each line after its `family`, 4 or 6.
#
# In place of the rules of k3s stands what they mean for a pod without network policies: kube-router accepts the packets of the
# networks in `pods` where its rule is, and flannel forwards them after all other rules.

function accept(chain, networks, i) {
  split(pods, networks, " ")
  for (i in networks)
    if ((networks[i] ~ /:/) == (family == 6)) {
      print family, "-A", chain, "-s", networks[i], "-j ACCEPT"
      print family, "-A", chain, "-d", networks[i], "-j ACCEPT"
    }
}

/KUBE-ROUTER.*0x20000.* -j ACCEPT/ { accept($2) }
/^COMMIT/ { accept("FORWARD") }
!/^#|cali:/ && $0 !~ cluster_chains { print family, $0 }
