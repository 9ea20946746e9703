package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"sort"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// kubelet is the agent part of a node: it joins, registers the Node and sends
// heartbeats. It runs no pods; the servers pretend it does while it is alive.
type kubelet struct {
	hasLooked bool // for pressure
	opt       *options
	node      string
	ip        string
	dataDir   string
	server    *server // set inside "k3s server"
	lb        *balancer
	sup       *supervisorClient
	client    *http.Client
	base      string
	config    map[string]string // what the servers agree on
}

func agentCommand(args []string) int {
	o := mustOptions("agent", args)
	checkHost(o, "agent")
	time.Sleep(startDelay)
	text, err := readTokenOption(o, "token")
	if err != nil {
		fatalf("Error: %v", err)
	}
	if text == "" {
		fatalf("Error: --token is required")
	}
	if o.str("server") == "" {
		fatalf("Error: --server is required")
	}
	if err := checkURL(o.str("server")); err != nil {
		fatalf("Error: %v", err)
	}
	t, err := parseToken(text, "node")
	if err != nil {
		fatalf("Error: %v", err)
	}
	infof("Starting k3s agent %s (%s)", version, commit)
	k := &kubelet{opt: o, node: nodeName(o), ip: nodeIP(o), dataDir: dataDir(o)}
	k.lb = newBalancer(o, k.dataDir)
	k.base = fmt.Sprintf("https://127.0.0.1:%d", k.lb.port)
	k.sup = &supervisorClient{base: k.base, token: t, dial: k.lb.dial, pair: filepath.Join(k.dataDir, "agent", "client-kubelet")}
	go k.run()
	ch := make(chan os.Signal, 1)
	signal.Notify(ch, syscall.SIGTERM, syscall.SIGINT)
	<-ch
	return 0
}

// runKubelet starts the agent part of a server.
func (s *server) runKubelet() {
	k := &kubelet{opt: s.opt, node: s.node, ip: s.ip, dataDir: s.dataDir, server: s}
	k.base = fmt.Sprintf("https://127.0.0.1:%d", s.port)
	k.sup = &supervisorClient{base: k.base, token: token{caHash: caHash(s.pki.cas["server-ca"].certPEM), user: "server", password: s.password}}
	s.kubelet = k
	k.run()
}

// run joins, however long it takes, and then stays.
func (k *kubelet) run() {
	for {
		err := k.sup.trust()
		if err == nil {
			break
		}
		errorf("Failed to validate connection to cluster at %s: %v", k.target(), err)
		time.Sleep(2 * time.Second)
	}
	k.prepareFiles()
	password := k.nodePassword()
	var pair []byte
	for {
		var err error
		pair, err = k.sup.get("/v1-k3s/client-kubelet.crt", map[string]string{"k3s-Node-Name": k.node, "k3s-Node-Password": password, "k3s-Node-Version": version})
		if err == errNotAuthorized && readTrim(k.sup.pair+".crt") != "" {
			// The second request of k3s has lost its body.
			infof("Node authorization rejected, retrying without client certificate authentication")
			err = fmt.Errorf("%s/agent/serving-kubelet.crt: Post %q: http: ContentLength=190 with Body length 0", k.dataDir, k.base+"/v1-k3s/serving-kubelet.crt")
		}
		if err == nil {
			err = k.sup.getJSON("/v1-k3s/config", &k.config)
		}
		if err == nil {
			break
		}
		infof("Waiting to retrieve agent configuration; server is not ready: %v", err)
		time.Sleep(2 * time.Second)
	}
	if err := k.connect(pair); err != nil {
		fatalf("Error: %v", err)
	}
	if err := missingRuntime(k.opt); err != nil {
		fatalf("Error: %v", err)
	}
	k.importImages()
	if err := refusedByKubelet(k.opt); err != nil {
		requestShutdown(fmt.Errorf("kubelet exited: failed to run Kubelet: %v", err))
	}
	if err := unknownFlag(k.opt, "kubelet-arg"); err != nil {
		requestShutdown(fmt.Errorf("kubelet exited: failed to parse kubelet flag: %v", err))
	}
	if err := refusedCgroupV1(k.opt); err != nil {
		requestShutdown(fmt.Errorf("kubelet exited: failed to validate kubelet configuration, error: %v", err))
	}
	if k.config["flannel-backend"] == "vxlan" {
		makeFlannelDevice()
	}
	k.listenKubelet()
	k.learnServers()
	for {
		err := k.register()
		if err == nil {
			break
		}
		infof("Waiting for the API server to accept node %s: %v", k.node, err)
		time.Sleep(time.Second)
	}
	if k.server == nil && agentNotifyDelay > 0 {
		time.AfterFunc(agentNotifyDelay, k.upAndRunning)
	} else {
		k.upAndRunning()
	}
	k.heartbeats()
}

