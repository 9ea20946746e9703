package main

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"runtime"
	"sort"
	"strconv"
	"strings"
	"time"
)

func base64Text(b []byte) string { return base64.StdEncoding.EncodeToString(b) }

func writeJSON(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	json.NewEncoder(w).Encode(v)
}

func writeError(w http.ResponseWriter, err error) {
	e, ok := err.(*apiError)
	if !ok {
		e = storeError(err)
	}
	writeJSON(w, e.code, e.status())
}

// request is one parsed API request below /api or /apis.
type request struct {
	res      *resource
	ns, name string
	sub      string
	watch    bool
	as       string // the form that Accept asks for: Table, PartialObjectMetadata(List), or none
	gzip     bool
	query    url.Values
}

// ServeHTTP answers an authenticated request.
func (a *api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/readyz" || r.URL.Path == "/livez" || r.URL.Path == "/healthz" || strings.HasPrefix(r.URL.Path, "/readyz/") || strings.HasPrefix(r.URL.Path, "/livez/"):
		a.health(w, r)
		return
	case r.URL.Path == "/version" || r.URL.Path == "/version/":
		writeJSON(w, 200, versionInfo())
		return
	case r.URL.Path == "/metrics":
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		a.metrics(w)
		return
	case r.URL.Path == "/openapi/v2":
		a.openAPI(w, r)
		return
	case r.URL.Path == "/":
		writeJSON(w, 200, obj{"paths": []any{"/api", "/api/v1", "/apis", "/healthz", "/livez", "/readyz", "/version"}})
		return
	}
	path := strings.TrimSuffix(r.URL.Path, "/")
	if r.Method == "GET" {
		if d := a.discovery(path); d != nil {
			writeJSON(w, 200, d)
			return
		}
	}
	req, err := a.parse(path, r)
	if err != nil {
		writeError(w, err)
		return
	}
	a.askedFor(req.res, req.sub)
	if err := a.awaitReady(3 * time.Second); err != nil {
		writeError(w, &apiError{500, "", errTimeout.Error(), nil})
		return
	}
	// Writes too are checked against what other servers wrote. They wait for a leader on their own.
	if s, ok := a.store.(syncer); ok && s.sync(r.Context()) != nil && r.Method == "GET" {
		writeError(w, &apiError{500, "", errTimeout.Error(), nil})
		return
	}
	switch r.Method {
	case "GET", "HEAD":
		a.handleGet(w, r, req)
	case "POST":
		a.handlePost(w, r, req)
	case "PUT":
		a.handlePut(w, r, req)
	case "PATCH":
		a.handlePatch(w, r, req)
	case "DELETE":
		a.handleDelete(w, r, req)
	default:
		writeError(w, &apiError{405, "MethodNotAllowed", "the server does not allow this method on the requested resource", nil})
	}
}

func (a *api) parse(path string, r *http.Request) (*request, error) {
	missing := &apiError{404, "NotFound", "the server could not find the requested resource", obj{}}
	parts := strings.Split(strings.Trim(path, "/"), "/")
	group := ""
	switch {
	case len(parts) >= 3 && parts[0] == "api":
		parts = parts[1:]
	case len(parts) >= 4 && parts[0] == "apis":
		group, parts = parts[1], parts[2:]
	default:
		return nil, missing
	}
	v := parts[0]
	parts = parts[1:]
	req := &request{query: r.URL.Query()}
	if parts[0] == "watch" && len(parts) > 1 {
		req.watch, parts = true, parts[1:]
	}
	if parts[0] == "namespaces" && len(parts) > 2 && parts[2] != "status" && parts[2] != "finalize" {
		req.ns, parts = parts[1], parts[2:]
	}
	if req.res = a.findResource(group, v, parts[0]); req.res == nil {
		if group == "authorization.k8s.io" || group == "authentication.k8s.io" {
			return nil, &apiError{404, "NotFound", "the stand-in has no " + group, obj{}}
		}
		return nil, missing
	}
	if len(parts) > 1 {
		req.name = parts[1]
	}
	if len(parts) > 2 {
		req.sub = strings.Join(parts[2:], "/")
	}
	if !req.res.serves(req.sub) {
		return nil, missing
	}
	if !req.res.namespaced {
		req.ns = ""
	}
	if t := req.query.Get("watch"); t == "1" || t == "true" {
		req.watch = true
	}
	req.as = acceptedForm(r.Header.Get("Accept"))
	req.gzip = strings.Contains(r.Header.Get("Accept-Encoding"), "gzip")
	return req, nil
}

