package main

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"sort"
	"strconv"
	"strings"
)

// Helm's releases, as Secrets in Helm's own format, and what install, upgrade and uninstall do to the cluster.

type releaseInfo struct {
	FirstDeployed string `json:"first_deployed"`
	LastDeployed  string `json:"last_deployed"`
	Deleted       string `json:"deleted"`
	Description   string `json:"description,omitempty"`
	Status        string `json:"status"`
	Notes         string `json:"notes,omitempty"`
}

type release struct {
	Name      string      `json:"name"`
	Info      releaseInfo `json:"info"`
	Chart     *helmChart  `json:"chart,omitempty"`
	Config    obj         `json:"config,omitempty"`
	Manifest  string      `json:"manifest,omitempty"`
	Version   int         `json:"version"`
	Namespace string      `json:"namespace"`
	hash      string      // a label
}

func releaseSecret(name string, revision int) string {
	return fmt.Sprintf("sh.helm.release.v1.%s.v%d", name, revision)
}

func packRelease(r *release) string {
	data, _ := json.Marshal(r)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	w.Write(data)
	w.Close()
	// Helm encodes it, and so does the API.
	return base64Text([]byte(base64Text(packed.Bytes())))
}

func unpackRelease(secret obj) *release {
	outer, _ := base64.StdEncoding.DecodeString(strAt(secret, "data", "release"))
	inner, _ := base64.StdEncoding.DecodeString(string(outer))
	r, err := gzip.NewReader(bytes.NewReader(inner))
	if err != nil {
		return nil
	}
	data, _ := io.ReadAll(r)
	out := &release{hash: strAt(secret, "metadata", "labels", hashKey)}
	if json.Unmarshal(data, out) != nil {
		return nil
	}
	return out
}

// releases are all revisions, the newest last.
func (c *controllers) releases(ns, name string) (out []*release) {
	secrets, _ := c.api.list(builtin("secrets"), ns)
	for _, s := range secrets {
		if strAt(s, "metadata", "labels", "owner") == "helm" && strAt(s, "metadata", "labels", "name") == name {
			if r := unpackRelease(s); r != nil {
				out = append(out, r)
			}
		}
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Version < out[j].Version })
	return
}

func (c *controllers) lastRelease(ns, name string) *release {
	all := c.releases(ns, name)
	if len(all) == 0 {
		return nil
	}
	return all[len(all)-1]
}

func deployedIn(all []*release) (found *release) {
	for _, r := range all {
		if r.Info.Status == "deployed" {
			found = r
		}
	}
	return
}

func (c *controllers) storeRelease(r *release) error {
	labels := obj{"owner": "helm", "name": r.Name, "status": r.Info.Status, "version": strconv.Itoa(r.Version)}
	if r.hash != "" && knowsRetry() {
		labels[hashKey] = r.hash
	}
	secret := obj{"metadata": obj{"name": releaseSecret(r.Name, r.Version), "labels": labels}, "type": "helm.sh/release.v1", "data": obj{"release": packRelease(r)}}
	_, err := c.api.create(builtin("secrets"), r.Namespace, secret)
	if isCode(err, 409) {
		err = c.api.modify(builtin("secrets"), r.Namespace, nameOf(secret), false, func(o obj) bool {
			put(o, labels, "metadata", "labels")
			o["data"] = secret["data"]
			return true
		})
	}
	return err
}

func (c *controllers) setReleaseStatus(r *release, status, description string) {
	r.Info.Status, r.Info.Description = status, description
	c.storeRelease(r)
}

// helm is one call of Helm for a HelmChart.
type helm struct {
	c              *controllers
	run            *helmRun
	chart          obj
	name, ns, hash string
}

func (h *helm) fail(verb string, err error) int {
	h.run.say("Error: %s FAILED: %v\n+ exit", verb, err)
	return 1
}

