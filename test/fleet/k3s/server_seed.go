package main

import (
	"crypto/sha1"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"time"
)

//go:embed manifests
var bundled embed.FS

// checkVersionStep refuses steps between versions that Kubernetes does not
// support: more than one minor up, any minor down, and servers of one cluster
// more than a minor apart. k3s itself would start and may break things later;
// the stand-in breaks at once, so that a test sees it.
func (s *server) checkVersionStep() error {
	mine := minor(version)
	api := &api{store: s.store}
	nodes, _ := api.list(builtin("nodes"), "")
	for _, n := range nodes {
		theirs := strAt(n, "status", "nodeInfo", "kubeletVersion")
		m := minor(theirs)
		if m < 0 || strAt(n, "metadata", "labels", "node-role.kubernetes.io/control-plane") != "true" {
			continue
		}
		switch {
		case nameOf(n) == s.node && mine > m+1:
			return fmt.Errorf("stand-in: upgrade from %s to %s skips a minor version", theirs, version)
		case nameOf(n) == s.node && mine < m:
			return fmt.Errorf("stand-in: downgrade from %s to %s is not supported: restore a snapshot", theirs, version)
		case mine > m+1 || mine < m-1:
			return fmt.Errorf("stand-in: server %s runs %s, which is more than a minor version away from %s", nameOf(n), theirs, version)
		}
	}
	return nil
}

// seed makes what every cluster has from the start.
func (s *server) seed() error {
	for _, ns := range []string{"kube-system", "default", "kube-public", "kube-node-lease"} {
		if _, err := s.api.create(builtin("namespaces"), "", obj{"metadata": obj{"name": ns}}); err != nil && !isCode(err, 409) {
			return err
		}
	}
	things := []struct {
		plural, ns string
		o          obj
	}{
		{"customresourcedefinitions", "", helmChartCRD()},
		{"services", "default", obj{"metadata": obj{"name": "kubernetes"}, "spec": obj{"type": "ClusterIP", "clusterIP": s.serviceIP(), "ports": []any{obj{"name": "https", "port": 443.0, "protocol": "TCP"}}}}},
		{"serviceaccounts", "default", obj{"metadata": obj{"name": "default"}}},
		{"serviceaccounts", "kube-system", obj{"metadata": obj{"name": "default"}}},
		{"configmaps", "kube-system", obj{"metadata": obj{"name": "cluster-dns"}, "data": obj{"clusterDNS": s.sharedConfig()["cluster-dns"], "clusterDomain": s.sharedConfig()["cluster-domain"]}}},
	}
	for _, t := range things {
		r := builtin(t.plural)
		if _, ok := s.store.replica().get(r.key(t.ns, nameOf(t.o))); ok {
			continue
		}
		if _, err := s.api.create(r, t.ns, t.o); err != nil && !isCode(err, 409) {
			return err
		}
	}
	return nil
}

// disabled are the packaged components that --disable names.
func (s *server) disabled() map[string]bool {
	out := map[string]bool{}
	for _, d := range s.opt.list("disable") {
		out[d] = true
	}
	// No ingress controller, nothing to balance.
	if out["traefik"] {
		out["servicelb"] = true
	}
	return out
}

func (s *server) manifestDir() string { return filepath.Join(s.dir, "manifests") }

// stageManifests writes the packaged components, but for disabled ones.
func (s *server) stageManifests(off map[string]bool) {
	fs.WalkDir(bundled, "manifests", func(path string, d fs.DirEntry, err error) error {
		name := strings.TrimPrefix(path, "manifests/")
		if err != nil || d.IsDir() || isDisabled(name, off) {
			return err
		}
		text, err := bundled.ReadFile(path)
		if err != nil {
			return err
		}
		return writeIfOther(filepath.Join(s.manifestDir(), name), string(text), 0o600)
	})
	os.MkdirAll(filepath.Join(s.dir, "static"), 0o700)
}

// isManifest tells whether k3s applies a file of this name.
func isManifest(name string) bool {
	switch strings.ToLower(filepath.Ext(name)) {
	case ".yaml", ".yml", ".json":
		return !strings.HasPrefix(name, ".")
	}
	return false
}

// isDisabled tells whether --disable names a file below server/manifests, by its
// name without the extension, or a folder that it is in. It may be a user's own.
func isDisabled(name string, off map[string]bool) bool {
	for dir := filepath.Dir(name); dir != "."; dir = filepath.Dir(dir) {
		if off[dir] {
			return true
		}
	}
	base := filepath.Base(name)
	return isManifest(base) && off[strings.TrimSuffix(base, filepath.Ext(base))]
}

func manifestObjects(text string) (out []obj) {
	docs, err := parseYAML(text)
	if err != nil {
		return nil
	}
	for _, d := range docs {
		o, ok := toPlain(d).(obj)
		if !ok {
			continue
		}
		if strings.HasSuffix(strAt(o, "kind"), "List") && o["items"] != nil {
			for _, item := range listAt(o, "items") {
				if m, ok := item.(obj); ok {
					out = append(out, m)
				}
			}
			continue
		}
		out = append(out, o)
	}
	return
}

