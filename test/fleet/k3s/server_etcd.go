package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// etcdInfo is what a joining server asks for first.
type etcdInfo struct {
	Cluster string
	Members []member `json:"members"`
}

func (s *server) usesEtcd() bool {
	return s.opt.str("datastore-endpoint") == "" && (s.hasEtcd() || s.opt.bool("cluster-init") || s.opt.str("server") != "")
}

func (s *server) nameFile() string { return filepath.Join(s.etcdDir(), "name") }

// selfMember is this server as an etcd member. Its name outlives restarts; a
// join that was cut short goes on under the same one.
func (s *server) selfMember(cluster string) (member, error) {
	name := readTrim(s.nameFile())
	if name == "" {
		name = s.node + "-" + randomHex(4)
		if err := writeFile(s.nameFile(), []byte(name), 0o600); err != nil {
			return member{}, err
		}
	}
	sum := sha256.Sum256([]byte(cluster + name))
	return member{ID: hex.EncodeToString(sum[:8]), Name: name, Peer: "https://" + net.JoinHostPort(s.ip, "2380"), Client: "https://" + net.JoinHostPort(s.ip, "2379")}, nil
}

// openRaft starts the member whose state is on disk.
func (s *server) openRaft(cluster string) error {
	self, err := s.selfMember(cluster)
	if err != nil {
		return err
	}
	host, _ := os.Hostname()
	peer, err := s.pki.ensureLeaf("etcd/peer-server-client", "etcd/peer-ca", "etcd-peer", []string{"etcd-peer"}, []string{"localhost", "127.0.0.1", "::1", s.ip, host})
	if err != nil {
		return err
	}
	n, err := newRaft(s.etcdDir(), self, newRaftWire(peer.tls(), s.pki.cas["etcd/peer-ca"]))
	if err != nil {
		return err
	}
	n.quota = quotaOf(s.opt)
	s.raft, s.store = n, n
	return nil
}

// checkPeerURL fails on a server with a new address.
func (s *server) checkPeerURL() error {
	n := s.raft
	n.mu.Lock()
	defer n.mu.Unlock()
	if known, _ := n.find(n.self.ID); known.Peer != n.self.Peer {
		return fmt.Errorf("this server is not a member of the etcd cluster. Found %v, expect: %s=%s", memberNames(n.members), n.self.Name, n.self.Peer)
	}
	return nil
}

// initEtcd makes a new cluster of one member, from the SQLite data if there is any.
func (s *server) initEtcd(sqlite string) error {
	data := image{Rev: 1}
	migrate := exists(sqlite)
	if migrate {
		var err error
		if data, err = readSQLite(sqlite); err != nil {
			return err
		}
		infof("Migrating content from sqlite to etcd")
	}
	files, found, err := findBootstrap(data.Keys, s.password)
	if err != nil {
		return fmt.Errorf("failed to bootstrap cluster data: %w", err)
	}
	if found {
		err = s.pki.reconcile(files, false)
	}
	if err == nil {
		err = s.pki.ensureCAs()
	}
	if err != nil {
		return err
	}
	if !found {
		if s.opt.bool("secrets-encryption") {
			writeEncryptionState(s.dir, "start")
		}
		if err := s.writeCredentials(); err != nil {
			return err
		}
		sealed, err := s.pki.seal(s.password)
		if err != nil {
			return err
		}
		// A server whose API never starts ends before it has saved the authorities, and cannot go on later.
		if unknownFlag(s.opt, "kube-apiserver-arg") == nil {
			data.Rev++
			data.Keys = append(data.Keys, record{bootstrapKey(s.password), sealed, data.Rev, data.Rev})
		}
	}
	cluster := randomHex(8)
	self, err := s.selfMember(cluster)
	if err != nil {
		return err
	}
	disk := &raftDisk{dir: s.etcdDir()}
	if err := disk.replaceAll(raftImage{Cluster: cluster, Index: 1, Term: 1, Members: []member{self}, Data: data}, hardState{Term: 1, Commit: 1}, nil); err != nil {
		return err
	}
	infof("Starting etcd for new cluster, cluster-reset=false")
	if err := s.writeEtcdConfig("new"); err != nil {
		return err
	}
	if err := s.openRaft(cluster); err != nil {
		return err
	}
	if migrate {
		os.Remove(sqlite + "-wal")
		return os.Rename(sqlite, sqlite+".migrated")
	}
	return nil
}