// upAndRunning tells systemd. k3s first waits for a heartbeat newer than the start of its network policy controller, which
// can take five minutes (pkg/agent/netpol/netpol.go).
func (k *kubelet) upAndRunning() {
	if k.server == nil {
		infof("k3s agent is up and running")
	}
	notifyReady()
}

func (k *kubelet) target() string {
	if k.server != nil {
		return k.base
	}
	return k.opt.str("server")
}

// nodePassword proves to the servers that this is still the same node.
func (k *kubelet) nodePassword() string {
	path := rooted("/etc/rancher/node/password")
	if p := readTrim(path); p != "" {
		return p
	}
	b := make([]byte, 16)
	rand.Read(b)
	p := fmt.Sprintf("%x", b)
	if err := writeFile(path, []byte(p+"\n"), 0o600); err != nil {
		fatalf("Error: %v", err)
	}
	return p
}

// prepareFiles writes what an agent leaves on its disk.
func (k *kubelet) prepareFiles() {
	shareKubeletFolder()
	etc := filepath.Join(k.dataDir, "agent", "etc", "containerd")
	selinux := k.opt.bool("selinux")
	config := fmt.Sprintf("# File generated by k3s. DO NOT EDIT. Use config.toml.tmpl instead.\nversion = 3\nroot = %q\n[plugins.'io.containerd.cri.v1.runtime']\n  enable_selinux = %v\n",
		filepath.Join(k.dataDir, "agent", "containerd"), selinux)
	if err := writeIfOther(filepath.Join(etc, "config.toml"), config, 0o600); err != nil {
		errorf("failed to write containerd config: %v", err)
	}
	registries := k.opt.str("private-registry")
	if registries == "" {
		registries = rooted("/etc/rancher/k3s/registries.yaml")
	}
	text, err := os.ReadFile(registries)
	if err != nil {
		return
	}
	infof("Using private registry config file at %s", registries)
	docs, err := parseYAML(string(text))
	if err != nil {
		fatalf("Error: failed to load registries configuration %s: %v", registries, err)
	}
	if len(docs) == 0 {
		return
	}
	top, _ := toPlain(docs[0]).(obj)
	for _, host := range sortedKeys(mapAt(top, "mirrors")) {
		var b strings.Builder
		fmt.Fprintf(&b, "# File generated by k3s. DO NOT EDIT.\nserver = \"https://%s/v2\"\n", host)
		for _, e := range listAt(top, "mirrors", host, "endpoint") {
			fmt.Fprintf(&b, "[host.%q]\n", fmt.Sprint(e))
		}
		dir := host
		if host == "*" {
			dir = "_default"
		}
		writeIfOther(filepath.Join(etc, "certs.d", dir, "hosts.toml"), b.String(), 0o600)
	}
}