// deployManifests applies server/manifests as its files change, and all of it
// at a start. As in k3s, removing a file removes nothing from the cluster.
func (s *server) deployManifests() {
	off := s.disabled()
	s.stageManifests(off)
	done := map[string]time.Time{} // path → the file's time when it was applied
	for start := true; ; time.Sleep(deployEvery) {
		for s.store.ready() != nil {
			time.Sleep(time.Second)
		}
		var files, failures []string
		skipped := map[string]bool{}
		filepath.WalkDir(s.manifestDir(), func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				files = append(files, path)
				if name := d.Name(); strings.HasSuffix(name, ".skip") {
					skipped[strings.TrimSuffix(name, ".skip")] = true
				}
			}
			return nil
		})
		sort.Strings(files)
		for _, path := range files {
			name, _ := filepath.Rel(s.manifestDir(), path)
			if isDisabled(name, off) {
				s.deleteAddon(addonName(path))
				os.Remove(path)
				continue
			}
			if base := filepath.Base(path); !isManifest(base) || skipped[base] {
				continue
			}
			info, err := os.Stat(path)
			if err != nil || !start && done[path].Equal(info.ModTime()) {
				continue
			}
			text, err := os.ReadFile(path)
			if err != nil {
				continue
			}
			sum := sha256.Sum256(text)
			hash := hex.EncodeToString(sum[:])
			if err := s.applyManifest(path, string(text), hash, start); err != nil {
				failures = append(failures, fmt.Sprintf("failed to process %s: %v", path, err))
				continue
			}
			done[path] = info.ModTime()
		}
		if len(failures) > 0 {
			errorf("Failed to process config: %s", strings.Join(failures, "\n"))
		} else {
			start = false
		}
	}
}

// addonName is what k3s knows a manifest by: its file's name up to the first
// dot, in whichever folder. Two files may have the same, and are one add-on.
func addonName(path string) string {
	name, _, _ := strings.Cut(filepath.Base(path), ".")
	return name
}

// Marks on an add-on's objects, and the kinds of object that an add-on has applied.
const (
	ownerAnnotation = "objectset.rio.cattle.io/owner-name"
	hashLabel       = "objectset.rio.cattle.io/hash"
	pruneLabel      = "objectset.rio.cattle.io/prune"
	kindsAnnotation = "addon.k3s.cattle.io/gvks"
	addonKind       = "k3s.cattle.io/v1, Kind=Addon"
)

// markOwned marks an object as k3s does, so that its add-on can be found again.
func markOwned(o obj, addon string) {
	put(o, "", "metadata", "annotations", "objectset.rio.cattle.io/id")
	put(o, addonKind, "metadata", "annotations", "objectset.rio.cattle.io/owner-gvk")
	put(o, addon, "metadata", "annotations", ownerAnnotation)
	put(o, "kube-system", "metadata", "annotations", "objectset.rio.cattle.io/owner-namespace")
	put(o, ownerHash(addon), "metadata", "labels", hashLabel)
}

func ownerHash(addon string) string {
	sum := sha1.Sum([]byte(addonKind + addon + "kube-system"))
	return hex.EncodeToString(sum[:])
}