// resumeEtcd starts from what is on disk, if the token fits it.
func (s *server) resumeEtcd() error {
	infof("Managed etcd cluster bootstrap already complete and initialized")
	infof("Reconciling bootstrap data between datastore and disk")
	img, _, err := loadCommitted(s.etcdDir())
	if err != nil {
		return err
	}
	detectDowngrade(img.Data.Keys)
	files, found, err := findBootstrap(img.Data.Keys, s.password)
	if err != nil {
		return fmt.Errorf("failed to bootstrap cluster data: failed to reconcile with temporary etcd: %w", err)
	}
	if !found {
		return errors.New("failed to bootstrap cluster data: failed to reconcile with local datastore: no bootstrap data found in datastore - check server token value and verify datastore integrity")
	}
	if err := s.pki.reconcile(files, false); err != nil {
		return err
	}
	if err := s.pki.ensureCAs(); err != nil {
		return err
	}
	if err := s.writeEtcdConfig(""); err != nil {
		return err
	}
	return s.openRaft(img.Cluster)
}

// joinEtcd becomes a learner of the cluster that --server names.
func (s *server) joinEtcd() error {
	infof("Managed etcd cluster not yet initialized")
	url := strings.TrimSuffix(s.opt.str("server"), "/")
	sup := &supervisorClient{base: url, token: s.given}
	if err := sup.trust(); err != nil {
		return fmt.Errorf("failed to bootstrap cluster data: failed to check if bootstrap data has been initialized: failed to validate token: %w", err)
	}
	var files bootFiles
	if err := sup.getJSON("/v1-k3s/server-bootstrap", &files); err != nil {
		return fmt.Errorf("failed to bootstrap cluster data: %w", err)
	}
	var theirs map[string]string
	if err := sup.getJSON("/v1-k3s/config", &theirs); err != nil {
		return err
	}
	if different := s.compareConfig(theirs); len(different) > 0 {
		for _, d := range different {
			warnf("critical configuration mismatched: %s", d)
		}
		return errors.New("failed to bootstrap cluster data: failed to validate server configuration: critical configuration value mismatch between servers")
	}
	if err := s.pki.reconcile(files, false); err != nil {
		return err
	}
	if err := s.pki.ensureCAs(); err != nil {
		return err
	}
	var info etcdInfo
	if err := sup.getJSON("/db/info", &info); err != nil {
		return err
	}
	self, err := s.selfMember(info.Cluster)
	if err != nil {
		return err
	}
	self.Learner = true
	img, err := s.askToJoin(info, self)
	if err != nil {
		return err
	}
	disk := &raftDisk{dir: s.etcdDir()}
	if err := disk.replaceAll(img, hardState{Term: img.Term, Commit: img.Index}, nil); err != nil {
		return err
	}
	var names []string
	for _, m := range img.Members {
		names = append(names, m.Name+"="+m.Peer)
	}
	infof("Starting etcd to join cluster with members %v", names)
	if err := s.writeEtcdConfig("existing"); err != nil {
		return err
	}
	return s.openRaft(info.Cluster)
}

// writeEtcdConfig writes what k3s gives to etcd at each start, as far as anybody reads it. Only the first start has a state.
func (s *server) writeEtcdConfig(state string) error {
	text := fmt.Sprintf("initial-cluster-state: %s\nquota-backend-bytes: %d\n", state, quotaOf(s.opt))
	return writeFile(filepath.Join(s.etcdDir(), "config"), []byte(text), 0o600)
}

