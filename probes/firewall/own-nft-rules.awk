# A table of `nft list table` without what matches `cluster_chains`.

$0 ~ "^\tchain (" cluster_chains ")" { skips = 1 }
# A table with an owner would end with the nft that loads it.
!skips && $0 !~ cluster_chains && !/^\tflags .*owner/ { print }
/^\t}/ { skips = 0 }
