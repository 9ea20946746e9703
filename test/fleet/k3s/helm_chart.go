package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sort"
	"strings"
	"text/template"
	"time"
)

// Charts: where they come from, their values and their templates, with the functions that charts of tests need.

type chartFile struct {
	Name string `json:"name"`
	Data []byte `json:"data"`
}

type chartMetadata struct {
	Name    string `json:"name"`
	Version string `json:"version"`
}

type helmChart struct {
	Metadata  chartMetadata `json:"metadata"`
	Templates []chartFile   `json:"templates"`
	Values    obj           `json:"values"`
	Files     []chartFile   `json:"files"`
}

// loadChart reads the chart that a HelmChart names.
func (c *controllers) loadChart(chart obj) (*helmChart, error) {
	if content := strAt(chart, "spec", "chartContent"); content != "" {
		data, err := base64.StdEncoding.DecodeString(content)
		if err != nil {
			return nil, err
		}
		return readChart(data)
	}
	name, repo, wanted := strAt(chart, "spec", "chart"), strAt(chart, "spec", "repo"), strAt(chart, "spec", "version")
	const own = "https://%{KUBERNETES_API}%/static/"
	if strings.HasPrefix(name, own) {
		data, err := os.ReadFile(filepath.Join(c.s.dir, "static", strings.TrimPrefix(name, own)))
		if err != nil {
			return nil, fmt.Errorf("failed to fetch %s : 404 Not Found", name)
		}
		return readChart(data)
	}
	if strings.HasPrefix(name, "oci://") {
		return nil, fmt.Errorf("the stand-in reads no OCI registries")
	}
	if repo == "" {
		data, err := c.fetchFor(chart, name)
		if err != nil {
			return nil, err
		}
		return readChart(data)
	}
	text, err := c.fetchFor(chart, strings.TrimSuffix(repo, "/")+"/index.yaml")
	if err != nil {
		return nil, fmt.Errorf("looks like %q is not a valid chart repository or cannot be reached: %w", repo, err)
	}
	docs, err := parseYAML(string(text))
	if err != nil || len(docs) != 1 {
		return nil, fmt.Errorf("looks like %q is not a valid chart repository or cannot be reached: %v", repo, err)
	}
	for _, entry := range listAt(toPlain(docs[0]), "entries", name) {
		if wanted != "" && strAt(entry, "version") != wanted {
			continue
		}
		address := fmt.Sprint(append(listAt(entry, "urls"), "")[0])
		if !strings.Contains(address, "://") {
			address = strings.TrimSuffix(repo, "/") + "/" + address
		}
		data, err := c.fetchFor(chart, address)
		if err != nil {
			return nil, err
		}
		return readChart(data)
	}
	return nil, fmt.Errorf("chart %q matching %s not found in %s index. (try 'helm repo update'): no chart version found for %s-%s", name, wanted, nameOf(chart), name, wanted)
}

// fetchFor gets an address with the credentials and authorities of a HelmChart.
func (c *controllers) fetchFor(chart obj, address string) ([]byte, error) {
	req, err := http.NewRequest("GET", address, nil)
	if err != nil {
		return nil, err
	}
	if name := strAt(chart, "spec", "authSecret", "name"); name != "" {
		secret, err := c.api.get(builtin("secrets"), nsOf(chart), name)
		if err != nil {
			return nil, err
		}
		req.SetBasicAuth(secretText(secret, "username"), secretText(secret, "password"))
	}
	client := &http.Client{Timeout: 20 * time.Second}
	if ca := strAt(chart, "spec", "repoCA"); ca != "" {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(ca))
		client.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != 200 {
		return nil, fmt.Errorf("failed to fetch %s : %s", address, resp.Status)
	}
	return io.ReadAll(resp.Body)
}

func readChart(packed []byte) (*helmChart, error) {
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, fmt.Errorf("file does not appear to be a gzipped archive: %w", err)
	}
	chart := &helmChart{Values: obj{}}
	files := tar.NewReader(unpacked)
	for {
		header, err := files.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, err
		}
		_, name, inside := strings.Cut(header.Name, "/")
		data, err := io.ReadAll(files)
		if err != nil || !inside {
			return nil, fmt.Errorf("chart illegally contains %s outside of its folder", header.Name)
		}
		switch {
		case name == "Chart.yaml" || name == "values.yaml":
			docs, err := parseYAML(string(data))
			if err != nil {
				return nil, fmt.Errorf("cannot load %s: %w", name, err)
			}
			for _, doc := range docs {
				if name == "values.yaml" {
					chart.Values, _ = toPlain(doc).(obj)
				} else {
					chart.Metadata = chartMetadata{strAt(toPlain(doc), "name"), strAt(toPlain(doc), "version")}
				}
			}
		case strings.HasPrefix(name, "templates/"):
			chart.Templates = append(chart.Templates, chartFile{name, data})
		default:
			chart.Files = append(chart.Files, chartFile{name, data})
		}
	}
	if chart.Metadata.Name == "" {
		return nil, fmt.Errorf("Chart.yaml file is missing")
	}
	sort.Slice(chart.Templates, func(i, j int) bool { return chart.Templates[i].Name < chart.Templates[j].Name })
	return chart, nil
}