// importImages "imports" the archives that were laid down for an airgapped node.
func (k *kubelet) importImages() {
	dir := filepath.Join(k.dataDir, "agent", "images")
	entries, err := os.ReadDir(dir)
	if err != nil {
		return
	}
	for _, e := range entries {
		name := e.Name()
		ok := false
		for _, ext := range []string{".tar", ".tar.gz", ".tgz", ".tar.zst", ".tzst", ".tar.lz4", ".tar.bz2", ".tbz", ".txt"} {
			ok = ok || strings.HasSuffix(name, ext)
		}
		if ok {
			start := time.Now()
			infof("Importing images from %s", filepath.Join(dir, name))
			infof("Imported images from %s in %v", filepath.Join(dir, name), time.Since(start).Round(time.Microsecond))
		}
	}
}

// connect makes the client that carries the kubelet's certificate.
func (k *kubelet) connect(pair []byte) error {
	cert, err := tls.X509KeyPair(pair, pair)
	if err != nil {
		return err
	}
	dir := filepath.Join(k.dataDir, "agent")
	writeFile(filepath.Join(dir, "client-kubelet.crt"), pair, 0o600)
	writeFile(filepath.Join(dir, "client-kubelet.key"), pair, 0o600)
	writeFile(filepath.Join(dir, "server-ca.crt"), k.sup.caPEM, 0o644)
	writeFile(filepath.Join(dir, "kubelet.kubeconfig"), []byte(kubeletKubeconfig(k.base, dir)), 0o600)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(k.sup.caPEM)
	t := &http.Transport{MaxIdleConnsPerHost: 2, IdleConnTimeout: 30 * time.Second,
		TLSClientConfig: &tls.Config{Certificates: []tls.Certificate{cert}, InsecureSkipVerify: true, VerifyConnection: verifyChain(pool)}}
	if k.lb != nil {
		t.DialContext = k.lb.dial
	}
	k.client = &http.Client{Transport: t, Timeout: 10 * time.Second}
	return nil
}

// kubeletKubeconfig is how the kubelet, and who reads its files, reaches the API.
func kubeletKubeconfig(server, dir string) string {
	return fmt.Sprintf(`apiVersion: v1
clusters:
- cluster:
    server: %s
    certificate-authority: %s/server-ca.crt
  name: local
contexts:
- context:
    cluster: local
    namespace: default
    user: user
  name: Default
current-context: Default
kind: Config
preferences: {}
users:
- name: user
  user:
    client-certificate: %s/client-kubelet.crt
    client-key: %s/client-kubelet.key
`, server, dir, dir, dir)
}

// listenKubelet opens 10250; without a known client certificate it says 401.
func (k *kubelet) listenKubelet() {
	ca, err := newCA("kubelet")
	if err != nil {
		return
	}
	ln, err := net.Listen("tcp", ":10250")
	if err != nil {
		warnf("kubelet: %v", err)
		return
	}
	srv := &http.Server{ErrorLog: quietLog, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.Error(w, "Unauthorized", 401) })}
	go srv.Serve(tls.NewListener(ln, &tls.Config{Certificates: []tls.Certificate{ca.tls()}}))
}

// call does one request to the Kubernetes API.
func (k *kubelet) call(method, path, contentType string, in, out any) error {
	var body io.Reader
	if in != nil {
		data, err := json.Marshal(in)
		if err != nil {
			return err
		}
		body = strings.NewReader(string(data))
	}
	req, err := http.NewRequest(method, k.base+path, body)
	if err != nil {
		return err
	}
	if contentType == "" {
		contentType = "application/json"
	}
	req.Header.Set("Content-Type", contentType)
	resp, err := k.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode >= 300 {
		var s struct{ Message, Reason string }
		json.Unmarshal(data, &s)
		return &apiError{resp.StatusCode, s.Reason, s.Message, nil}
	}
	if out != nil {
		return json.Unmarshal(data, out)
	}
	return nil
}

const strategic = "application/strategic-merge-patch+json"

