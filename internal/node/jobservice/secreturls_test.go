package jobservice

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The secrets of the URLs in signedListJob.
const (
	querySecret  = "hunter2"
	headerSecret = "hunter3"
	pathSecret   = "Zm9vYmFyMTIzNDU2Nzg5"
)

// signedListJob reads a list by a URL with all that can open one.
func signedListJob(t *testing.T, server, key string) (*Service, *fsm.Job) {
	t.Helper()
	b := newEditBench(t)
	b.specs.Env.Stores, b.specs.Machine = job.Providers(), machineAt(t, fsm.MinLevel)
	list := server + "/" + pathSecret + "/list?X-Signature=" + querySecret
	text := `{"id":"j","type":"list","source":{"url":"urllist:` + list + `&max_size=7&header.X-Key=` + headerSecret + `"}}`
	if key == "filter.keys_from" {
		text = `{"id":"j","type":"list","source":{"url":"s3://b/?endpoint=` + server + `","access_key":"A","secret_key":"S"},"filter":{"keys_from":"` + list + `"}}`
	}
	c, err := b.specs.Submission(t.Context(), []byte(text), []byte("0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	return b.specs, &fsm.Job{ID: c.ID, Nonce: c.Nonce, Spec: c.Spec, Type: c.Kind}
}

// plainListJob is like signedListJob, but has its URLs in plain text, as the first release stored them.
func plainListJob(t *testing.T, server, key string) (*Service, *fsm.Job) {
	t.Helper()
	specs, j := signedListJob(t, server, key)
	spec, err := specs.unsealSpec(j)
	if err != nil {
		t.Fatal(err)
	}
	maps.DeleteFunc(spec.Source.Sealed, func(field string, _ []byte) bool { return !strings.HasSuffix(field, "_key") })
	if j.Spec, err = job.EncodeSpec(spec); err != nil || showsSecret(string(j.Spec)) == "" {
		t.Fatalf("EncodeSpec() = %s, %v; want a spec with secrets", j.Spec, err)
	}
	return specs, j
}

// showsSecret names the secret of signedListJob that a text has.
func showsSecret(text string) string {
	for _, secret := range []string{querySecret, headerSecret, pathSecret} {
		if strings.Contains(text, secret) {
			return secret
		}
	}
	return ""
}

// TestSecretsOfListsAreHidden: whoever may look at a job sees where its list is, but cannot read it. Nor can whoever has the state.
func TestSecretsOfListsAreHidden(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/b" || r.URL.Path == "/b/" {
			_, _ = io.WriteString(w, `<ListBucketResult><Name>b</Name><KeyCount>0</KeyCount></ListBucketResult>`)
			return
		}
		if r.URL.Query().Get("X-Signature") != querySecret || !strings.HasPrefix(r.URL.Path, "/"+pathSecret+"/") {
			t.Errorf("asked for %s", r.URL)
		}
		http.Error(w, "no", http.StatusForbidden)
	}))
	defer server.Close()
	for _, key := range []string{"source.url", "filter.keys_from"} {
		for form, stored := range map[string]func(*testing.T, string, string) (*Service, *fsm.Job){"sealed": signedListJob, "plain": plainListJob} {
			t.Run(key+" "+form, func(t *testing.T) {
				specs, job := stored(t, server.URL, key)
				if clear := showsSecret(string(job.Spec)); (clear == "") != (form == "sealed") {
					t.Errorf("the state has %q in clear", clear)
				}
				d, err := specs.Description(job)
				if err != nil {
					t.Fatal(err)
				}
				shown, err := json.Marshal(d)
				if err != nil {
					t.Fatal(err)
				}
				if text := string(shown); showsSecret(text) != "" || !strings.Contains(text, "/***/list?***") {
					t.Errorf("shown as %s", text)
				}
				checkEditsOfList(t, specs, job, key, string(shown))
				_, _, err = specs.Stores().Open(t.Context(), job)
				if text := fmt.Sprint(err); err == nil || showsSecret(text) != "" || !strings.Contains(text, "/list?***") {
					t.Errorf("the reason why it does not run: %v", err)
				}
			})
		}
	}
}