func (h *helm) install() int {
	const verb = "INSTALLATION"
	next, err := h.rendered(1, false)
	if err != nil {
		return h.fail(verb, err)
	}
	if at(h.chart, "spec", "createNamespace") == true {
		h.c.api.create(builtin("namespaces"), "", obj{"metadata": obj{"name": h.ns}})
	}
	for _, o := range manifestObjects(next.Manifest) {
		if err := h.refusesImport(o); err != nil {
			return h.fail(verb, fmt.Errorf("unable to continue with install: %w", err))
		}
	}
	next.Info.Status, next.Info.Description = "pending-install", "Initial install underway"
	if err := h.c.storeRelease(next); err != nil {
		return h.fail(verb, fmt.Errorf("create: failed to create: %w", err))
	}
	if err := h.apply(next, nil); err != nil {
		h.c.setReleaseStatus(next, "failed", fmt.Sprintf("Release %q failed: %v", h.name, err))
		return h.fail(verb, err)
	}
	if h.run.isKilled() {
		return 1
	}
	h.c.setReleaseStatus(next, "deployed", "Install complete")
	h.run.say("NAME: %s\nSTATUS: deployed", h.name)
	return 0
}

func (h *helm) upgrade() int {
	const verb = "UPGRADE"
	all := h.c.releases(h.ns, h.name)
	last := all[len(all)-1]
	current := deployedIn(all)
	if current == nil {
		current = last
	}
	next, err := h.rendered(last.Version+1, true)
	if err != nil {
		return h.fail(verb, err)
	}
	next.Info.FirstDeployed = current.Info.FirstDeployed
	next.Info.Status, next.Info.Description = "pending-upgrade", "Preparing upgrade"
	if err := h.c.storeRelease(next); err != nil {
		return h.fail(verb, err)
	}
	if err := h.apply(next, current); err != nil {
		h.c.setReleaseStatus(next, "failed", fmt.Sprintf("Upgrade %q failed: %v", h.name, err))
		return h.fail(verb, err)
	}
	if h.run.isKilled() {
		return 1
	}
	if deployed := deployedIn(all); deployed != nil {
		h.c.setReleaseStatus(deployed, "superseded", deployed.Info.Description)
	}
	h.c.setReleaseStatus(next, "deployed", "Upgrade complete")
	for _, old := range all[:max(0, len(all)-9)] {
		if old != current {
			h.c.api.delete(builtin("secrets"), h.ns, releaseSecret(h.name, old.Version), deleteOptions{})
		}
	}
	h.run.say("Release %q has been upgraded. Happy Helming!", h.name)
	return 0
}

func (h *helm) uninstall(last *release) {
	h.run.say("Uninstalling %s", h.name)
	objects := manifestObjects(last.Manifest)
	for i := len(objects) - 1; i >= 0; i-- {
		h.remove(objects[i])
	}
	for _, old := range h.c.releases(h.ns, h.name) {
		h.c.api.delete(builtin("secrets"), h.ns, releaseSecret(h.name, old.Version), deleteOptions{})
	}
	h.run.say("release %q uninstalled", h.name)
}

func (h *helm) remove(o obj) {
	r := h.c.api.findKind(strAt(o, "apiVersion"), strAt(o, "kind"))
	if r != nil && strAt(o, "metadata", "annotations", "helm.sh/resource-policy") != "keep" {
		h.c.api.delete(r, h.place(r, o), nameOf(o), deleteOptions{})
	}
}

func (h *helm) place(r *resource, o obj) string {
	if !r.namespaced {
		return ""
	}
	if ns := nsOf(o); ns != "" {
		return ns
	}
	return h.ns
}

// refusesImport: Helm takes over no object that is not marked as one of this release.
func (h *helm) refusesImport(o obj) error {
	r := h.c.api.findKind(strAt(o, "apiVersion"), strAt(o, "kind"))
	there, err := h.c.api.get(r, h.place(r, o), nameOf(o))
	if err != nil || strAt(there, "metadata", "annotations", "meta.helm.sh/release-name") == h.name && strAt(there, "metadata", "annotations", "meta.helm.sh/release-namespace") == h.ns {
		return nil
	}
	return fmt.Errorf("%s %q in namespace %q exists and cannot be imported into the current release: invalid ownership metadata", r.kind, nameOf(o), h.place(r, o))
}