// register creates the Node, or brings an existing one up to date. Labels given
// by flag are set anew at each start; taints only when the Node is created.
func (k *kubelet) register() error {
	labels, annotations := k.labels(), k.annotations()
	path := "/api/v1/nodes/" + url.PathEscape(k.node)
	var node obj
	err := k.call("GET", path, "", nil, &node)
	if isCode(err, 404) {
		spec := obj{"podCIDR": "10.42.0.0/24", "podCIDRs": []any{"10.42.0.0/24"}, "providerID": "k3s://" + k.node}
		taints := []any{}
		for _, t := range k.opt.list("node-taint") {
			taint, err := parseTaint(t)
			if err != nil {
				fatalf("Error: %v", err)
			}
			taints = append(taints, taint)
		}
		if len(taints) > 0 {
			spec["taints"] = taints
		}
		err = k.call("POST", "/api/v1/nodes", "", obj{"apiVersion": "v1", "kind": "Node", "metadata": obj{"name": k.node, "labels": labels, "annotations": annotations}, "spec": spec}, &node)
	} else if err == nil {
		err = k.call("PATCH", path, strategic, obj{"metadata": obj{"labels": labels, "annotations": annotations}}, &node)
	}
	if err != nil {
		return err
	}
	infof("Successfully registered node %s", k.node)
	if err := k.renewLease(); err != nil {
		return err
	}
	return k.call("PATCH", path+"/status", strategic, obj{"status": k.status()}, nil)
}

func parseTaint(s string) (obj, error) {
	i := strings.LastIndex(s, ":")
	if i < 0 {
		return nil, fmt.Errorf("invalid taint spec: %v", s)
	}
	key, value, _ := strings.Cut(s[:i], "=")
	switch s[i+1:] {
	case "NoSchedule", "PreferNoSchedule", "NoExecute":
	default:
		return nil, fmt.Errorf("invalid taint effect: %v, unsupported taint effect", s[i+1:])
	}
	t := obj{"key": key, "effect": s[i+1:]}
	if value != "" {
		t["value"] = value
	}
	return t, nil
}

func (k *kubelet) labels() obj {
	arch := runtimeArch()
	l := obj{"kubernetes.io/hostname": k.node, "kubernetes.io/arch": arch, "kubernetes.io/os": "linux", "beta.kubernetes.io/arch": arch, "beta.kubernetes.io/os": "linux",
		"node.kubernetes.io/instance-type": "k3s", "beta.kubernetes.io/instance-type": "k3s"}
	for _, kv := range k.opt.list("node-label") {
		key, value, _ := strings.Cut(kv, "=")
		l[key] = value
	}
	if k.server != nil {
		if !k.opt.bool("disable-apiserver") {
			l["node-role.kubernetes.io/control-plane"] = "true"
			if minor(version) < 34 {
				l["node-role.kubernetes.io/master"] = "true"
			}
		}
		if k.server.raft != nil {
			l["node-role.kubernetes.io/etcd"] = "true"
		}
	}
	return l
}

func (k *kubelet) annotations() obj {
	args, _ := json.Marshal(maskArgs(k.opt.nodeArgs))
	return obj{"k3s.io/hostname": k.node, "k3s.io/internal-ip": k.ip, "k3s.io/node-args": string(args), "k3s.io/node-env": "{}",
		"k3s.io/node-config-hash":            strings.ToUpper(caHash([]byte(fmt.Sprint(k.opt.values)))[:52]) + "====",
		"flannel.alpha.coreos.com/public-ip": k.ip}
}

// maskArgs hides secrets as k3s does in its node-args annotation.
func maskArgs(args []string) []string {
	out := append([]string{}, args...)
	for i, a := range out {
		name, _, hasValue := strings.Cut(strings.TrimLeft(a, "-"), "=")
		switch name {
		case "token", "t", "agent-token", "datastore-endpoint", "etcd-s3-access-key", "etcd-s3-secret-key", "vpn-auth":
			if hasValue {
				out[i] = "--" + name + "=********"
			} else if i+1 < len(out) {
				out[i+1] = "********"
			}
		}
	}
	return out
}

