//go:build integration

package nodecmd_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/needs"
)

const apiPage = "../../../docs/reference/api.md"

// TestAPIExamples runs the examples of docs/reference/api.md one after another, as they stand but for the address.
func TestAPIExamples(t *testing.T) {
	busy.Parallel(t)
	for name, pkg := range map[string]string{"bash": "bash", "curl": "curl", "jq": "jq", "timeout": "coreutils"} {
		needs.Tool(t, name, pkg)
	}
	n := startSecured(t, "127.0.0.1:0", "--http-tls", "always")
	dir := t.TempDir()
	n.Run(exitcode.OK, "ctl", "token", "add", "alice", "--role", "admin", "--out", filepath.Join(dir, "alice.token"))
	authority, err := os.ReadFile(filepath.Join(n.Data, "api.ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(n.Src, "large"), make([]byte, 40_000), 0o600); err != nil {
		t.Fatal(err)
	}
	// The job must not end before the examples have paused it.
	n.Put = func(ctx context.Context, _ string) error {
		if !strings.Contains(n.Log.String(), "verb=pause") {
			<-ctx.Done()
		}
		return ctx.Err()
	}
	// Slow enough to be waited for: the example that waits for a change would take its whole time for a job that has ended.
	job := fmt.Sprintf("id: photos\nsource: {url: %q}\ndestination: {url: %q}\nlimits: {bandwidth: 20K}\n", n.Src, n.Dst)
	for name, text := range map[string]string{"api.ca.pem": string(authority), "photos.yaml": job} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	page, err := os.ReadFile(apiPage)
	if err != nil {
		t.Fatal(err)
	}
	addr, err := client.ReadAddr(n.Data)
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllSubmatch(page, -1)
	script := "set -euo pipefail\n"
	for i, b := range blocks {
		script += fmt.Sprintf("echo; echo example %d\n%s", i+1, b[1])
	}
	if len(blocks) < 6 || !strings.Contains(script, "10.0.0.1:7460") {
		t.Fatalf("found %d examples, want at least 6 and the address 10.0.0.1:7460 in the script", len(blocks))
	}
	script = strings.ReplaceAll(script, "10.0.0.1:7460", strings.TrimPrefix(addr, "https://"))
	ctx, cancel := context.WithTimeout(t.Context(), treetest.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.Dir = dir
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v after:\n%s\nthe node logged:\n%s", err, out.String(), n.Log.String())
	}
	n.Reaches("photos", fsm.Succeeded)
	checkNoSecrets(n, dir, n.Log.String())
}

// TestAPIPage holds the tables of docs/reference/api.md against the document that a node serves.
func TestAPIPage(t *testing.T) {
	busy.Parallel(t)
	page, err := os.ReadFile(apiPage)
	if err != nil {
		t.Fatal(err)
	}
	n := treetest.StartNode(t)
	resp := get(n, "/openapi.json")
	defer resp.Body.Close()
	var doc struct {
		Paths      map[string]map[string]struct{ Security []map[string][]string }
		Components struct {
			Schemas struct {
				Problem struct {
					Properties struct{ Type struct{ Examples []string } }
				}
			}
		}
	}
	if err := json.NewDecoder(resp.Body).Decode(&doc); err != nil {
		t.Fatal(err)
	}
	var want, got []string
	for path, item := range doc.Paths {
		for method, op := range item {
			role := "none"
			if len(op.Security) > 0 {
				role = op.Security[0]["token"][0]
			}
			want = append(want, strings.ToUpper(method)+" "+path+" "+role)
		}
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `([A-Z]+ /[^`]*)` \\| (\\w+) \\|").FindAllSubmatch(page, -1) {
		got = append(got, string(row[1])+" "+string(row[2]))
	}
	agree(t, "routes", want, got)

	want, got = nil, nil
	for _, name := range doc.Components.Schemas.Problem.Properties.Type.Examples {
		want = append(want, strings.TrimPrefix(name, "urn:brigade:problem:"))
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\| [45]\\d\\d \\|").FindAllSubmatch(page, -1) {
		got = append(got, string(row[1]))
	}
	agree(t, "problems", want, got)
}

// TestChineseAPIPageMatches checks that the Chinese page has the same examples, routes and error
// codes as the English page, which the other tests compare with a running node.
func TestChineseAPIPageMatches(t *testing.T) {
	t.Parallel()
	shared := regexp.MustCompile("(?ms)^```.*?^```|^\\| `[A-Z]+ /[^`]*` \\| \\w+ \\||^\\| `[a-z-]+` \\| [45]\\d\\d \\|")
	want := shared.FindAllString(string(readBytes(t, apiPage)), -1)
	got := shared.FindAllString(string(readBytes(t, "../../../docs/zh/reference/api.md")), -1)
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the Chinese page has:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// agree compares what is served with what the page tells of.
func agree(t *testing.T, what string, served, told []string) {
	t.Helper()
	slices.Sort(served)
	slices.Sort(told)
	if len(served) == 0 || !slices.Equal(served, told) {
		t.Errorf("%s that are served:\n%s\nthat the page tells of:\n%s", what, strings.Join(served, "\n"), strings.Join(told, "\n"))
	}
}

// TestStopEndsStreams stops a node while somebody follows its events: the stream ends in order, and does not hold the node.
func TestStopEndsStreams(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	resp := get(n, "/v1/events")
	defer resp.Body.Close()
	n.Run(exitcode.OK, "node", "stop")
	text, err := io.ReadAll(resp.Body)
	if err != nil || !strings.Contains(string(text), "event: reset") {
		t.Errorf("the stream is cut off: %v: %s", err, text)
	}
}

// get reads from the API with the token in the data directory.
func get(n *treetest.Node, path string) *http.Response {
	n.T.Helper()
	addr, err := client.ReadAddr(n.Data)
	if err != nil {
		n.T.Fatal(err)
	}
	token, err := os.ReadFile(client.LocalTokenFile(n.Data))
	if err != nil {
		n.T.Fatal(err)
	}
	r, err := http.NewRequestWithContext(n.T.Context(), http.MethodGet, "http://"+addr+path, nil)
	if err != nil {
		n.T.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		n.T.Fatal(err)
	}
	return resp
}

// TestJobSchemaAgreesWithTheKeys ties the OpenAPI document to the table in conf/keys.go, which package api may not import. The schema of
// a job must admit every key of the table, and may name no other.
func TestJobSchemaAgreesWithTheKeys(t *testing.T) {
	busy.Parallel(t)
	resp := get(treetest.StartNode(t), "/openapi.json")
	defer resp.Body.Close()
	var doc struct {
		Paths map[string]map[string]struct {
			RequestBody struct {
				Content map[string]struct{ Schema *jsonschema.Schema }
			}
		}
	}
	if err := json.NewDecoder(resp.Body).Decode(&doc); err != nil {
		t.Fatal(err)
	}
	var check func(s *jsonschema.Schema, prefix string)
	check = func(s *jsonschema.Schema, prefix string) {
		if s == nil || s.Type != "object" {
			t.Fatalf("the schema of a job is no object at %q: %+v", prefix, s)
		}
		nested := map[string]bool{} // the table's keys at this level, and whether they are mappings
		for _, key := range conf.Keys() {
			if rest, ok := strings.CutPrefix(key, prefix); ok {
				name, _, more := strings.Cut(rest, ".")
				nested[name] = more
			}
		}
		open := len(s.Properties) == 0 && (s.AdditionalProperties == nil || reflect.ValueOf(*s.AdditionalProperties).IsZero())
		if open {
			return
		}
		if got, want := slices.Sorted(maps.Keys(s.Properties)), slices.Sorted(maps.Keys(nested)); !slices.Equal(got, want) {
			t.Errorf("at %q the schema has the keys %v, the table %v", prefix, got, want)
		}
		for name, property := range s.Properties {
			if nested[name] {
				check(property, prefix+name+".")
			}
		}
	}
	for _, media := range []string{"application/json", "application/yaml"} {
		check(doc.Paths["/v1/jobs"]["post"].RequestBody.Content[media].Schema, "")
	}
}