// checkEditsOfList edits a job as it is shown: what is masked stays, and goes nowhere else.
func checkEditsOfList(t *testing.T, specs *Service, job *fsm.Job, key, shown string) {
	t.Helper()
	edit := func(old, now string) (fields string, spec fsm.Spec, err error) {
		text := strings.Replace(shown, old, now, 1)
		if text == shown && old != now {
			t.Fatalf("%s is not in %s", old, shown)
		}
		c, err := specs.Edit(t.Context(), job, []byte(text))
		if err != nil {
			return "", spec, err
		}
		after := *job
		after.Spec = c.Command.Spec
		if showsSecret(string(after.Spec)) != "" {
			t.Errorf("after a change of %s the state has secrets in clear", old)
		}
		if old == now && showsSecret(string(job.Spec)) == "" && string(after.Spec) != string(job.Spec) {
			t.Errorf("an edit that changes nothing changes what the state keeps")
		}
		spec, err = specs.unsealSpec(&after)
		return strings.Join(c.Fields, " "), spec, err
	}
	if fields, spec, err := edit("", ""); err != nil || fields != "" || !strings.Contains(spec.Source.URL+spec.Filter.KeysFrom, querySecret) {
		t.Errorf("an edit that changes nothing changes %q, %v", fields, err)
	}
	if fields, spec, err := edit(`"type":"list"`, `"type":"list","priority":7`); err != nil || fields != "priority" ||
		!strings.Contains(spec.Source.URL+spec.Filter.KeysFrom, querySecret) {
		t.Errorf("an edit of something else changes %q, %v", fields, err)
	}
	place, _, _ := strings.Cut(shown, "/***/list")
	place = place[strings.LastIndex(place, "http://"):]
	for old, now := range map[string]string{"/list?***": "/other?***", place + "/***/list": "http://localhost:1/***/list"} {
		if _, _, err := edit(old, now); err == nil || !strings.Contains(err.Error(), key) || !strings.Contains(err.Error(), "is masked") {
			t.Errorf("the signature goes from %s to %s: %v", old, now, err)
		}
	}
	if _, err := specs.Submission(t.Context(), []byte(shown), []byte("0123456789abcdef")); err == nil {
		t.Error("a mask makes a job")
	}
	if key != "source.url" {
		return
	}
	if fields, spec, err := edit("header.X-Key=***", "header.X-Key=new"); err != nil || fields != key || !strings.Contains(spec.Source.URL, "=new") {
		t.Errorf("a new header changes %q, %v", fields, err)
	}
	if _, _, err := edit("/***/list?***", "/mine?a=b"); err == nil || !strings.Contains(err.Error(), "header.X-Key is masked") {
		t.Errorf("the header goes to the servers of another list: %v", err)
	}
}

// TestListsOfLowerLevelsAreSealed: what a state kept in clear is sealed once it may be, and the job does not notice.
func TestListsOfLowerLevelsAreSealed(t *testing.T) {
	for _, key := range []string{"source.url", "filter.keys_from"} {
		specs, j := plainListJob(t, "http://127.0.0.1:1", key)
		cmd, needed, err := specs.sealURLsCommand(j)
		if !needed || err != nil || showsSecret(string(cmd.Spec)) != "" {
			t.Fatalf("%s: sealURLsCommand() = %v, %v; want true, nil and a spec without secrets", key, needed, err)
		}
		now := *j
		now.Spec = cmd.Spec
		if _, again, err := specs.sealURLsCommand(&now); again || err != nil {
			t.Errorf("%s is sealed again: %v", key, err)
		}
		if err := specs.Renew(j.Spec, &now, &transfer.Job{}); err != nil {
			t.Errorf("%s: stores that are open are opened anew: %v", key, err)
		}
		before, err := specs.unsealSpec(j)
		after, err2 := specs.unsealSpec(&now)
		if err := errors.Join(err, err2); err != nil || len(job.CompareSpecs(before, after)) > 0 {
			t.Errorf("%s: spec differences = %s, %v; want none", key, job.JoinDifferences(job.CompareSpecs(before, after)), err)
		}
	}
}

// TestSelectionsTellApart: a new query may name another list, so that descriptions differ where the state looks.
func TestSelectionsTellApart(t *testing.T) {
	specs, job := signedListJob(t, "http://127.0.0.1:1", "filter.keys_from")
	d, err := specs.Description(job)
	if err != nil {
		t.Fatal(err)
	}
	shown, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(shown), "127.0.0.1:1/***/list?***", "127.0.0.1:1/"+pathSecret+"/list?version=2", 1)
	c, err := specs.Edit(t.Context(), job, []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	var before, now struct{ Filter json.RawMessage }
	if err := errors.Join(json.Unmarshal(job.Spec, &before), json.Unmarshal(c.Command.Spec, &now)); err != nil || string(before.Filter) == string(now.Filter) {
		t.Errorf("filter = %s, %v; want it to differ from the previous filter", now.Filter, err)
	}
}

