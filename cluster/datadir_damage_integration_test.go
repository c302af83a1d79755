//go:build integration

package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

// TestDamagedLogs damages a log in every page, and in all that can be cut off or put in its place: opening it is an error that names the
// file, and never ends the process.
func TestDamagedLogs(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, logName)
	store, err := openLog(path)
	if err != nil {
		t.Fatal(err)
	}
	var logs []*raft.Log
	for i := range uint64(300) {
		logs = append(logs, &raft.Log{Index: i + 1, Term: 1, Data: make([]byte, 50*(i%60))})
	}
	if err := errors.Join(store.StoreLogs(logs), store.SetUint64([]byte(termName), 1), store.Close()); err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	damage := map[string][]byte{
		"zeros":   make([]byte, len(whole)),
		"garbage": []byte("this is no log at all, but somebody's shopping list"),
		"short":   whole[:100],
	}
	for name, text := range damage {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := openLog(path); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: openLog() error = %v, want ErrDamaged", name, err)
		}
	}
	page, found := os.Getpagesize(), 0
	for at := 2 * page; at < len(whole); at += page {
		for _, spoil := range []func([]byte) []byte{
			func(b []byte) []byte { return b[:at] },
			func(b []byte) []byte { clear(b[at : at+page]); return b },
			func(b []byte) []byte {
				for i := range page {
					b[at+i] ^= 0xa5
				}
				return b
			},
		} {
			if err := os.WriteFile(path, spoil(append([]byte(nil), whole...)), 0o600); err != nil {
				t.Fatal(err)
			}
			store, err := openLog(path)
			if errors.Is(err, ErrDamaged) {
				found++
				continue
			}
			if err != nil {
				t.Fatalf("page %d: unexpected error: %v", at/page, err)
			}
			if err := store.Close(); err != nil { // a page that nothing uses, or the content of an entry
				t.Fatal(err)
			}
		}
	}
	if found < 20 {
		t.Errorf("only %d damages were found", found)
	}
	if err := os.WriteFile(path, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	if store, err = openLog(path); err != nil {
		t.Fatalf("the log as it was: %v", err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
}