func (a *api) handleGet(w http.ResponseWriter, r *http.Request, q *request) {
	switch {
	case q.watch:
		a.handleWatch(w, r, q)
	case q.name == "":
		a.handleList(w, q)
	case q.sub == "log":
		a.podLog(w, q)
	default:
		o, err := a.get(q.res, q.ns, q.name)
		if err == nil && q.sub == "scale" {
			o = scaleOf(o)
		}
		q.answer(w, 200, o, err)
	}
}

// pageStart is what a continue token holds: all pages show the revision of the first.
type pageStart struct {
	Rev   int64
	After string // a key
}

// recordsFrom gives what a list has left at a continue token, or all of it.
func (a *api) recordsFrom(prefix, token string) ([]record, int64, error) {
	if token == "" {
		recs, rev := a.store.replica().list(prefix)
		return recs, rev, nil
	}
	var start pageStart
	data, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || json.Unmarshal(data, &start) != nil {
		return nil, 0, &apiError{400, "BadRequest", "invalid continue token: continue key is not valid", nil}
	}
	recs, err := a.store.replica().listAt(prefix, start.Rev)
	if err != nil {
		return nil, 0, &apiError{410, "Expired", "The provided continue parameter is too old to display a consistent list result. You can start a new list without the continue parameter.", nil}
	}
	return recs[sort.Search(len(recs), func(i int) bool { return recs[i].Key > start.After }):], start.Rev, nil
}

func (a *api) handleList(w http.ResponseWriter, q *request) {
	sel, err := parseSelectors(q.res, q.query.Get("labelSelector"), q.query.Get("fieldSelector"))
	if err != nil {
		writeError(w, err)
		return
	}
	recs, rev, err := a.recordsFrom(q.res.prefix(q.ns), q.query.Get("continue"))
	if err != nil {
		writeError(w, err)
		return
	}
	limit, _ := strconv.Atoi(q.query.Get("limit"))
	items, metadata := []obj{}, obj{"resourceVersion": strconv.FormatInt(rev, 10)}
	if q.res.custom {
		metadata["continue"] = ""
	}
	for i, rec := range recs {
		if limit > 0 && len(items) == limit {
			token, _ := json.Marshal(pageStart{rev, recs[i-1].Key})
			metadata["continue"] = base64.RawURLEncoding.EncodeToString(token)
			if len(sel.labels)+len(sel.fields) == 0 {
				metadata["remainingItemCount"] = len(recs) - i
			}
			break
		}
		if o := q.res.stamp(decode(rec)); sel.match(o) {
			items = append(items, o)
		}
	}
	q.answerList(w, items, metadata)
}

// podLog has something only for the pods in which Helm runs.
func (a *api) podLog(w http.ResponseWriter, q *request) {
	o, err := a.get(q.res, q.ns, q.name)
	if err != nil {
		writeError(w, err)
		return
	}
	key := logKey
	if q.query.Get("previous") == "true" {
		key = previousKey
	}
	log := strAt(o, "metadata", "annotations", key)
	if strAt(o, "metadata", "labels", chartLabel) == "" {
		log = "the stand-in runs no containers: there is no log\n"
	}
	if n, err := strconv.Atoi(q.query.Get("tailLines")); err == nil {
		lines := strings.SplitAfter(strings.TrimSuffix(log, "\n"), "\n")
		log = strings.Join(lines[max(0, len(lines)-n):], "") + "\n"
	}
	w.Header().Set("Content-Type", "text/plain")
	io.WriteString(w, log)
}