// TestUsersOfListsAreRefused: a password in a URL is refused where the job is described, not when it runs.
func TestUsersOfListsAreRefused(t *testing.T) {
	b := newEditBench(t)
	_, err := b.specs.Submission(t.Context(), b.describe(`"task"`, `"filter":{"keys_from":"https://user:hunter2@127.0.0.1:1/list"},"task"`), []byte("0123456789abcdef"))
	if err == nil || !strings.Contains(err.Error(), "filter.keys_from: ") || !strings.Contains(err.Error(), "do not put credentials in the URL") || showsSecret(err.Error()) != "" {
		t.Error(err)
	}
}

// TestURLsFollowTheKey: a change of the cluster key takes sealed URLs along, as it does credentials.
func TestURLsFollowTheKey(t *testing.T) {
	specs, j := plainListJob(t, "http://127.0.0.1:1", "source.url")
	dir := t.TempDir()
	first, err := keyring.NewKeyFile(filepath.Join(dir, "first"))
	second, err2 := keyring.NewKeyFile(filepath.Join(dir, "second"))
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	if specs.Sealer, err = keyring.NewSealer(first); err != nil {
		t.Fatal(err)
	}
	cmd, _, err := specs.sealURLsCommand(j)
	if err != nil {
		t.Fatal(err)
	}
	now := *j
	now.Spec = cmd.Spec
	spec, err := job.DecodeSpec(&now)
	if err != nil {
		t.Fatal(err)
	}
	source, err := job.StoredSide(&now, store.RoleSource, &spec.Source)
	if err != nil {
		t.Fatal(err)
	}
	if err := specs.Sealer.SetKeys([]keyring.Key{second, first}); err != nil {
		t.Fatal(err)
	}
	values, err := job.Sealing{Sealer: specs.Sealer, Job: j.ID, Nonce: j.Nonce, Side: source}.Reseal(spec.Source.Sealed, first.ID())
	if err != nil || len(values) != 1 {
		t.Fatalf("%d values are sealed again, %v", len(values), err)
	}
	spec.Source.Sealed[values[0].Field] = values[0].Sealed
	if now.Spec, err = json.Marshal(spec); err != nil {
		t.Fatal(err)
	}
	if err := specs.Sealer.SetKeys([]keyring.Key{second}); err != nil {
		t.Fatal(err)
	}
	if whole, err := specs.unsealSpec(&now); err != nil || !strings.Contains(whole.Source.URL, querySecret) {
		t.Errorf("with the new key alone: %v", err)
	}
}

// TestStricterHidingKeepsURLs: a version that hides more than the one which stored a job keeps what that had sealed.
func TestStricterHidingKeepsURLs(t *testing.T) {
	for _, key := range []string{"source.url", "filter.keys_from"} {
		specs, j := signedListJob(t, "http://127.0.0.1:1", key)
		before, err := specs.unsealSpec(j)
		if err != nil {
			t.Fatal(err)
		}
		spec, err := job.DecodeSpec(j)
		if err != nil {
			t.Fatal(err)
		}
		for _, shown := range []*string{&spec.Source.URL, &spec.Filter.KeysFrom} {
			*shown = strings.Replace(*shown, "?***", "?***''x.jpg", 1)
		}
		if j.Spec, err = json.Marshal(spec); err != nil {
			t.Fatal(err)
		}
		edit, needed, err := specs.sealURLsCommand(j)
		if err != nil {
			t.Fatal(err)
		}
		if needed {
			j.Spec = edit.Spec
		}
		after, err := specs.unsealSpec(j)
		if err != nil || before.Source.URL != after.Source.URL || before.Filter.KeysFrom != after.Filter.KeysFrom {
			t.Errorf("%s: unsealSpec() changed %s %s to %s %s, error %v; want the URLs unchanged",
				key, before.Source.URL, before.Filter.KeysFrom, after.Source.URL, after.Filter.KeysFrom, err)
		}
	}
}

// TestListsOfURLsAreNoKeys: whoever knows the name of an uploaded list of URLs, which may be signed, has no job of his own show them as keys.
func TestListsOfURLsAreNoKeys(t *testing.T) {
	name := bytes.Repeat([]byte{7}, 32)
	for source, want := range map[string]bool{"urllist:/srv/urls.txt": true, "file:///srv/photos/": false} {
		text, err := json.Marshal(fsm.Spec{Version: fsm.SpecVersion, Source: fsm.Side{URL: source}, List: name})
		if err != nil {
			t.Fatal(err)
		}
		got, err := listsURLs([]*fsm.Job{{ID: "a", Spec: text}}, name)
		if err != nil || got != want {
			t.Errorf("listsURLs(%s) = %t, %v; want %t", source, got, err, want)
		}
		if got, err = listsURLs([]*fsm.Job{{ID: "a", Spec: text}}, make([]byte, 32)); err != nil || got {
			t.Errorf("%s, another list: %t, %v", source, got, err)
		}
	}
}
