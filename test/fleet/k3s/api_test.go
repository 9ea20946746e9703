package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	configMaps = "/api/v1/namespaces/shop/configmaps"
	shopPods   = "/api/v1/namespaces/shop/pods"
	asMerge    = "Content-Type: application/merge-patch+json"
	asJSON     = "Content-Type: application/json-patch+json"
	asPartial  = "Accept: application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"
	asPartials = "Accept: application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"
)

// apiLab serves the API over HTTP/2, with the ConfigMaps a, b and c.
type apiLab struct {
	*helmLab
	server *httptest.Server
}

func newAPILab(t *testing.T) *apiLab {
	l := &apiLab{helmLab: newHelmLab(t, "v1.36.3+k3s1")}
	l.server = httptest.NewUnstartedServer(l.c.api)
	l.server.EnableHTTP2 = true
	l.server.StartTLS()
	l.server.Client().Timeout = 5 * time.Second
	t.Cleanup(l.server.Close)
	for _, name := range []string{"a", "b", "c"} {
		l.ask(201, "POST", configMaps, `{"metadata":{"name":"`+name+`","labels":{"x":"y"}},"data":{"k":"v"}}`)
	}
	return l
}

func (l *apiLab) open(method, path, body string, headers ...string) *http.Response {
	req, _ := http.NewRequest(method, l.server.URL+path, strings.NewReader(body))
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		req.Header.Set(name, value)
	}
	resp, err := l.server.Client().Do(req)
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { resp.Body.Close() })
	return resp
}

func (l *apiLab) ask(code int, method, path, body string, headers ...string) (o obj) {
	l.t.Helper()
	resp := l.open(method, path, body, headers...)
	json.NewDecoder(resp.Body).Decode(&o)
	if resp.StatusCode != code {
		l.t.Errorf("%s %s %s: %d instead of %d: %v", method, path, body, resp.StatusCode, code, o)
	}
	return o
}

func (l *apiLab) expect(got any, want string) {
	l.t.Helper()
	if fmt.Sprint(got) != want {
		l.t.Errorf("%v instead of %s", got, want)
	}
}

func atOnce(n int, f func(i int)) {
	var all sync.WaitGroup
	for i := 0; i < n; i++ {
		all.Add(1)
		go func(i int) { defer all.Done(); f(i) }(i)
	}
	all.Wait()
}

func TestPagesThenWatch(t *testing.T) {
	l := newAPILab(t)
	list := configMaps + "?labelSelector=x"
	first := l.ask(200, "GET", list+"&limit=1", "")
	l.ask(200, "DELETE", configMaps+"/a", "")
	l.ask(200, "PATCH", configMaps+"/b", `{"data":{"k":"w"}}`, asMerge)
	l.ask(200, "PATCH", configMaps+"/b", `{"metadata":{"labels":null}}`, asMerge)
	l.ask(201, "POST", configMaps, `{"metadata":{"name":"d","labels":{"x":"y"}}}`)
	next := list + "&limit=5&continue=" + strAt(first, "metadata", "continue")
	rest := l.ask(200, "GET", next, "")
	var seen []string
	for _, o := range listAt(rest, "items") {
		seen = append(seen, nameOf(o.(obj))+"="+strAt(o, "data", "k"))
	}
	l.expect(seen, "[b=v c=v]")
	version := strAt(first, "metadata", "resourceVersion")
	l.expect(rest["metadata"], "map[resourceVersion:"+version+"]")

	events := json.NewDecoder(l.open("GET", list+"&watch=1&timeoutSeconds=1&allowWatchBookmarks=true&resourceVersion="+version, "", asPartial).Body)
	seen = nil
	for e := (obj{}); events.Decode(&e) == nil; e = (obj{}) {
		seen = append(seen, fmt.Sprint(e["type"], " ", nameOf(mapAt(e, "object")), strAt(e, "object", "metadata", "labels", "x")))
		l.expect(at(e, "object", "kind"), partial)
	}
	l.expect(seen, "[DELETED ay MODIFIED by DELETED by ADDED dy BOOKMARK ]")

	for i := 0; i < historyLength; i++ {
		l.c.s.store.replica().apply(op{"/other", []byte("1"), -1})
	}
	l.ask(410, "GET", next, "")
	l.expect(at(l.ask(200, "GET", list+"&watch=1&resourceVersion="+version, ""), "object", "code"), "410")
	l.ask(400, "GET", list+"&continue=zz", "")
}

func TestWatchFlushes(t *testing.T) {
	l := newAPILab(t)
	resp := l.open("GET", configMaps+"?watch=1&fieldSelector=metadata.name=big", "", "Accept-Encoding: gzip")
	l.ask(201, "POST", configMaps, `{"metadata":{"name":"big"},"data":{"k":"`+strings.Repeat("v", gzipAbove)+`"}}`)
	var event obj
	json.NewDecoder(resp.Body).Decode(&event)
	l.expect(event["type"], "ADDED")
}