// apply makes the objects of a revision, and deletes those that only the current one has.
func (h *helm) apply(next, current *release) error {
	wanted := map[string]bool{}
	for _, o := range manifestObjects(next.Manifest) {
		r := h.c.api.findKind(strAt(o, "apiVersion"), strAt(o, "kind"))
		if r == nil {
			return fmt.Errorf("no matches for kind %q in version %q", strAt(o, "kind"), strAt(o, "apiVersion"))
		}
		ns := h.place(r, o)
		put(o, "Helm", "metadata", "labels", "app.kubernetes.io/managed-by")
		put(o, h.name, "metadata", "annotations", "meta.helm.sh/release-name")
		put(o, h.ns, "metadata", "annotations", "meta.helm.sh/release-namespace")
		wanted[r.key(ns, nameOf(o))] = true
		_, err := h.c.api.create(r, ns, o)
		if isCode(err, 409) {
			err = h.c.api.modify(r, ns, nameOf(o), false, func(old obj) bool {
				for key, value := range normal(o) {
					if key == "metadata" {
						mergePatch(old, obj{key: value})
					} else {
						old[key] = value
					}
				}
				return true
			})
		}
		if err != nil {
			return fmt.Errorf("cannot apply %q with kind %s: %w", nameOf(o), r.kind, err)
		}
	}
	if current != nil {
		for _, o := range manifestObjects(current.Manifest) {
			if r := h.c.api.findKind(strAt(o, "apiVersion"), strAt(o, "kind")); r != nil && !wanted[r.key(h.place(r, o), nameOf(o))] {
				// Unlike an uninstall, an upgrade reads the resource policy from the live object.
				if live, err := h.c.api.get(r, h.place(r, o), nameOf(o)); err == nil && strAt(live, "metadata", "annotations", "helm.sh/resource-policy") != "keep" {
					h.remove(o)
				}
			}
		}
	}
	return nil
}

// rendered is the next revision, not stored yet.
func (h *helm) rendered(revision int, isUpgrade bool) (*release, error) {
	chart, err := h.c.loadChart(h.chart)
	if err != nil {
		return nil, err
	}
	config, err := h.c.chartValues(h.chart)
	if err != nil {
		return nil, err
	}
	if isUpgrade && len(config) == 0 {
		// Helm takes the old values where it is given none.
		all := h.c.releases(h.ns, h.name)
		if current := deployedIn(all); current != nil {
			config = current.Config
		}
	}
	manifest, err := chart.render(config, obj{"Name": h.name, "Namespace": h.ns, "Revision": revision, "IsUpgrade": isUpgrade, "IsInstall": !isUpgrade, "Service": "Helm"})
	if err != nil {
		return nil, err
	}
	for _, o := range chart.ownDefinitions() {
		if _, err := h.c.api.create(builtin("customresourcedefinitions"), "", o); err != nil && !isCode(err, 409) {
			return nil, err
		}
	}
	for _, o := range manifestObjects(manifest) {
		if h.c.api.findKind(strAt(o, "apiVersion"), strAt(o, "kind")) == nil {
			return nil, fmt.Errorf("unable to build kubernetes objects from release manifest: resource mapping not found for name: %q namespace: %q from \"\": no matches for kind %q in version %q\nensure CRDs are installed first",
				nameOf(o), nsOf(o), strAt(o, "kind"), strAt(o, "apiVersion"))
		}
	}
	if strings.TrimSpace(manifest) != "" && len(manifestObjects(manifest)) == 0 {
		return nil, fmt.Errorf("YAML parse error on %s", chart.Metadata.Name)
	}
	return &release{Name: h.name, Namespace: h.ns, Version: revision, Chart: chart, Config: config, Manifest: manifest, hash: h.hash,
		Info: releaseInfo{FirstDeployed: now(), LastDeployed: now()}}, nil
}