// applyManifest makes the add-on what the file holds: objects that it had before
// and that are not in the file are deleted.
func (s *server) applyManifest(path, text, hash string, force bool) error {
	name := addonName(path)
	addons := builtin("addons")
	old, err := s.api.get(addons, "kube-system", name)
	if err == nil && !force && strAt(old, "spec", "checksum") == hash {
		return nil
	}
	if old == nil {
		if old, err = s.api.create(addons, "kube-system", obj{"metadata": obj{"name": name}, "spec": obj{"source": path}}); err != nil && !isCode(err, 409) {
			return err
		}
	}
	docs, err := parseYAML(text)
	if err == nil && len(docs) > 0 && len(manifestObjects(text)) == 0 {
		err = fmt.Errorf("no objects in the manifest")
	}
	if err != nil {
		s.addonEvent(name, "Warning", "ParseManifestFailed", fmt.Sprintf("Parse manifest at %q failed: %v", path, err))
		return err
	}
	var ids, kinds, failures []string
	for _, o := range manifestObjects(text) {
		markOwned(o, name)
		// The other objects of the file are applied all the same.
		if err := s.applyObject(o); err != nil {
			failures = append(failures, fmt.Sprintf("failed to create %s %s for  kube-system/%s: %v", strings.TrimPrefix(nsOf(o)+"/"+nameOf(o), "/"), kindID(o), name, err))
		}
		ids = append(ids, objectID(o))
		if kind := kindID(o); !slicesHas(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	if len(failures) > 0 {
		err := fmt.Errorf("%s", strings.Join(failures, ", "))
		s.addonEvent(name, "Warning", "ApplyManifestFailed", fmt.Sprintf("Applying manifest at %q failed: %v", path, err))
		return err
	}
	s.deleteOwned(name, old, ids)
	err = s.api.modify(addons, "kube-system", name, false, func(o obj) bool {
		o["spec"] = obj{"source": path, "checksum": hash}
		put(o, strings.Join(kinds, ";"), "metadata", "annotations", kindsAnnotation)
		return true
	})
	if isCode(err, 409) {
		return nil // another server was at it at the same moment
	}
	if err == nil {
		s.addonEvent(name, "Normal", "AppliedManifest", fmt.Sprintf("Applied manifest at %q", path))
	}
	return err
}

// addonEvents counts the events of each add-on. Only deployManifests uses it.
var addonEvents = map[string]int{}

// addonEvent logs every event, but the API gets only the first ones: client-go drops the others as spam.
func (s *server) addonEvent(name, eventType, reason, message string) {
	logMu.Lock()
	fmt.Fprintf(os.Stderr, "I%s %7d event.go:389] \"Event occurred\" object=\"kube-system/%s\" kind=\"Addon\" type=%q reason=%q message=%q\n",
		time.Now().UTC().Format("0102 15:04:05.000000"), os.Getpid(), name, eventType, reason, message)
	logMu.Unlock()
	if addonEvents[name]++; addonEvents[name] <= 12 {
		s.event("kube-system", "Addon", name, eventType, reason, message)
	}
}

func objectID(o obj) string {
	return strings.Join([]string{kindID(o), nsOf(o), nameOf(o)}, " ")
}

// kindID is a kind as k3s lists it: "apps/v1, Kind=Deployment", "/v1, Kind=ConfigMap".
func kindID(o obj) string {
	version := strAt(o, "apiVersion")
	if !strings.Contains(version, "/") {
		version = "/" + version
	}
	return version + ", Kind=" + strAt(o, "kind")
}

func slicesHas(list []string, one string) bool {
	for _, each := range list {
		if each == one {
			return true
		}
	}
	return false
}

// deleteOwned deletes the objects of an add-on, but for those to keep. Objects that
// another add-on has applied since have its mark, and "prune: false" protects one.
func (s *server) deleteOwned(name string, addon obj, keep []string) {
	kept := map[string]bool{}
	for _, id := range keep {
		kept[id] = true
	}
	for _, kind := range strings.Split(strAt(addon, "metadata", "annotations", kindsAnnotation), ";") {
		version, kindName, found := strings.Cut(kind, ", Kind=")
		r := s.api.findKind(strings.TrimPrefix(version, "/"), kindName)
		if !found || r == nil {
			continue
		}
		items, _ := s.api.list(r, "")
		for _, o := range items {
			if strAt(o, "metadata", "labels", hashLabel) != ownerHash(name) || strAt(o, "metadata", "labels", pruneLabel) == "false" {
				continue
			}
			o["apiVersion"], o["kind"] = strings.TrimPrefix(version, "/"), kindName
			if !kept[objectID(o)] && !(nsOf(o) == "default" && kept[strings.Join([]string{kind, "", nameOf(o)}, " ")]) {
				s.api.delete(r, nsOf(o), nameOf(o), deleteOptions{})
			}
		}
	}
}

func (s *server) deleteAddon(name string) {
	addons := builtin("addons")
	if old, err := s.api.get(addons, "kube-system", name); err == nil {
		s.deleteOwned(name, old, nil)
		s.api.delete(addons, "kube-system", name, deleteOptions{})
	}
}

// applyObject creates an object or merges it into the one that is there.
func (s *server) applyObject(o obj) error {
	r := s.api.findKind(strAt(o, "apiVersion"), strAt(o, "kind"))
	if r == nil {
		return fmt.Errorf("the server could not find the requested resource")
	}
	ns := ""
	if r.namespaced {
		if ns = nsOf(o); ns == "" {
			ns = "default"
		}
	}
	_, err := s.api.create(r, ns, o)
	if isCode(err, 409) {
		if r.plural == "secrets" {
			o = deepCopy(o)
			fillDefaults(r, o)
		}
		err = s.api.modify(r, ns, nameOf(o), false, func(old obj) bool { mergePatch(old, normal(o)); return true })
	}
	return err
}

// event records something for "kubectl get events" and "describe".
func (s *server) event(ns, kind, name, eventType, reason, message string) {
	if ns == "" {
		ns = "default"
	}
	s.api.create(builtin("events"), ns, obj{
		"metadata": obj{"name": fmt.Sprintf("%s.%x", name, time.Now().UnixNano())}, "type": eventType, "reason": reason, "message": message,
		"involvedObject": obj{"kind": kind, "name": name, "namespace": ns}, "source": obj{"component": "k3s"}, "reportingComponent": "k3s",
		"firstTimestamp": now(), "lastTimestamp": now(), "count": 1.0,
	})
}
