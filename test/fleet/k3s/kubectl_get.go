package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// kubectlGet answers the two calls of kubectl that installers repeat most, as kubectl does at a tenth of its processor time:
//
//	get --raw PATH
//	get TYPE[,TYPE…] [-n NAMESPACE | -A] -o jsonpath={range .items[*]}…{end}
//
// ok is false for any other call, and for every failure but a PATH that is not found: then the real kubectl is to run, with its own
// messages.
func kubectlGet(args []string) (exitCode int, ok bool) {
	call, ok := parseGet(args)
	if !ok {
		return 0, false
	}
	server, config, ok := readKubeconfig(call.kubeconfig)
	if !ok {
		return 0, false
	}
	client := &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config}}
	if call.raw != "" {
		return printRaw(fetchBody(client, server+call.raw))
	}
	var printed bytes.Buffer
	for _, list := range call.lists {
		body, status := fetchBody(client, server+list)
		if status != 200 || !printItems(&printed, call.template, body) {
			return 0, false
		}
	}
	// kubectl keeps what it discovers, and callers who do not want that in a home must see it.
	os.MkdirAll(filepath.Join(os.Getenv("HOME"), ".kube", "cache", "discovery"), 0o750)
	os.Stdout.Write(printed.Bytes())
	return 0, true
}

func printRaw(body []byte, status int) (exitCode int, ok bool) {
	if status == 200 {
		os.Stdout.Write(body)
		return 0, true
	}
	var failure obj
	if status != 404 || json.Unmarshal(body, &failure) != nil || failure["reason"] != "NotFound" {
		return 0, false
	}
	fmt.Fprintf(os.Stderr, "Error from server (NotFound): %s\n", failure["message"])
	return 1, true
}

type getCall struct {
	raw, kubeconfig string
	lists           []string // path and query of each
	template        []templatePart
}

func parseGet(args []string) (c getCall, ok bool) {
	c.kubeconfig = os.Getenv("KUBECONFIG")
	words := []string{}
	var output, namespace, fields, labels string
	allNamespaces := false
	values := map[string]*string{"--raw": &c.raw, "--kubeconfig": &c.kubeconfig, "--field-selector": &fields, "-l": &labels, "-n": &namespace, "-o": &output, "--request-timeout": new(string), "--chunk-size": new(string)}
	for i := 0; i < len(args); i++ {
		if args[i] == "-A" {
			allNamespaces = true
			continue
		}
		if !strings.HasPrefix(args[i], "-") {
			words = append(words, args[i])
			continue
		}
		name, value, joined := strings.Cut(args[i], "=")
		target := values[name]
		if target == nil {
			return c, false
		}
		if !joined {
			if i++; i == len(args) {
				return c, false
			}
			value = args[i]
		}
		*target = value
	}
	if c.raw != "" {
		return c, strings.Join(words, " ") == "get" && strings.HasPrefix(c.raw, "/") && output+fields+labels == ""
	}
	// The default namespace is the kubeconfig's, and -A wins over -n: both are left to kubectl.
	if len(words) != 2 || words[0] != "get" || allNamespaces && namespace != "" {
		return c, false
	}
	query := url.Values{"fieldSelector": {fields}, "labelSelector": {labels}}.Encode()
	for _, name := range strings.Split(words[1], ",") {
		r := builtinByName(name)
		if r == nil || r.namespaced && namespace == "" && !allNamespaces {
			return c, false
		}
		c.lists = append(c.lists, listPath(r, namespace)+"?"+query)
	}
	c.template, ok = parseTemplate(output)
	return c, ok
}

// builtinByName finds the preferred version of "nodes" or "deployments.apps"; nil for other names.
func builtinByName(name string) *resource {
	for _, r := range resources {
		if r.qualified() == name {
			return r
		}
	}
	return nil
}

func listPath(r *resource, namespace string) string {
	path := "/apis/" + r.apiVersion()
	if r.group == "" {
		path = "/api/" + r.version
	}
	if r.namespaced && namespace != "" {
		path += "/namespaces/" + url.PathEscape(namespace)
	}
	return path + "/" + r.plural
}

// fetchBody returns the status 0 if there is no complete response.
func fetchBody(client *http.Client, address string) ([]byte, int) {
	// A server that takes longer is left to the real kubectl, which knows how long the caller waits.
	ctx, cancel := contextTimeout(2 * time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, "GET", address, nil)
	if err != nil {
		return nil, 0
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, 0
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, 0
	}
	return body, resp.StatusCode
}

// readKubeconfig takes the only cluster and the only user of a kubeconfig. Others are left to the real kubectl.
func readKubeconfig(file string) (server string, config *tls.Config, ok bool) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", nil, false
	}
	docs, err := parseYAML(string(text))
	if err != nil || len(docs) != 1 {
		return "", nil, false
	}
	root := toPlain(docs[0])
	clusters, users := listAt(root, "clusters"), listAt(root, "users")
	if len(clusters) != 1 || len(users) != 1 || len(listAt(root, "contexts")) != 1 {
		return "", nil, false
	}
	pem := func(of obj, key string) []byte {
		if path, ok := of[key].(string); ok {
			data, _ := os.ReadFile(path)
			return data
		}
		data, _ := base64.StdEncoding.DecodeString(strAt(of, key+"-data"))
		return data
	}
	cluster, user := mapAt(clusters[0], "cluster"), mapAt(users[0], "user")
	roots := x509.NewCertPool()
	pair, err := tls.X509KeyPair(pem(user, "client-certificate"), pem(user, "client-key"))
	if err != nil || len(cluster) != 2 || len(user) != 2 || !roots.AppendCertsFromPEM(pem(cluster, "certificate-authority")) {
		return "", nil, false
	}
	return strAt(cluster, "server"), &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}, true
}
