package store

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// markedGuard returns a guard that recognizes a directory "node" with a file "mark", a file "log"
// that begins with "raft", and a file of six bytes that begins with "secret".
func markedGuard() *Guard {
	g := new(Guard)
	g.Recognize(Marks{
		StateFiles: []string{"mark"},
		IsState:    func(dir string) bool { return filepath.Base(dir) == "node" },
		Files: map[string]func([]byte) bool{
			"log": func(head []byte) bool { return strings.HasPrefix(string(head), "raft") },
		},
		SecretSizes: []int{len("secret")},
		IsSecret:    func(_ string, text []byte) bool { return strings.HasPrefix(string(text), "secret") },
	})
	return g
}

func writeMark(t *testing.T, dir string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "mark"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestWhichDirectoriesAreState(t *testing.T) {
	root, g := t.TempDir(), markedGuard()
	writeMark(t, filepath.Join(root, "node"))
	writeMark(t, filepath.Join(root, "other"))
	for name, want := range map[string]bool{
		"node":           true,
		"node/raft/logs": true,
		".":              false,
		"other":          false, // Its mark belongs to another program.
		"unmarked/node":  false,
	} {
		dir := filepath.Join(root, name)
		if got := g.InState(dir); got != want {
			t.Errorf("InState(%q) = %t, want %t", name, got, want)
		}
		for _, unmarked := range []*Guard{nil, {}} {
			if unmarked.InState(dir) {
				t.Errorf("InState(%q) without marks = true, want false", name)
			}
		}
	}
}

func TestNewStateIsRecognizedWhenTheCacheExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, g := filepath.Join(t.TempDir(), "node"), markedGuard()
		g.InState(dir)
		g.InState(dir + "2")
		writeMark(t, dir)
		if g.InState(dir) {
			t.Error("InState() = true at once, want the cached result")
		}
		time.Sleep(marksTTL)
		if !g.InState(dir) {
			t.Errorf("InState() = false after %v, want true", marksTTL)
		}
	})
}

func TestWhichContentIsRefused(t *testing.T) {
	for _, c := range []struct {
		name, text string
		inspected  bool
		want       string
	}{
		{"log", "raft entries", true, OwnState},
		{"log", "other entries", true, ""},
		{"log", "secret", true, OwnSecret},
		{"log", "secret notes", true, ""},
		{"log", "", false, ""},
		{"file", "raft entries", false, ""},
		{"file", "secret", true, OwnSecret},
		{"file", "public", true, ""},
		{"file", strings.Repeat("secret", 100), false, ""},
	} {
		g, size, content := markedGuard(), int64(len(c.text)), strings.NewReader(c.text)
		if got := g.MayBeOwn(c.name, size); got != c.inspected {
			t.Errorf("MayBeOwn(%q, %d) = %t, want %t", c.name, size, got, c.inspected)
		}
		if got := WhyLeftOut(g.CheckFile(c.name, size, content)); got != c.want {
			t.Errorf("CheckFile(%q) with the text %q has the reason %q, want %q", c.name, c.text, got, c.want)
		}
		for _, unmarked := range []*Guard{nil, {}} {
			err := errors.Join(unmarked.CheckFile(c.name, size, content), unmarked.CheckText(c.name, size, content))
			if err != nil {
				t.Errorf("CheckFile(%q) and CheckText() without marks = %v, want nil", c.name, err)
			}
		}
	}
	if markedGuard().MayBeSecret(-1) {
		t.Error("MayBeSecret(-1) = true, want false")
	}
}

func TestStateFiles(t *testing.T) {
	for g, want := range map[*Guard]string{nil: "", new(Guard): "", markedGuard(): "mark"} {
		if got := strings.Join(g.StateFiles(), ","); got != want {
			t.Errorf("StateFiles() = %q, want %q", got, want)
		}
	}
}