// ownDefinitions are the objects in crds/, which Helm creates once and never deletes.
func (h *helmChart) ownDefinitions() (out []obj) {
	for _, file := range h.Files {
		if strings.HasPrefix(file.Name, "crds/") {
			out = append(out, manifestObjects(string(file.Data))...)
		}
	}
	return
}

// chartValues merges the values of a HelmChart as Helm merges its files; later ones win.
func (c *controllers) chartValues(chart obj) (obj, error) {
	out := obj{}
	texts := []string{strAt(chart, "spec", "valuesContent")}
	for _, ref := range listAt(chart, "spec", "valuesSecrets") {
		secret, err := c.api.get(builtin("secrets"), nsOf(chart), strAt(ref, "name"))
		if err != nil {
			return nil, err
		}
		for _, key := range listAt(ref, "keys") {
			texts = append(texts, secretText(secret, fmt.Sprint(key)))
		}
	}
	if config, err := c.api.get(builtin("helmchartconfigs"), nsOf(chart), nameOf(chart)); err == nil {
		texts = append(texts, strAt(config, "spec", "valuesContent"))
	}
	for _, text := range texts {
		docs, err := parseYAML(text)
		if err != nil {
			return nil, fmt.Errorf("failed to parse /config/values.yaml: %w", err)
		}
		for _, doc := range docs {
			values, ok := toPlain(doc).(obj)
			if !ok {
				return nil, fmt.Errorf("failed to parse /config/values.yaml: cannot unmarshal into a map")
			}
			mergeValues(out, values)
		}
	}
	return out, nil
}

// mergeValues merges maps at every depth and replaces all else, also by null.
func mergeValues(into, from obj) {
	for key, value := range from {
		inner, isMap := value.(obj)
		old, wasMap := into[key].(obj)
		if isMap && wasMap {
			mergeValues(old, inner)
		} else {
			into[key] = copyAny(value)
		}
	}
}

// withoutNulls: a null in the values removes the default of the chart.
func withoutNulls(values obj) obj {
	for key, value := range values {
		if inner, ok := value.(obj); ok {
			withoutNulls(inner)
		} else if value == nil {
			delete(values, key)
		}
	}
	return values
}

func (h *helmChart) render(config, about obj) (string, error) {
	values := obj{}
	mergeValues(values, h.Values)
	mergeValues(values, config)
	all := template.New("chart").Option("missingkey=zero")
	toJSON := func(v any) string { data, _ := json.Marshal(v); return string(data) }
	indent := func(n int, text string) string {
		return strings.Repeat(" ", n) + strings.ReplaceAll(text, "\n", "\n"+strings.Repeat(" ", n))
	}
	all.Funcs(template.FuncMap{
		"toYaml": toJSON, "toJson": toJSON, "indent": indent,
		"nindent": func(n int, text string) string { return "\n" + indent(n, text) },
		"quote":   func(v any) string { return fmt.Sprintf("%q", fmt.Sprint(v)) },
		"default": func(usual, v any) any {
			if v == nil || v == "" || v == false || v == 0.0 {
				return usual
			}
			return v
		},
		"fail": func(text string) (string, error) { return "", fmt.Errorf("%s", text) },
		"required": func(text string, v any) (any, error) {
			if v == nil || v == "" {
				return nil, fmt.Errorf("%s", text)
			}
			return v, nil
		},
		"include": func(name string, data any) (string, error) {
			var out strings.Builder
			err := all.ExecuteTemplate(&out, name, data)
			return out.String(), err
		},
	})
	for _, file := range h.Templates {
		if _, err := all.New(h.Metadata.Name + "/" + file.Name).Parse(string(file.Data)); err != nil {
			return "", fmt.Errorf("parse error at (%s/%s): %w", h.Metadata.Name, file.Name, err)
		}
	}
	var manifest strings.Builder
	for _, file := range h.Templates {
		name := h.Metadata.Name + "/" + file.Name
		if base := filepath.Base(file.Name); strings.HasPrefix(base, "_") || base == "NOTES.txt" {
			continue
		}
		var out strings.Builder
		data := obj{"Values": withoutNulls(values), "Release": about, "Chart": obj{"Name": h.Metadata.Name, "Version": h.Metadata.Version}}
		if err := all.ExecuteTemplate(&out, name, data); err != nil {
			// Helm has words of its own only for what a chart reports itself.
			if own := regexp.MustCompile(`error calling (?:fail|required): (.*)`).FindStringSubmatch(err.Error()); own != nil {
				return "", fmt.Errorf("execution error at (%s): %s", name, own[1])
			}
			return "", err
		}
		text := strings.ReplaceAll(out.String(), "<no value>", "")
		if strings.TrimSpace(text) != "" {
			fmt.Fprintf(&manifest, "---\n# Source: %s\n%s\n", name, strings.TrimPrefix(strings.TrimSpace(text), "---\n"))
		}
	}
	return manifest.String(), nil
}