// askToJoin asks the members one by one, over the etcd client port, until one takes us in.
func (s *server) askToJoin(info etcdInfo, self member) (raftImage, error) {
	k, err := s.pki.ensureLeaf("etcd/client", "etcd/server-ca", "etcd-client", []string{"etcd-client"}, nil)
	if err != nil {
		return raftImage{}, err
	}
	client := &http.Client{Timeout: writeTimeout + time.Second, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{Certificates: []tls.Certificate{k.tls()}, RootCAs: s.pki.cas["etcd/server-ca"].pool()}}}
	for deadline := time.Now().Add(5 * time.Minute); ; {
		var last error
		for _, m := range info.Members {
			body, _ := json.Marshal(self)
			infof("Adding member %s=%s to etcd cluster %v", self.Name, self.Peer, memberNames(info.Members))
			resp, err := client.Post(m.Client+"/stand-in/member/add", "application/json", bytes.NewReader(body))
			if err != nil {
				last = err
				continue
			}
			var reply joinReply
			err = json.NewDecoder(resp.Body).Decode(&reply)
			resp.Body.Close()
			if err == nil && reply.Err == "" {
				return reply.Image, nil
			}
			if last = err; err == nil {
				last = errorFromText(reply.Err)
			}
			break
		}
		switch {
		case errors.Is(last, errTooMany):
			infof("Waiting for other members to finish joining etcd cluster: %v", errTooMany)
		case last != nil && last.Error() == errDuplicate.Error():
			os.Remove(s.nameFile())
			fatalf("ETCD join failed: %v", last)
		case time.Now().After(deadline):
			fatalf("ETCD join failed: %v", last)
		default:
			errorf("Failed to add member to etcd cluster, will retry: %v", last)
		}
		time.Sleep(time.Second)
	}
}

var errDuplicate = errors.New("duplicate node name found, please use a unique name for this node")

type joinReply struct {
	Err   string
	Image raftImage
}

func memberNames(members []member) (out []string) {
	for _, m := range members {
		out = append(out, m.Name+"="+m.Peer)
	}
	return
}