func TestForms(t *testing.T) {
	l := newAPILab(t)
	l.expect(sortedKeys(l.ask(200, "GET", configMaps+"/a", "", asPartial)), "[apiVersion kind metadata]")
	l.expect(sortedKeys(listAt(l.ask(200, "GET", configMaps, "", asPartials), "items")[0].(obj)), "[apiVersion kind metadata]")
	l.expect(l.ask(200, "GET", shopPods, "", asPartials)["items"], "<nil>")
	l.ask(406, "GET", configMaps, "", asPartial)
	l.ask(406, "GET", configMaps+"/a", "", asPartials)
	l.ask(400, "GET", configMaps+"?fieldSelector=data.k=v", "")
	l.ask(200, "GET", shopPods+"?fieldSelector=spec.nodeName=n1,status.phase!=Failed", "")
	l.ask(404, "GET", configMaps+"/a/status", "")

	l.expect(l.open("GET", configMaps, "").Uncompressed, "false")
	l.ask(200, "PATCH", configMaps+"/a", `{"data":{"k":"`+strings.Repeat("v", gzipAbove)+`"}}`, asMerge)
	l.expect(l.open("GET", configMaps, "").Uncompressed, "true")
	l.expect(len(listAt(l.ask(200, "GET", configMaps, ""), "items")), "3")
	l.expect(l.open("GET", configMaps, "", "Accept-Encoding: identity").Header["Content-Encoding"], "[]")
}

func TestPreconditionsAndDryRuns(t *testing.T) {
	l := newAPILab(t)
	a := configMaps + "/a"
	before := l.ask(200, "GET", configMaps, "")
	for _, path := range []string{a, a + "?dryRun=All"} {
		l.ask(409, "PATCH", path, `{"metadata":{"resourceVersion":"1"}}`, asMerge)
		refused := l.ask(422, "PATCH", path, `{"metadata":{"uid":"x"}}`, asMerge)
		l.expect(at(refused, "details", "causes"), `[map[field:metadata.uid message:Invalid value: "x": field is immutable reason:FieldValueInvalid]]`)
		l.ask(422, "PATCH", path, `[{"op":"test","path":"/metadata/uid","value":"x"}]`, asJSON)
		l.ask(409, "PUT", path, `{"metadata":{"name":"a","uid":"x"}}`)
		l.ask(409, "DELETE", path, `{"preconditions":{"uid":"x"}}`)
		l.ask(409, "DELETE", path, `{"preconditions":{"resourceVersion":"1"}}`)
	}
	l.ask(415, "PATCH", "/apis/helm.cattle.io/v1/namespaces/shop/helmcharts/a", `{}`, "Content-Type: "+strategic)
	l.ask(409, "POST", configMaps+"?dryRun=All", `{"metadata":{"name":"a"}}`)
	l.ask(201, "POST", configMaps+"?dryRun=All", `{"metadata":{"name":"d"}}`)
	l.expect(l.ask(200, "PATCH", a+"?dryRun=All", `{"data":{"k":"w"}}`, asMerge)["data"], "map[k:w]")
	l.ask(200, "DELETE", a, `{"dryRun":["All"]}`)
	l.ask(200, "DELETE", configMaps+"?dryRun=All", "")
	l.expect(l.ask(200, "GET", configMaps, ""), fmt.Sprint(before))
	l.ask(200, "DELETE", a+"?dryRun=All", `{"propagationPolicy":"Background"}`)
	l.ask(404, "GET", a, "")
}

func TestManyWritesAtOnce(t *testing.T) {
	l := newAPILab(t)
	atOnce(60, func(i int) {
		l.ask(200, "PATCH", configMaps+"/a", fmt.Sprintf(`{"data":{"k%d":"v"}}`, i), asMerge)
		l.ask(201, "POST", shopPods, fmt.Sprintf(`{"metadata":{"name":"p%d"},"spec":{"nodeName":"n1"}}`, i))
		l.ask(200, "PATCH", fmt.Sprintf("%s/p%d/status", shopPods, i), `{"metadata":{"labels":{"x":"y"}},"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}`, "Content-Type: "+strategic)
	})
	l.expect(len(mapAt(l.ask(200, "GET", configMaps+"/a", ""), "data")), "61")
	l.ask(409, "POST", shopPods+"/p0/eviction", `{"deleteOptions":{"preconditions":{"uid":"x"}}}`)
	l.ask(201, "POST", "/apis/policy/v1/namespaces/shop/poddisruptionbudgets", `{"metadata":{"name":"b"},"spec":{"minAvailable":55,"selector":{"matchLabels":{"x":"y"}}}}`)
	atOnce(60, func(i int) { l.open("POST", fmt.Sprintf("%s/p%d/eviction", shopPods, i), "{}") })
	budget, _ := l.c.api.get(builtin("poddisruptionbudgets"), "shop", "b")
	l.expect(l.c.api.budget(budget).healthy, "55")
}

func TestPropagation(t *testing.T) {
	l := newAPILab(t)
	jobs := "/apis/batch/v1/namespaces/shop/jobs"
	for _, name := range []string{"plain", "front"} {
		job := l.ask(201, "POST", jobs, `{"metadata":{"name":"`+name+`"}}`)
		l.ask(201, "POST", shopPods, fmt.Sprintf(`{"metadata":{"name":%q,"ownerReferences":[{"apiVersion":"batch/v1","kind":"Job","name":%[1]q,"uid":%q,"controller":true}]}}`, name, uidOf(job)))
	}
	l.ask(200, "DELETE", jobs+"/plain", "")
	l.ask(200, "DELETE", jobs+"/front", `{"propagationPolicy":"Foreground"}`)
	l.c.garbage()
	l.ask(200, "GET", shopPods+"/plain", "")
	l.ask(404, "GET", shopPods+"/front", "")
	l.ask(200, "GET", jobs+"/front", "")
	l.c.garbage()
	l.ask(404, "GET", jobs+"/front", "")
}