// handleWatch streams changes as JSON lines until the client goes away.
func (a *api) handleWatch(w http.ResponseWriter, r *http.Request, q *request) {
	fields := q.query.Get("fieldSelector")
	if q.name != "" {
		fields = "metadata.name=" + q.name
	}
	sel, err := parseSelectors(q.res, q.query.Get("labelSelector"), fields)
	if err != nil {
		writeError(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	flush := w.(http.Flusher).Flush
	if q.as == partialList {
		return // Kubernetes ends such a watch without a word
	}
	send := func(kind string, o obj) {
		json.NewEncoder(w).Encode(obj{"type": kind, "object": q.form(q.res.stamp(o))})
	}
	prefix := q.res.prefix(q.ns)
	rev, _ := strconv.ParseInt(q.query.Get("resourceVersion"), 10, 64)
	if rev == 0 {
		recs, at := a.store.replica().list(prefix)
		rev = at
		for _, rec := range recs {
			if o := decode(rec); sel.match(o) {
				send("ADDED", o)
			}
		}
	}
	bookmark := func() {
		if q.query.Get("allowWatchBookmarks") == "true" && q.as != "Table" {
			send("BOOKMARK", obj{"metadata": obj{"resourceVersion": strconv.FormatInt(rev, 10)}})
		}
	}
	limit := 30 * time.Minute
	if s, err := strconv.Atoi(q.query.Get("timeoutSeconds")); err == nil && s > 0 {
		limit = time.Duration(s) * time.Second
	}
	end := time.After(limit)
	bookmarks := time.NewTicker(10 * time.Second)
	defer bookmarks.Stop()
	for {
		changes, wake, err := a.store.replica().since(rev)
		if err != nil {
			json.NewEncoder(w).Encode(obj{"type": "ERROR", "object": (&apiError{410, "Expired", fmt.Sprintf("too old resource version: %d", rev), nil}).status()})
			return
		}
		for _, c := range changes {
			rev = c.Mod
			if !strings.HasPrefix(c.Key, prefix) {
				continue
			}
			o := decode(c.record)
			matches := sel.match(o)
			previous := decode(record{Value: c.Prev, Mod: c.Mod})
			before := c.Prev != nil && sel.match(previous)
			switch {
			case c.Deleted && before, !matches && before:
				send("DELETED", previous) // as the watcher last saw it
			case matches && !c.Deleted && !before:
				send("ADDED", o)
			case matches && !c.Deleted:
				send("MODIFIED", o)
			}
		}
		flush()
		select {
		case <-r.Context().Done():
			return
		case <-end:
			bookmark()
			return
		case <-wake:
		case <-bookmarks.C:
			if a.store.ready() != nil {
				return // a server without a quorum ends its watches
			}
			bookmark()
		}
	}
}

func readObject(r *http.Request) (obj, error) {
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, 3<<20))
	if err != nil {
		return nil, &apiError{413, "RequestEntityTooLarge", err.Error(), nil}
	}
	if ct := r.Header.Get("Content-Type"); strings.Contains(ct, "protobuf") {
		return nil, &apiError{415, "UnsupportedMediaType", "the stand-in speaks JSON only", nil}
	} else if strings.Contains(ct, "yaml") {
		docs, err := parseYAML(string(body))
		if err != nil || len(docs) == 0 {
			return nil, &apiError{400, "BadRequest", fmt.Sprint(err), nil}
		}
		if o, ok := toPlain(docs[0]).(obj); ok {
			return o, nil
		}
	}
	var o obj
	if len(strings.TrimSpace(string(body))) == 0 {
		return obj{}, nil
	}
	if err := json.Unmarshal(body, &o); err != nil || o == nil {
		return nil, &apiError{400, "BadRequest", fmt.Sprintf("the object provided is unrecognized: %v", err), nil}
	}
	return o, nil
}

func (q *request) dryRun() bool { return q.query.Get("dryRun") == "All" }

func (a *api) handlePost(w http.ResponseWriter, r *http.Request, q *request) {
	o, err := readObject(r)
	if err != nil {
		writeError(w, err)
		return
	}
	switch {
	case q.name != "" && q.sub == "eviction":
		if err := a.evict(q.ns, q.name, o, q.dryRun()); err != nil {
			writeError(w, err)
			return
		}
		writeJSON(w, 201, obj{"kind": "Status", "apiVersion": "v1", "metadata": obj{}, "status": "Success", "code": 201})
		return
	case q.name != "" && q.sub == "binding":
		err := a.dryIf(q.dryRun()).modify(q.res, q.ns, q.name, false, func(p obj) bool { put(p, strAt(o, "target", "name"), "spec", "nodeName"); return true })
		if err != nil {
			writeError(w, err)
			return
		}
		writeJSON(w, 201, obj{"kind": "Status", "apiVersion": "v1", "metadata": obj{}, "status": "Success", "code": 201})
		return
	case q.name != "":
		writeError(w, &apiError{405, "MethodNotAllowed", "the server does not allow this method on the requested resource", nil})
		return
	}
	if kind := strAt(o, "kind"); kind != "" && kind != q.res.kind {
		writeError(w, &apiError{400, "BadRequest", fmt.Sprintf("%s in version %q cannot be handled as a %s", kind, q.res.version, q.res.kind), nil})
		return
	}
	o, err = a.dryIf(q.dryRun()).create(q.res, q.ns, o)
	q.answer(w, 201, o, err)
}

