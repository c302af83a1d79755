//go:build integration

package cluster_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/servers"
)

// signedWeb serves lists to whoever has all their secrets, and the objects in them.
type signedWeb struct {
	*httptest.Server
	secret secrets
}

func startSignedWeb(t *testing.T) *signedWeb {
	t.Helper()
	from := newRandom(t)
	w := &signedWeb{secret: secrets{}}
	for _, name := range []string{"signature in a path", "query", "header"} {
		w.secret[name] = fmt.Sprintf("aB3%016x", from.Uint64())
	}
	w.Server = httptest.NewServer(http.HandlerFunc(w.answer))
	t.Cleanup(w.Close)
	return w
}

func (w *signedWeb) answer(to http.ResponseWriter, r *http.Request) {
	name, signed := strings.CutPrefix(r.URL.Path, "/"+w.secret["signature in a path"]+"/")
	signed = signed && r.URL.Query().Get("X-Amz-Signature") == w.secret["query"]
	to.Header().Set("ETag", `"1"`)
	serve := func(text string) { http.ServeContent(to, r, "", time.Time{}, strings.NewReader(text)) }
	switch {
	case r.URL.Path == "/object" && r.Header.Get("X-Key") == w.secret["header"]:
		serve("text")
	case signed && name == "urls" && r.Header.Get("X-Key") == w.secret["header"]:
		serve(w.URL + "/object\tcopied\n" + w.URL + "/none\tfailed\n")
	case signed && name == "keys":
		serve("one\n")
	case signed && name == "mistaken":
		serve("one\n" + w.URL + "/object?X-Amz-Signature=" + w.secret["query"] + "\n")
	default:
		http.Error(to, "no", http.StatusForbidden)
	}
}

// url is that of a list, with all that opens it.
func (w *signedWeb) url(name string) string {
	return w.URL + "/" + w.secret["signature in a path"] + "/" + name + "?X-Amz-Signature=" + w.secret["query"]
}

// TestNoSecretOfListsInClear has jobs with a secret in every option that can hold one run, fail and pause, and looks for the secrets in all
// that the node keeps, logs, answers and mails.
func TestNoSecretOfListsInClear(t *testing.T) {
	busy.Parallel(t)
	web, m := startSignedWeb(t), servers.StartMail(t)
	c := newCluster(t, 1)
	n := c.nodes[0]
	n.args = append(n.args, "--http-tls", "always", "--log-level", "debug")
	n.start(t)
	c.waitWhole(t)
	c.sendBy(t, m, "ops@test.local")
	anna := n.invite(t, "anna", "admin")
	source, destination := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(source, "one"), []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}
	urls := "urllist:" + web.url("urls") + "&header.X-Key=" + web.secret["header"]
	started := map[string]struct{ source, more, end string }{
		"urls":     {urls, "", "failed"}, // one object of two
		"gone":     {strings.Replace(urls, "/urls?", "/gone?", 1), "", "paused"},
		"keys":     {source, fmt.Sprintf("filter: {keys_from: %q}", web.url("keys")), "succeeded"},
		"mistaken": {source, fmt.Sprintf("filter: {keys_from: %q}", web.url("mistaken")), "paused"}, // a list of URLs taken for one of keys
		"lost":     {source, fmt.Sprintf("filter: {keys_from: %q}", web.url("lost")), "paused"},
	}
	for id, of := range started {
		file := filepath.Join(t.TempDir(), id+".yaml")
		text := fmt.Sprintf("id: %s\nsource: {url: %q}\ndestination: {url: %q}\n%s\n", id, of.source, filepath.Join(destination, id), of.more)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		web.secret.absent(t, "what add prints of "+id, []byte(anna.may(t, n, "add", "--yes", file)))
	}
	for id, of := range started {
		if out := anna.may(t, n, "edit", id, "--set", "max_failures=7"); out != id+" updated: max_failures\n" {
			t.Errorf("an edit of something else: %s", out)
		}
		eventually(t, id+" is "+of.end, func() bool {
			d, ok := (&job{id: id}).status(t, n)
			return ok && d.State == of.end
		})
		web.secret.absent(t, "the report of "+id, []byte(anna.may(t, n, "report", id)+anna.may(t, n, "report", id, "--json")))
		for _, line := range []string{"status --json --jobID=" + id, "look " + id, "errors " + id} {
			web.secret.absent(t, line, []byte(anna.may(t, n, strings.Fields(line)...)))
		}
	}
	if d, _ := (&job{id: "mistaken"}).status(t, n); !strings.Contains(d.Reason, "line 2: "+web.URL+"/object?*** looks like a signed URL") ||
		!strings.Contains(d.Reason, "urllist:") {
		t.Errorf("a list of signed URLs as keys: %s", d.Reason)
	}
	for where, text := range c.answers(t, anna, &job{id: "urls"}) {
		web.secret.absent(t, where, text)
	}
	c.emptied(t)
	if len(m.Kept(t)) == 0 {
		t.Error("no mail arrived")
	}
	for _, e := range m.Kept(t) {
		web.secret.absent(t, "a mail", e.Message)
	}
	n.stop(t)
	web.secret.absentIn(t, n, "/urls?***")
}