// addMember takes a learner in and gives it a state to start from.
func (s *server) addMember(ctx context.Context, m member) joinReply {
	n := s.raft
	n.mu.Lock()
	for _, old := range n.members {
		if i := strings.LastIndex(old.Name, "-"); i > 0 && old.Name[:i] == m.Name[:strings.LastIndex(m.Name, "-")] && old.ID != m.ID {
			n.mu.Unlock()
			return joinReply{Err: errDuplicate.Error()}
		}
	}
	_, resumed := n.find(m.ID)
	n.mu.Unlock()
	if !resumed {
		ctx, cancel := context.WithTimeout(ctx, writeTimeout)
		defer cancel()
		_, index, err := n.propose(ctx, entry{Conf: &confChange{Add: &m}})
		if err != nil {
			return joinReply{Err: err.Error()}
		}
		n.waitApplied(ctx, index)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return joinReply{Image: n.imageLocked()}
}

// serveEtcd opens the ports of etcd.
func (s *server) serveEtcd() {
	peer, err1 := s.pki.read("etcd/peer-server-client")
	cert, err2 := s.pki.read("etcd/server-client")
	if err1 != nil || err2 != nil {
		fatalf("Error: starting etcd: %v %v", err1, err2)
	}
	hosts := []string{s.ip}
	if s.ip != "127.0.0.1" {
		hosts = append(hosts, "127.0.0.1")
	}
	serveTLS(hosts, "2380", peer, s.pki.cas["etcd/peer-ca"], s.raft.handler())
	join := http.NewServeMux()
	join.HandleFunc("/stand-in/member/add", serveJSON(func(ctx context.Context, m member) any { return s.addMember(ctx, m) }))
	serveTLS(hosts, "2379", cert, s.pki.cas["etcd/server-ca"], join)
	// The JSON gateway: on loopback only, as k3s has it.
	serveTLS([]string{"127.0.0.1"}, "2382", cert, s.pki.cas["etcd/server-ca"], s.gateway())
	metrics := "127.0.0.1:2381"
	if s.opt.bool("etcd-expose-metrics") {
		metrics = ":2381"
	}
	if ln, err := net.Listen("tcp", metrics); err == nil {
		go http.Serve(ln, s.gateway())
	}
}

func serveTLS(hosts []string, port string, cert, ca *keyPair, h http.Handler) {
	cfg := &tls.Config{Certificates: []tls.Certificate{cert.tls()}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: ca.pool(), NextProtos: []string{"http/1.1"}}
	for _, host := range hosts {
		ln, err := net.Listen("tcp", net.JoinHostPort(host, port))
		if err != nil {
			fatalf("Error: starting etcd: %v", err)
		}
		srv := &http.Server{Handler: h, ErrorLog: quietLog}
		go srv.Serve(tls.NewListener(ln, cfg))
	}
}

// gateway is the little of etcd's JSON API that tells its health and members.
func (s *server) gateway() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/health", func(w http.ResponseWriter, r *http.Request) {
		if s.raft.hasAlarm() {
			writeJSON(w, 503, obj{"health": "false", "reason": "ALARM NOSPACE"})
			return
		}
		if err := s.raft.ready(); err != nil {
			writeJSON(w, 503, obj{"health": "false", "reason": err.Error()})
			return
		}
		writeJSON(w, 200, obj{"health": "true", "reason": ""})
	})
	mux.HandleFunc("/metrics", func(w http.ResponseWriter, r *http.Request) {
		has := 1
		if s.raft.ready() != nil {
			has = 0
		}
		fmt.Fprintf(w, "# TYPE etcd_server_has_leader gauge\netcd_server_has_leader %d\n", has)
		fmt.Fprintf(w, "etcd_debugging_mvcc_current_revision %d\n", s.raft.data.image().Rev)
		fmt.Fprintf(w, "etcd_mvcc_db_total_size_in_bytes %g\n", float64(s.raft.sizeBytes()))
	})
	mux.HandleFunc("/v3/cluster/member/remove", func(w http.ResponseWriter, r *http.Request) {
		var in struct{ ID json.Number }
		json.NewDecoder(r.Body).Decode(&in)
		id, _ := strconv.ParseUint(in.ID.String(), 10, 64)
		if _, _, err := s.raft.propose(r.Context(), entry{Conf: &confChange{Remove: fmt.Sprintf("%016x", id)}}); err != nil {
			http.Error(w, err.Error(), 503)
		}
	})
	mux.HandleFunc("/v3/cluster/member/list", func(w http.ResponseWriter, r *http.Request) {
		s.raft.mu.Lock()
		members := []any{}
		for _, m := range s.raft.members {
			entry := obj{"ID": decimalID(m.ID), "name": m.Name, "peerURLs": []any{m.Peer}, "clientURLs": []any{m.Client}}
			if m.Learner {
				entry["isLearner"] = true
			}
			members = append(members, entry)
		}
		header := obj{"cluster_id": decimalID(s.raft.cluster), "member_id": decimalID(s.raft.self.ID), "raft_term": fmt.Sprint(s.raft.hard.Term)}
		s.raft.mu.Unlock()
		writeJSON(w, 200, obj{"header": header, "members": members})
	})
	mux.HandleFunc("/v3/maintenance/status", func(w http.ResponseWriter, r *http.Request) {
		s.raft.mu.Lock()
		self, _ := s.raft.find(s.raft.self.ID)
		out := obj{"version": "3.6.4", "leader": decimalID(s.raft.leaderID), "raftIndex": fmt.Sprint(s.raft.lastIndex()), "raftTerm": fmt.Sprint(s.raft.hard.Term), "raftAppliedIndex": fmt.Sprint(s.raft.applied)}
		if self.Learner {
			out["isLearner"] = true
		}
		s.raft.mu.Unlock()
		writeJSON(w, 200, out)
	})
	return mux
}

func decimalID(hexID string) string {
	b, _ := hex.DecodeString(hexID)
	var n uint64
	for _, x := range b {
		n = n<<8 | uint64(x)
	}
	return fmt.Sprint(n)
}

