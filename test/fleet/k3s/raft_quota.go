package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// The space quota of etcd. A member that exceeds it raises an alarm, and any alarm forbids all writes but deletions.

const alarmPrefix = "/stand-in/alarms/"

var errNoSpace = errors.New("etcdserver: mvcc: database space exceeded")

// quotaOf is 0 without the setting: no test reaches the default.
func quotaOf(o *options) (quota int) {
	for _, arg := range o.list("etcd-arg") {
		if key, value, _ := strings.Cut(strings.TrimLeft(arg, "-"), "="); key == "quota-backend-bytes" {
			quota, _ = strconv.Atoi(value)
		}
	}
	return
}

func (n *raftNode) sizeBytes() (size int) {
	for _, r := range n.data.image().Keys {
		size += len(r.Value)
	}
	return
}

func (n *raftNode) hasAlarm() bool {
	alarms, _ := n.data.list(alarmPrefix)
	return len(alarms) > 0
}

// checkSpace raises the alarm on every member, as when each of them applies the write.
func (n *raftNode) checkSpace(ctx context.Context) error {
	if n.quota == 0 {
		return nil
	}
	if !n.hasAlarm() && n.sizeBytes() > n.quota {
		n.mu.Lock()
		voters := n.voters()
		n.mu.Unlock()
		for _, m := range voters {
			n.write(ctx, op{alarmPrefix + m.ID, []byte("true"), -1})
		}
	}
	if n.hasAlarm() {
		return errNoSpace
	}
	return nil
}

// saveBootstrap stands for the first write of a server, before which it disarms only its own alarm (Start in pkg/cluster).
func (s *server) saveBootstrap() {
	ctx, n := context.Background(), s.raft
	n.sync(ctx)
	if n.hasAlarm() && (n.quota == 0 || n.sizeBytes() <= n.quota) {
		n.write(ctx, op{alarmPrefix + n.self.ID, nil, -1})
	}
	keys, _ := n.data.list(bootstrapPrefix)
	_, _, err := findBootstrap(keys, s.password)
	if err == nil {
		err = n.checkSpace(ctx)
	}
	if err != nil {
		requestShutdown(fmt.Errorf("failed to save bootstrap data: %w", err))
	}
}