func (a *api) handlePut(w http.ResponseWriter, r *http.Request, q *request) {
	a = a.dryIf(q.dryRun())
	o, err := readObject(r)
	switch {
	case err != nil:
	case q.sub == "finalize":
		err = a.remove(q.res, "", q.name, -1)
	case q.sub == "scale":
		o, err = a.scale(q, o)
	case nameOf(o) != q.name:
		err = &apiError{400, "BadRequest", "the name of the object does not match the name on the URL", nil}
	default:
		o, err = a.update(q.res, q.ns, q.name, o, q.sub == "status")
	}
	q.answer(w, 200, o, err)
}

func (a *api) handlePatch(w http.ResponseWriter, r *http.Request, q *request) {
	a = a.dryIf(q.dryRun())
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, 3<<20))
	if err != nil {
		writeError(w, &apiError{413, "RequestEntityTooLarge", err.Error(), nil})
		return
	}
	contentType := r.Header.Get("Content-Type")
	if q.res.custom && strings.HasPrefix(contentType, strategic) {
		writeError(w, errPatchType)
		return
	}
	for {
		old, err := a.get(q.res, q.ns, q.name)
		if isCode(err, 404) && strings.HasPrefix(contentType, "application/apply-patch") {
			o, err := applyPatch(obj{}, contentType, body)
			if err == nil {
				o, err = a.create(q.res, q.ns, o)
			}
			q.answer(w, 201, o, err)
			return
		}
		if err != nil {
			writeError(w, err)
			return
		}
		if q.sub == "scale" {
			old = scaleOf(old)
		}
		next, err := applyPatch(old, contentType, body)
		version := strAt(next, "metadata", "resourceVersion")
		switch {
		case err != nil:
		case version != "" && version != strAt(old, "metadata", "resourceVersion"):
			err = conflict(q.res, q.name)
		case uidOf(next) != "" && uidOf(next) != uidOf(old):
			err = invalid(q.res, q.name, fmt.Sprintf("metadata.uid: Invalid value: %q: field is immutable", uidOf(next)))
		default:
			if q.sub == "scale" {
				next, err = a.scale(q, next)
			} else {
				next, err = a.update(q.res, q.ns, q.name, next, q.sub == "status")
			}
			// Someone else was faster: the patch is applied to what they left.
			if isCode(err, 409) && r.Context().Err() == nil {
				continue
			}
		}
		q.answer(w, 200, next, err)
		return
	}
}

// deleteOptions reads the query only if there is no body, as Kubernetes does: ?dryRun=All beside a body deletes.
func (q *request) deleteOptions(body obj) deleteOptions {
	opt := parseDeleteOptions(body)
	if len(body) == 0 {
		opt.dry, opt.propagation = q.dryRun(), q.query.Get("propagationPolicy")
		if g, err := strconv.ParseFloat(q.query.Get("gracePeriodSeconds"), 64); err == nil {
			opt.grace = &g
		}
	}
	if opt.propagation == "" && q.res.kind == "Job" {
		opt.propagation = "Orphan" // the default of batch/v1; kubectl asks for Background
	}
	return opt
}

func (a *api) handleDelete(w http.ResponseWriter, r *http.Request, q *request) {
	body, err := readObject(r)
	if err != nil {
		writeError(w, err)
		return
	}
	opt := q.deleteOptions(body)
	a = a.dryIf(opt.dry)
	if q.name != "" {
		o, err := a.delete(q.res, q.ns, q.name, opt)
		if err != nil || at(o, "metadata", "deletionTimestamp") != nil || q.res.kind == "Pod" {
			q.answer(w, 200, o, err)
			return
		}
		d := q.res.details(q.name)
		d["uid"] = uidOf(o)
		writeJSON(w, 200, obj{"kind": "Status", "apiVersion": "v1", "metadata": obj{}, "status": "Success", "details": d})
		return
	}
	sel, err := parseSelectors(q.res, q.query.Get("labelSelector"), q.query.Get("fieldSelector"))
	if err != nil {
		writeError(w, err)
		return
	}
	all, rev := a.list(q.res, q.ns)
	items := []obj{}
	for _, o := range all {
		if sel.match(o) {
			if _, err := a.delete(q.res, nsOf(o), nameOf(o), opt); err == nil {
				items = append(items, o)
			}
		}
	}
	q.answerList(w, items, obj{"resourceVersion": strconv.FormatInt(rev, 10)})
}