func (k *kubelet) status() obj {
	addresses := []any{obj{"type": "InternalIP", "address": k.ip}}
	for _, ip := range k.opt.list("node-external-ip") {
		addresses = append(addresses, obj{"type": "ExternalIP", "address": ip})
	}
	addresses = append(addresses, obj{"type": "Hostname", "address": k.node})
	capacity := obj{"cpu": "2", "memory": memoryText(), "pods": k.kubeletArg("max-pods", "110"), "ephemeral-storage": "20Gi"}
	conditions := []any{}
	for _, c := range [][4]string{
		k.memoryCondition(),
		{"DiskPressure", "False", "KubeletHasNoDiskPressure", "kubelet has no disk pressure"},
		{"PIDPressure", "False", "KubeletHasSufficientPID", "kubelet has sufficient PID available"},
		k.readyCondition(),
	} {
		conditions = append(conditions, obj{"type": c[0], "status": c[1], "reason": c[2], "message": c[3], "lastHeartbeatTime": now(), "lastTransitionTime": now()})
	}
	return obj{"addresses": addresses, "capacity": capacity, "allocatable": capacity, "conditions": conditions, "nodeInfo": nodeInfo(), "daemonEndpoints": obj{"kubeletEndpoint": obj{"Port": 10250}}}
}

func (k *kubelet) kubeletArg(name, value string) string {
	for _, arg := range k.opt.list("kubelet-arg") {
		if key, given, _ := strings.Cut(strings.TrimLeft(arg, "-"), "="); key == name {
			value = given
		}
	}
	return value
}

// memoryCondition: a kubelet is Ready before it has looked for pressure.
func (k *kubelet) memoryCondition() [4]string {
	if k.hasLooked && strings.Contains(k.kubeletArg("eviction-hard", ""), "memory.available<99%") {
		return [4]string{"MemoryPressure", "True", "KubeletHasInsufficientMemory", "kubelet has insufficient memory available"}
	}
	return [4]string{"MemoryPressure", "False", "KubeletHasSufficientMemory", "kubelet has sufficient memory available"}
}

// readyCondition: without flannel a node waits for a CNI of someone else.
func (k *kubelet) readyCondition() [4]string {
	if k.config["flannel-backend"] == "none" && !k.hasCNI() {
		return [4]string{"Ready", "False", "KubeletNotReady", "container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: cni plugin not initialized"}
	}
	return [4]string{"Ready", "True", "KubeletReady", "kubelet is posting ready status"}
}

func (k *kubelet) hasCNI() bool {
	if files, _ := filepath.Glob(rooted("/etc/cni/net.d/*.conf*")); len(files) > 0 {
		return true
	}
	var list struct{ Items []obj }
	if k.call("GET", "/apis/apps/v1/daemonsets", "", nil, &list) != nil {
		return false
	}
	for _, d := range list.Items {
		for _, cni := range []string{"cilium", "calico", "canal", "flannel", "weave", "kube-router", "antrea"} {
			if strings.Contains(nameOf(d), cni) {
				return true
			}
		}
	}
	return false
}

