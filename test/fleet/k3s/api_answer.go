package main

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"strings"
)

// The forms in which a client may ask for objects, and their compression.

const (
	partial     = "PartialObjectMetadata"
	partialList = "PartialObjectMetadataList"
	// gzipAbove is defaultGzipThresholdBytes of k8s.io/apiserver.
	gzipAbove = 128 << 10
)

// acceptedForm gives the parameter "as" of the first kind of JSON in an Accept header.
func acceptedForm(accept string) string {
	for _, clause := range strings.Split(accept, ",") {
		if kind, params, _ := mime.ParseMediaType(clause); kind == "application/json" {
			return params["as"]
		}
	}
	return ""
}

func metadataOf(o obj) obj {
	return obj{"kind": partial, "apiVersion": "meta.k8s.io/v1", "metadata": o["metadata"]}
}

func (q *request) table(items []obj, version string) obj {
	return table(q.res, items, version, q.query.Get("includeObject") == "Object")
}

// form shows one object as the client asked for it.
func (q *request) form(o obj) obj {
	switch q.as {
	case "Table":
		return q.table([]obj{o}, strAt(o, "metadata", "resourceVersion"))
	case partial:
		return metadataOf(o)
	}
	return o
}

// answer writes an object, or the error that came in its place.
func (q *request) answer(w http.ResponseWriter, code int, o obj, err error) {
	if err == nil && q.as == partialList {
		err = &apiError{406, "NotAcceptable", fmt.Sprintf("you requested %s, but the requested object is not a list (%s)", q.as, q.res.kind), nil}
	}
	if err != nil {
		writeError(w, err)
		return
	}
	q.write(w, code, q.form(o))
}

func (q *request) answerList(w http.ResponseWriter, items []obj, metadata obj) {
	list := obj{"kind": q.res.kind + "List", "apiVersion": q.res.apiVersion(), "items": items}
	switch {
	case q.as == partial:
		writeError(w, &apiError{406, "NotAcceptable", fmt.Sprintf("you requested %s, but the requested object is a list (%sList)", q.as, q.res.kind), nil})
		return
	case q.as == partialList:
		var parts []obj // without any, Kubernetes too says "items":null
		for _, o := range items {
			parts = append(parts, metadataOf(o))
		}
		list = obj{"kind": partialList, "apiVersion": "meta.k8s.io/v1", "items": parts}
	case q.as == "Table":
		list = q.table(items, "")
	case !q.res.custom:
		for _, o := range items {
			delete(o, "kind") // lists of built-in types carry the kind once
			delete(o, "apiVersion")
		}
	}
	list["metadata"] = metadata
	q.write(w, 200, list)
}

func (q *request) write(w http.ResponseWriter, code int, o obj) {
	data, _ := json.Marshal(o)
	data = append(data, '\n')
	w.Header().Set("Content-Type", "application/json")
	if !q.gzip || len(data) <= gzipAbove {
		w.WriteHeader(code)
		w.Write(data)
		return
	}
	w.Header().Set("Content-Encoding", "gzip")
	w.Header().Set("Vary", "Accept-Encoding")
	w.WriteHeader(code)
	packed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed)
	packed.Write(data)
	packed.Close()
}
