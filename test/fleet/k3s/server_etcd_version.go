package main

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// In etcd's file the value follows this key directly, so here both are the key.
const clusterVersionKey = "clusterVersion"

// etcdVersionOf is the minor version of etcd in a release of k3s.
func etcdVersionOf(k3s string) string {
	var m, patch int
	fmt.Sscanf(k3s, "v1.%d.%d", &m, &patch)
	switch {
	case m >= 37:
		return "3.7.0"
	case m > 33 || m == 33 && patch >= 11:
		return "3.6.0"
	}
	return "3.5.0"
}

// detectDowngrade ends a member that is older than its cluster (MustDetectDowngrade in etcd).
func detectDowngrade(keys []record) {
	for _, rec := range keys {
		if strings.HasPrefix(rec.Key, clusterVersionKey) && rec.Key > clusterVersionKey+etcdVersionOf(version) {
			const message = "invalid downgrade; server version is lower than determined cluster version"
			etcdLog("panic", message, "")
			panic(message)
		}
	}
}

// monitorClusterVersion raises the version of the cluster to that of its oldest member (decideClusterVersion in etcd).
func (s *server) monitorClusterVersion() {
	own := etcdVersionOf(version)
	for ; ; time.Sleep(200 * time.Millisecond) {
		if _, found := s.store.replica().get(clusterVersionKey + own); found {
			s.raft.mu.Lock()
			defer s.raft.mu.Unlock()
			s.raft.compact()
			return
		}
		nodes, _ := s.api.list(builtin("nodes"), "")
		hasOlder := false
		for _, node := range nodes {
			if strAt(node, "metadata", "labels", "node-role.kubernetes.io/etcd") == "true" {
				hasOlder = hasOlder || etcdVersionOf(strAt(node, "status", "nodeInfo", "kubeletVersion")) < own
			}
		}
		if !hasOlder {
			ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
			s.store.write(ctx, op{Key: clusterVersionKey + own, Value: []byte("true")})
			cancel()
		}
	}
}
