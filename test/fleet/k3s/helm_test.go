package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// helmLab is a cluster of one node without processes: the test turns its controllers.
type helmLab struct {
	t *testing.T
	c *controllers
}

func newHelmLab(t *testing.T, release string) *helmLab {
	before, backoff := version, helmBackoff
	t.Cleanup(func() { version, helmBackoff = before, backoff })
	version, helmBackoff = release, 20*time.Millisecond
	store, err := openSQLite(filepath.Join(t.TempDir(), "state.db"))
	if err != nil {
		t.Fatal(err)
	}
	options, err := loadOptions("server", nil)
	if err != nil {
		t.Fatal(err)
	}
	s := &server{opt: options, store: store, api: &api{store: store}, dir: t.TempDir()}
	for _, ns := range []string{"kube-system", "default", "shop"} {
		s.api.create(builtin("namespaces"), "", obj{"metadata": obj{"name": ns}})
	}
	s.api.create(builtin("nodes"), "", obj{"metadata": obj{"name": "n1"}, "status": obj{"conditions": []any{obj{"type": "Ready", "status": "True"}}}})
	return &helmLab{t, newControllers(s)}
}

func (l *helmLab) until(what string, holds func() bool) {
	l.t.Helper()
	for end := time.Now().Add(10 * time.Second); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			l.t.Fatalf("never: %s; release %+v", what, l.release())
		}
		l.c.helmCharts()
		l.c.helmJobs()
		l.c.pods()
		l.c.garbage()
	}
}

func (l *helmLab) release() releaseInfo {
	if last := l.c.lastRelease("shop", "web"); last != nil {
		return last.Info
	}
	return releaseInfo{}
}

func (l *helmLab) settings() obj {
	o, _ := l.c.api.get(builtin("configmaps"), "shop", "settings")
	return o
}

func (l *helmLab) set(values string) {
	err := l.c.api.modify(builtin("helmcharts"), "kube-system", "web", false, func(o obj) bool { put(o, values, "spec", "valuesContent"); return true })
	if err != nil {
		l.t.Fatal(err)
	}
}

func packed(files map[string]string) string {
	var out bytes.Buffer
	zipped := gzip.NewWriter(&out)
	archive := tar.NewWriter(zipped)
	for name, text := range files {
		archive.WriteHeader(&tar.Header{Name: "web/" + name, Mode: 0o644, Size: int64(len(text))})
		archive.Write([]byte(text))
	}
	archive.Close()
	zipped.Close()
	return base64Text(out.Bytes())
}

func (l *helmLab) create(policy string) {
	chart := packed(map[string]string{
		"Chart.yaml":  "apiVersion: v2\nname: web\nversion: 1.0.0\n",
		"values.yaml": "tier: gold\nmotto: none\n",
		"templates/settings.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: settings\n  labels: {tier: {{ quote .Values.tier }}}\n" +
			"data: {motto: {{ quote .Values.motto }}}\n",
	})
	_, err := l.c.api.create(builtin("helmcharts"), "kube-system", obj{"metadata": obj{"name": "web"}, "spec": obj{
		"chartContent": chart, "targetNamespace": "shop", "failurePolicy": policy, "valuesContent": `{"motto": "first"}`}})
	if err != nil {
		l.t.Fatal(err)
	}
	l.until("installed", func() bool { return l.release().Status == "deployed" })
}

func TestHelmChartLives(t *testing.T) {
	for _, release := range []string{"v1.34.1+k3s1", "v1.36.3+k3s1"} {
		l := newHelmLab(t, release)
		l.create("abort")
		uid := uidOf(l.settings())
		l.set(`{"motto": "second"}`)
		l.until("upgraded", func() bool {
			return strAt(l.settings(), "data", "motto") == "second" && l.release().Status == "deployed"
		})

		// A label that the API refuses. Under `abort` all waits for a person.
		l.set(`{"tier": "not valid!"}`)
		l.until("failed", func() bool { return l.release().Status == "failed" })
		if said := l.release().Description; !strings.HasPrefix(said, `Upgrade "web" failed: `) {
			t.Errorf("%s: %q", release, said)
		}
		l.set(`{"tier": "silver"}`)
		l.until("a person is waited for", func() bool {
			pods, _ := l.c.api.list(builtin("pods"), "kube-system")
			return len(pods) == 1 && strings.Contains(strAt(pods[0], "metadata", "annotations", logKey), "waiting for operator intervention")
		})

		// Without the failed revision Helm goes on from the last good one.
		l.c.api.delete(builtin("secrets"), "shop", releaseSecret("web", 3), deleteOptions{})
		l.until("repaired", func() bool {
			return strAt(l.settings(), "metadata", "labels", "tier") == "silver" && l.release().Status == "deployed"
		})
		if uidOf(l.settings()) != uid {
			t.Errorf("%s: the object was deleted on the way", release)
		}
		l.c.api.delete(builtin("helmcharts"), "kube-system", "web", deleteOptions{})
		l.until("gone", func() bool {
			_, err := l.c.api.get(builtin("helmcharts"), "kube-system", "web")
			return isCode(err, 404) && l.settings() == nil && l.release().Status == ""
		})
	}
}

func TestEndedPodStaysEnded(t *testing.T) {
	l := newHelmLab(t, "v1.34.1+k3s1")
	l.create("abort")
	var pod obj
	l.until("ended", func() bool {
		pods, _ := l.c.api.list(builtin("pods"), "kube-system")
		pod = pods[0]
		return strAt(pod, "status", "phase") == "Succeeded" && !l.c.helmBusy("kube-system", "helm-install-web")
	})
	// As in a list of pods that was made just before Helm ended.
	outdated := normal(pod)
	put(outdated, "Running", "status", "phase")
	node, _ := l.c.api.get(builtin("nodes"), "", "n1")
	l.c.helmPod(outdated, node)
	l.until("idle", func() bool { return !l.c.helmBusy("kube-system", "helm-install-web") })
	if revision := l.c.lastRelease("shop", "web").Version; revision != 1 {
		t.Errorf("Helm ran again: revision %d", revision)
	}
}

func TestReinstallDeletes(t *testing.T) {
	l := newHelmLab(t, "v1.34.1+k3s1")
	l.create("reinstall")
	uid := uidOf(l.settings())
	l.set(`{"tier": "not valid!"}`)
	l.until("deleted", func() bool { return uidOf(l.settings()) != uid })
}

func TestHelmSchema(t *testing.T) {
	l := newHelmLab(t, "v1.30.1+k3s1")
	o := obj{"metadata": obj{"name": "a"}, "spec": obj{"chart": "a", "valuesSecrets": []any{}, "failurePolicy": "retry"}}
	if _, err := l.c.api.create(builtin("helmcharts"), "default", o); err == nil || !strings.Contains(err.Error(), `supported values: "abort", "reinstall"`) {
		t.Errorf("retry was taken: %v", err)
	}
	drop(o, "spec", "failurePolicy")
	created, err := l.c.api.create(builtin("helmcharts"), "default", o)
	if err != nil || at(created, "spec", "valuesSecrets") != nil || strAt(created, "spec", "failurePolicy") != "reinstall" {
		t.Errorf("%v, %v", created, err)
	}
}
