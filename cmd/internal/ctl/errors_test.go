package ctl

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/transfer/keylist"
)

// TestListedKeysOnATerminal: names that a terminal would obey come in a form that a list has for them.
func TestListedKeysOnATerminal(t *testing.T) {
	a := &app{Env: &cli.Env{App: &term.App{}}}
	for _, key := range []string{"a b/c.txt", "\x1b]0;owned\x07", "clear\x1b[2J", "back\bspace", "\u202egpj.exe", "\xff", "照片/一.jpg"} {
		for _, terminal := range []bool{true, false} {
			a.Terminals.Out = terminal
			shown := a.ListLine(key)
			if back, err := keylist.DecodeKey(shown); err != nil || back != key {
				t.Errorf("%q is read back as %q, %v", key, back, err)
			}
			if terminal && display.Printable(shown) != shown {
				t.Errorf("a terminal gets %q", shown)
			}
			if !terminal && shown != keylist.EncodeKey(key) {
				t.Errorf("a file gets %q", shown)
			}
		}
	}
}

// TestErrorsWithRanges: a range of keys that was given up is shown, but is no key of a key list. What no node can read is no success.
func TestErrorsWithRanges(t *testing.T) {
	page := client.ErrorList{Errors: []client.KeyError{
		{Key: "k0000", Class: "permanent"}, {Key: "m", Class: "transient", Reason: "the key range from this key to the end was abandoned: no answer", GivenUp: true},
	}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if err := json.NewEncoder(w).Encode(page); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(server.Close)
	c, err := client.NewClient(server.URL, client.Token{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	ask := func(list bool) (out, message string, err error) {
		var stdout, stderr bytes.Buffer
		err = (&app{Env: &cli.Env{App: &term.App{Out: &stdout, Err: &stderr}}}).listErrors(t.Context(), &queriedJob{Queries: c, id: "j", cluster: c}, false, list)
		return stdout.String(), stderr.String(), err
	}
	for list, want := range map[bool]struct{ out, message string }{
		false: {"permanent error  k0000  \ntransient error  m  the key range from this key to the end was abandoned: no answer\n", ""},
		true:  {"k0000\n", "warning: this list omits 1 abandoned key range; run brigade ctl retry j to retry everything that failed\n"},
	} {
		if out, message, err := ask(list); err != nil || out != want.out || message != want.message {
			t.Errorf("with list = %v: got %q, %q, %v; want %q, %q, nil", list, out, message, err, want.out, want.message)
		}
	}
	for who, missing := range map[string]*client.Missing{
		"2 records missing (node storage-3)": {Records: 2, Nodes: []string{"ab"}, Names: map[string]string{"ab": "storage-3"}},
		"6 records missing (node node-away)": {Records: 6, Nodes: []string{"node-away"}}, "1 record missing (no node has them)": {Records: 1},
	} {
		page.Missing = missing
		if _, _, err := ask(false); err == nil || !strings.Contains(err.Error(), who) {
			t.Errorf("want %q: %v", who, err)
		}
	}
}