// onRemoved leaves a server whose member was removed without its etcd. It stays up, so that systemd calls it active; only a
// restart lets it join again. One that is starting mostly misses the message, because its etcd ends first: it leaves no mark
// and waits for ever (pkg/executor/embed/etcd/etcd.go).
func (s *server) onRemoved() {
	etcdLog("warn", "server error", errRemoved.Error())
	if !s.up.Load() {
		errorf("etcd exited: server is stopping")
		return
	}
	if err := writeFile(s.tombstone(), nil, 0o600); err != nil {
		fatalf("Failed to write tombstone file to %s: %v", s.tombstone(), err)
	}
	infof("This node has been removed from the cluster - please restart k3s to rejoin the cluster")
}

// manageLearners tells on every server's Node whether its member votes. As in k3s, the leader asks the members one after
// the other, and all of them within one deadline: if one that is away uses it up, those after it count as unhealthy too.
func (s *server) manageLearners() {
	for range time.Tick(reportEvery) {
		s.raft.mu.Lock()
		members, leads := append([]member(nil), s.raft.members...), s.raft.leaderID == s.raft.self.ID
		s.raft.mu.Unlock()
		if !leads || s.store.ready() != nil {
			continue
		}
		nodes, _ := s.api.list(builtin("nodes"), "")
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		for _, m := range members {
			for _, node := range nodes {
				if strAt(node, "metadata", "annotations", etcdNameAnnotation) != m.Name {
					continue
				}
				status, reason, message := "True", "MemberNotLearner", "Node is a voting member of the etcd cluster"
				if m.Learner {
					status, reason, message = "False", "MemberIsLearner", "Node has not been promoted to voting member of the etcd cluster"
				}
				if err := probeProcess(ctx, m.Client); err != nil {
					status, reason, message = "False", "Unhealthy", "failed to check etcd member status: "+err.Error()
				}
				if c := condition(node, "EtcdIsVoter"); c == nil || c["status"] != status || c["reason"] != reason {
					s.api.modify(builtin("nodes"), "", nameOf(node), true, func(o obj) bool {
						setCondition(o, "EtcdIsVoter", status, reason, message)
						return true
					})
				}
			}
		}
		cancel()
	}
}