func (k *kubelet) renewLease() error {
	path := "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
	spec := obj{"holderIdentity": k.node, "leaseDurationSeconds": 40, "renewTime": nowMicro()}
	err := k.call("PATCH", path+"/"+url.PathEscape(k.node), "application/merge-patch+json", obj{"spec": spec}, nil)
	if isCode(err, 404) {
		err = k.call("POST", path, "", obj{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": obj{"name": k.node, "namespace": "kube-node-lease"}, "spec": spec}, nil)
	}
	return err
}

// heartbeats go on for ever. Like a kubelet, this one does not make its Node
// again when someone deletes it: only a restart does.
func (k *kubelet) heartbeats() {
	path := "/api/v1/nodes/" + url.PathEscape(k.node)
	for tick := 0; ; tick++ {
		time.Sleep(heartbeatEvery)
		if err := k.renewLease(); err != nil {
			errorf("Failed to update lease: %v", err)
			continue
		}
		var node obj
		err := k.call("GET", path, "", nil, &node)
		if err != nil {
			if isCode(err, 404) {
				errorf("Error getting node %q: %v", k.node, err)
			}
			continue
		}
		k.hasLooked = true
		want := k.readyCondition()
		newPressure := condition(node, "MemoryPressure")["status"] != k.memoryCondition()[1]
		if c := condition(node, "Ready"); c == nil || newPressure || c["status"] != want[1] || strAt(node, "status", "nodeInfo", "kubeletVersion") != version {
			k.call("PATCH", path+"/status", strategic, obj{"status": k.status()}, nil)
		}
		if tick%4 == 0 {
			k.learnServers()
		}
	}
}

// learnServers updates the load balancer of an agent. k3s first does so during its start (startWatches in
// pkg/agent/tunnel).
func (k *kubelet) learnServers() {
	var servers []string
	if k.lb != nil && k.sup.getJSON("/v1-k3s/apiservers", &servers) == nil {
		k.lb.update(servers)
	}
}

// balancer is the agent's client-side load balancer on 127.0.0.1:6444.
type balancer struct {
	mu      sync.Mutex
	first   string   // from --server
	servers []string // learned from the servers
	port    int
	file    string
}

func newBalancer(o *options, dataDir string) *balancer {
	u, _ := url.Parse(o.str("server"))
	host := u.Host
	if u.Port() == "" {
		host = net.JoinHostPort(u.Hostname(), "443")
	}
	b := &balancer{first: host, port: o.int("lb-server-port", 6444), file: filepath.Join(dataDir, "agent", "etc", "k3s-agent-load-balancer.json")}
	// Servers learned earlier help when the one in --server is gone.
	var saved struct {
		ServerURL       string   `json:"ServerURL"`
		ServerAddresses []string `json:"ServerAddresses"`
	}
	if data, err := os.ReadFile(b.file); err == nil && json.Unmarshal(data, &saved) == nil && saved.ServerURL == o.str("server") {
		b.servers = saved.ServerAddresses
	}
	infof("Adding server to load balancer k3s-agent-load-balancer: %s", host)
	ln, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(b.port)))
	if err != nil {
		fatalf("Error: %v", err)
	}
	infof("Running load balancer k3s-agent-load-balancer 127.0.0.1:%d -> [%s] [default: %s]", b.port, strings.Join(b.servers, " "), host)
	go forward(ln, b.dial)
	return b
}

func (b *balancer) update(servers []string) {
	sort.Strings(servers)
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(servers) == 0 || strings.Join(servers, " ") == strings.Join(b.servers, " ") {
		return
	}
	infof("Updated load balancer k3s-agent-load-balancer server addresses -> [%s] [default: %s]", strings.Join(servers, " "), b.first)
	b.servers = servers
	data, _ := json.Marshal(obj{"ServerURL": "https://" + b.first, "ServerAddresses": servers})
	writeFile(b.file, data, 0o600)
}

// dial connects to the first server that answers, the configured one first.
func (b *balancer) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	b.mu.Lock()
	targets := append([]string{b.first}, b.servers...)
	b.mu.Unlock()
	return dialFirst(ctx, targets)
}

func dialFirst(ctx context.Context, targets []string) (net.Conn, error) {
	err := errors.New("no servers")
	for _, t := range targets {
		d := net.Dialer{Timeout: 2 * time.Second}
		var conn net.Conn
		if conn, err = d.DialContext(ctx, "tcp", t); err == nil {
			return conn, nil
		}
	}
	return nil, err
}

// forward passes bytes on, until either side ends.
func forward(ln net.Listener, dial func(ctx context.Context, _, _ string) (net.Conn, error)) {
	for {
		in, err := ln.Accept()
		if err != nil {
			return
		}
		go func() {
			defer in.Close()
			out, err := dial(context.Background(), "", "")
			if err != nil {
				return
			}
			defer out.Close()
			go func() {
				io.Copy(out, in)
				out.Close()
			}()
			io.Copy(in, out)
		}()
	}
}
