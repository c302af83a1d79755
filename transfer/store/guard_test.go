//go:build unix

package store

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestIsWithin(t *testing.T) {
	for _, c := range []struct {
		path, folder string
		want         bool
	}{
		{"/data", "/data", true},
		{"/data/a", "/data", true},
		{"/database", "/data", false},
		{"/other", "/data", false},
		{"/data", "/data/a", false},
		{"/data", "/", true},
	} {
		if got := isWithin(c.path, c.folder); got != c.want {
			t.Errorf("isWithin(%q, %q) = %t, want %t", c.path, c.folder, got, c.want)
		}
	}
}

// guardedTree returns a directory and a guard that confines jobs to its subdirectory "in".
func guardedTree(t *testing.T) (at func(string) string, g *Guard) {
	dir := ResolvePath(t.TempDir())
	at = func(name string) string { return filepath.Join(dir, name) }
	var errs []error
	for _, name := range []string{"in/state/raft/log", "in/state2/file", "in/login", "in/file", "in/keys/key", "out/file"} {
		errs = append(errs, os.MkdirAll(filepath.Dir(at(name)), 0o700), os.WriteFile(at(name), []byte("text"), 0o600))
	}
	errs = append(errs,
		os.Symlink("state", at("in/to-state")), os.Symlink("../out", at("in/to-out")), os.Symlink(at("in/keys"), at("in/to-keys")),
		os.Link(at("in/login"), at("in/login-alias")), os.Link(at("in/state/raft/log"), at("in/log-alias")),
		os.Link(at("in/file"), at("in/file-alias")))
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	g = new(Guard)
	g.Protect("", at("in/state"), at("in/future"), at("in/to-keys/key"))
	g.ProtectFor(ErrSignIn, at("in/login"))
	g.Confine(at("in"))
	return at, g
}

func TestWhichPathsAreRefused(t *testing.T) {
	at, g := guardedTree(t)
	for name, want := range map[string]string{
		"in":                "",
		"in/file":           "",
		"in/file-alias":     "",
		"in/missing/file":   "",
		"in/state2/file":    "",
		"in/state":          OwnState,
		"in/state/raft/log": OwnState,
		"in/state/missing":  OwnState,
		"in/future/file":    OwnState,
		"in/to-state/new":   OwnState,
		"in/log-alias":      OwnState,
		"in/keys/key":       OwnState,
		"in/login":          SignIn,
		"in/login-alias":    SignIn,
		"out/file":          outsideRoots,
		"in/to-out/new":     outsideRoots,
	} {
		if err := g.Refuse(at(name)); WhyLeftOut(err) != want || (err == nil) != (want == "") {
			t.Errorf("Refuse(%q) = %v, want the reason %q", name, err, want)
		}
		for _, none := range []*Guard{nil, {}} {
			if err := errors.Join(none.Refuse(at(name)), none.Check(at(name), nil), none.Covers(at(name))); err != nil {
				t.Errorf("Refuse(%q) without protected paths = %v, want nil", name, err)
			}
		}
	}
}

func TestWhichPathsLeadToAProtectedOne(t *testing.T) {
	at, g := guardedTree(t)
	for name, want := range map[string]bool{"in": true, "in/to-keys": true, "in/keys": true, "in/keys/key": false, "in/to-out": false} {
		if got := g.LeadsThrough(at(name)); got != want {
			t.Errorf("LeadsThrough(%q) = %t, want %t", name, got, want)
		}
	}
	if (*Guard)(nil).LeadsThrough(at("in")) {
		t.Error("LeadsThrough() of a nil guard = true, want false")
	}
}

func TestWhichHostsMayGetTokens(t *testing.T) {
	var limited, unlimited Guard
	limited.LimitTokens("Storage.example", ".proxy.example")
	for host, want := range map[string]bool{
		"bucket.vendor.example":       true,
		"BUCKET.vendor.example.":      true,
		"storage.example":             true,
		"a.b.proxy.example":           true,
		"bucket.storage.example":      false,
		"otherstorage.example":        false,
		"otherproxy.example":          false,
		"bucket.vendor.example.other": false,
	} {
		if err := limited.CheckToken(host, ".vendor.example"); (err == nil) != want {
			t.Errorf("CheckToken(%q) = %v, want it to be allowed: %t", host, err, want)
		}
		for _, g := range []*Guard{nil, &unlimited} {
			if err := g.CheckToken(host); err != nil || g.LimitsTokens() {
				t.Errorf("CheckToken(%q) without a limit = %v, want nil", host, err)
			}
		}
	}
	if !limited.LimitsTokens() {
		t.Error("LimitsTokens() = false, want true")
	}
}

func TestWhichReasonsHideAnEntry(t *testing.T) {
	for reason, want := range map[string]bool{OwnState: true, SignIn: true, System: true, outsideRoots: false, "": false} {
		if got := IsLeftAlone(reason); got != want {
			t.Errorf("IsLeftAlone(%q) = %t, want %t", reason, got, want)
		}
	}
	if !errors.Is(ErrSignIn, ErrOwnState) || errors.Is(ErrSignIn, ErrSystem) {
		t.Error("ErrSignIn must match ErrOwnState, and no other error")
	}
}

// Key files are replaced while jobs run, and the old file's inode may be reused.
func TestProtectionFollowsAReplacedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		at, g := guardedTree(t)
		refused := func(name string) bool { return g.Refuse(at(name)) != nil }
		if !refused("in/login-alias") {
			t.Fatal("Refuse() of a link to a protected file = nil, want an error")
		}
		if err := os.Rename(at("in/file"), at("in/login")); err != nil {
			t.Fatal(err)
		}
		if refused("in/login-alias") {
			t.Error("Refuse() of the former file fails, want nil")
		}
		time.Sleep(snapshotTTL)
		if !refused("in/file-alias") {
			t.Error("Refuse() of a link to the new file = nil, want an error")
		}
	})
}

func TestProtectedAncestorUnderAnotherName(t *testing.T) {
	at, g := guardedTree(t)
	// The link stands in for a bind mount, which ResolvePath cannot resolve.
	if err := g.Check(at("in/to-state/raft/log"), nil); !errors.Is(err, ErrOwnState) {
		t.Errorf("Check() = %v, want ErrOwnState", err)
	}
}

func TestEmptyPathProtectsNothing(t *testing.T) {
	var g Guard
	g.Protect("")
	if err := g.Refuse("guard.go"); err != nil {
		t.Errorf("Refuse() in the working directory = %v, want nil", err)
	}
}

func TestWhichFilesAreRecognized(t *testing.T) {
	at, _ := guardedTree(t)
	if err := os.WriteFile(at("out/secret"), []byte("token"), 0o600); err != nil {
		t.Fatal(err)
	}
	var g Guard
	g.Recognize(Marks{
		StateFiles: []string{"raft"}, IsState: func(string) bool { return true },
		SecretSizes: []int{len("token")}, IsSecret: func(_ string, text []byte) bool { return string(text) == "token" },
	})
	for name, want := range map[string]string{
		"in/state": OwnState, "in/state/raft/log": OwnState, "in/state2/file": "", "out/secret": OwnSecret,
	} {
		if got := WhyLeftOut(g.Refuse(at(name))); got != want {
			t.Errorf("Refuse(%q) has the reason %q, want %q", name, got, want)
		}
	}
}