// probeProcess checks that a process, and not only the kernel, answers at an https address. Go's server answers plain HTTP
// with a 400, which costs neither side a handshake.
func probeProcess(ctx context.Context, address string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", strings.TrimPrefix(address, "https://"))
	if err != nil {
		return err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	conn.SetDeadline(deadline)
	if _, err = conn.Write([]byte("GET /")); err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return err
}

const etcdNameAnnotation = "etcd.k3s.cattle.io/node-name"

// describeMember keeps the name and address of this server's member on its Node.
func (s *server) describeMember() {
	for range time.Tick(500 * time.Millisecond) {
		s.raft.mu.Lock()
		self, ok := s.raft.find(s.raft.self.ID)
		s.raft.mu.Unlock()
		if !ok || s.store.ready() != nil {
			continue
		}
		nodes := builtin("nodes")
		node, err := s.api.get(nodes, "", s.node)
		if err != nil {
			continue
		}
		// Not at the start: see pkg/etcd/metadata_controller.go.
		os.Remove(filepath.Join(s.dir, "db", "reset-flag"))
		if !hasFinalizer(node, etcdFinalizer) && at(node, "metadata", "deletionTimestamp") == nil || strAt(node, "metadata", "annotations", etcdNameAnnotation) != self.Name {
			s.api.modify(nodes, "", s.node, false, func(o obj) bool {
				if at(o, "metadata", "deletionTimestamp") == nil && !hasFinalizer(o, etcdFinalizer) {
					put(o, append(listAt(o, "metadata", "finalizers"), etcdFinalizer), "metadata", "finalizers")
				}
				put(o, self.Name, "metadata", "annotations", etcdNameAnnotation)
				put(o, s.ip, "metadata", "annotations", "etcd.k3s.cattle.io/node-address")
				put(o, "true", "metadata", "labels", "node-role.kubernetes.io/etcd")
				return true
			})
		}
	}
}

// etcdFinalizer holds a server's Node until its etcd member is gone.
const etcdFinalizer = "wrangler.cattle.io/managed-etcd-controller"

// forceNewCluster is in etcd's config from a reset until the next start.
const forceNewCluster = "force-new-cluster: true"

// clusterReset makes this server the only member, from its own data or a snapshot.
func (s *server) clusterReset() int {
	flag := filepath.Join(s.dir, "db", "reset-flag")
	if exists(flag) && s.opt.str("cluster-reset-restore-path") == "" {
		fatalf("Error: Managed etcd cluster membership was previously reset, please remove the cluster-reset flag and start k3s normally. If you need to perform another cluster reset, you must first manually delete the file at %s", flag)
	}
	infof("Starting k3s %s (%s)", version, commit)
	// Relative paths begin there.
	if err := os.Chdir(s.dir); err != nil {
		fatalf("Error: %v", err)
	}
	if err := s.readTokens(); err != nil {
		fatalf("Error: preparing server: %v", err)
	}
	// Before k3s reads the snapshot, it writes the password of its token.
	if err := s.writePasswd(); err != nil {
		fatalf("Error: preparing server: %v", err)
	}
	var img raftImage
	var err error
	if path := s.opt.str("cluster-reset-restore-path"); path != "" {
		if bucket := s3From(s.opt.str); bucket != nil {
			found, err := bucket.resolved(s)
			if err == nil {
				path, err = found.fetch(path, s.snapshotDir())
			}
			if err != nil {
				fatalf("Error: starting kubernetes: %v", err)
			}
		}
		data, readErr := s.readSnapshot(path)
		if readErr != nil {
			fatalf("Error: starting kubernetes: %v", readErr)
		}
		img.Data, err = decodeSnapshot(data)
		img.Index, img.Term = 1, 1
	} else {
		if !s.hasEtcd() {
			fatalf("Error: invalid flag use; --cluster-reset needs an etcd datastore on this server")
		}
		img, _, err = loadCommitted(s.etcdDir())
	}
	if err != nil {
		fatalf("Error: starting cluster-reset: %v", err)
	}
	files, found, err := findBootstrap(img.Data.Keys, s.password)
	if err != nil {
		fatalf("Error: preparing server: failed to bootstrap cluster data: %v", err)
	}
	if found {
		if err := s.pki.reconcile(files, true); err != nil {
			fatalf("Error: %v", err)
		}
	}
	if s.hasEtcd() && s.opt.str("cluster-reset-restore-path") != "" {
		old := fmt.Sprintf("%s-old-%d", s.etcdDir(), time.Now().Unix())
		if err := os.Rename(s.etcdDir(), old); err != nil {
			fatalf("Error: %v", err)
		}
		infof("Moved the etcd data directory %s to %s", s.etcdDir(), old)
	}
	// Every reset gives the member a new name (Reset in pkg/etcd/etcd.go).
	os.Remove(s.nameFile())
	// A snapshot begins a new cluster, which old members cannot speak to. Without one they hear that they were removed.
	if img.Cluster == "" {
		img.Cluster = randomHex(8)
	}
	for _, m := range img.Members {
		img.Removed = append(img.Removed, m.ID)
	}
	self, err := s.selfMember(img.Cluster)
	if err != nil {
		fatalf("Error: %v", err)
	}
	img.Members = []member{self}
	disk := &raftDisk{dir: s.etcdDir()}
	if err := disk.replaceAll(img, hardState{Term: img.Term + 1, Commit: img.Index}, nil); err != nil {
		fatalf("Error: %v", err)
	}
	if err := writeFile(filepath.Join(s.etcdDir(), "config"), []byte(forceNewCluster+"\n"), 0o600); err != nil {
		fatalf("Error: %v", err)
	}
	if err := writeFile(flag, nil, 0o600); err != nil {
		fatalf("Error: %v", err)
	}
	if exists(filepath.Join(s.dir, "tls", "server-ca.crt")) {
		s.pki.ensureCAs()
		writeIfOther(filepath.Join(s.dir, "token"), formatToken(caHash(s.pki.cas["server-ca"].certPEM), "server", s.password), 0o600)
	}
	infof("Managed etcd cluster membership has been reset, restart without --cluster-reset flag now. Backup and delete ${datadir}/server/db on each peer etcd server and rejoin the nodes")
	return 0
}