func scaleOf(o obj) obj {
	n, _ := numAt(o, "spec", "replicas")
	return obj{"kind": "Scale", "apiVersion": "autoscaling/v1", "metadata": obj{"name": nameOf(o), "namespace": nsOf(o), "uid": uidOf(o), "resourceVersion": at(o, "metadata", "resourceVersion")},
		"spec": obj{"replicas": n}, "status": obj{"replicas": n}}
}

func (a *api) scale(q *request, s obj) (obj, error) {
	n, _ := numAt(s, "spec", "replicas")
	err := a.modify(q.res, q.ns, q.name, false, func(o obj) bool { put(o, n, "spec", "replicas"); return true })
	if err != nil {
		return nil, err
	}
	o, err := a.get(q.res, q.ns, q.name)
	if err != nil {
		return nil, err
	}
	return scaleOf(o), nil
}

func versionInfo() obj {
	parts := strings.SplitN(strings.TrimPrefix(version, "v"), ".", 3)
	return obj{"major": parts[0], "minor": parts[1], "gitVersion": version, "gitCommit": commit + strings.Repeat("0", 32), "gitTreeState": "clean",
		"buildDate": "2025-09-01T00:00:00Z", "goVersion": runtime.Version(), "compiler": "gc", "platform": "linux/" + runtime.GOARCH}
}

// health answers /readyz, /livez and their single checks. A server without a
// usable datastore is not ready; it is alive.
func (a *api) health(w http.ResponseWriter, r *http.Request) {
	live := strings.HasPrefix(r.URL.Path, "/livez")
	checks := []string{"ping", "log", "etcd", "etcd-readiness", "informer-sync", "poststarthook/start-apiserver-admission-initializer", "poststarthook/rbac/bootstrap-roles", "shutdown"}
	if live {
		checks = []string{"ping", "log", "etcd", "poststarthook/start-apiserver-admission-initializer", "poststarthook/rbac/bootstrap-roles"}
	}
	only := ""
	if p := strings.SplitN(strings.Trim(r.URL.Path, "/"), "/", 2); len(p) == 2 {
		only = p[1]
	}
	err := a.awaitReady(1500 * time.Millisecond)
	name := strings.Split(strings.Trim(r.URL.Path, "/"), "/")[0]
	var lines []string
	failed := false
	for _, c := range checks {
		if only != "" && c != only {
			continue
		}
		if err != nil && strings.HasPrefix(c, "etcd") {
			failed = true
			lines = append(lines, fmt.Sprintf("[-]%s failed: reason withheld", c))
		} else {
			lines = append(lines, fmt.Sprintf("[+]%s ok", c))
		}
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_, verbose := r.URL.Query()["verbose"]
	switch {
	case failed:
		w.WriteHeader(500)
		fmt.Fprintf(w, "%s\n%s check failed\n", strings.Join(lines, "\n"), name)
	case verbose:
		fmt.Fprintf(w, "%s\n%s check passed\n", strings.Join(lines, "\n"), name)
	default:
		fmt.Fprint(w, "ok")
	}
}

// openAPI serves a schema without definitions: kubectl then skips its own
// validation of what it sends. Older kubectl wants it as protobuf.
func (a *api) openAPI(w http.ResponseWriter, r *http.Request) {
	if !strings.Contains(r.Header.Get("Accept"), "protobuf") {
		writeJSON(w, 200, obj{"swagger": "2.0", "info": obj{"title": "Kubernetes", "version": version}, "paths": obj{}, "definitions": obj{}})
		return
	}
	field := func(n byte, s string) string { return string([]byte{n<<3 | 2, byte(len(s))}) + s }
	info := field(1, "Kubernetes") + field(2, version)
	w.Header().Set("Content-Type", "application/com.github.proto-openapi.spec.v2.v1.0+protobuf")
	io.WriteString(w, field(1, "2.0")+field(2, info)+field(8, "")+field(9, ""))
}

func sortedKeys(m obj) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	sort.Strings(keys)
	return keys
}
