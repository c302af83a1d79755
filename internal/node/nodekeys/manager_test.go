package nodekeys

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// keyBench is a key file and a data directory, which outlive the node.
type keyBench struct {
	t          *testing.T
	file, data string
	first      string // ID of the first key
	log        bytes.Buffer
	applied    []string // IDs
}

func newKeyBench(t *testing.T) *keyBench {
	t.Helper()
	b := &keyBench{t: t, file: filepath.Join(t.TempDir(), "key"), data: t.TempDir()}
	key, err := keyring.NewKeyFile(b.file)
	if err != nil {
		t.Fatal(err)
	}
	b.first = key.ID()
	return b
}

func (b *keyBench) open() (*Manager, error) {
	m, err := Open(b.file, b.data, slog.New(slog.NewTextHandler(&b.log, nil)))
	if err == nil {
		m.OnChange(func(keys []keyring.Key) error { b.applied = IDs(keys); return nil })
	}
	return m, err
}

func (b *keyBench) must() *Manager {
	b.t.Helper()
	m, err := b.open()
	if err != nil {
		b.t.Fatal(err)
	}
	return m
}

func (b *keyBench) add() (id string) {
	b.t.Helper()
	key, err := keyring.AddKey(b.file)
	if err != nil {
		b.t.Fatal(err)
	}
	return key.ID()
}

func (b *keyBench) remove(id string) {
	b.t.Helper()
	if err := keyring.RemoveKey(b.file, id); err != nil {
		b.t.Fatal(err)
	}
}

// swap puts the lines of the file into the other order.
func (b *keyBench) swap() {
	b.t.Helper()
	text, err := os.ReadFile(b.file)
	if err != nil {
		b.t.Fatal(err)
	}
	lines := strings.SplitAfter(string(text), "\n")
	if err := os.WriteFile(b.file, []byte(lines[1]+lines[0]), 0o600); err != nil {
		b.t.Fatal(err)
	}
}

func (b *keyBench) wants(m *Manager, ids ...string) {
	b.t.Helper()
	if got := IDs(m.Valid()); !slices.Equal(got, ids) {
		b.t.Errorf("the node has %v, want %v", got, ids)
	}
}

// TestNodeKeysFollowTheState takes a node through a change of keys, starting it again at each point.
func TestNodeKeysFollowTheState(t *testing.T) {
	b := newKeyBench(t)
	m := b.must()
	b.wants(m, b.first)
	second := b.add()
	r := m.Report()
	if r.Uses != b.first || !slices.Equal(r.Accepts, []string{b.first, second}) || r.Problem != "" || !slices.Equal(b.applied, r.Accepts) {
		t.Errorf("with a new key in the file: %+v, applied %v", r, b.applied)
	}
	b.swap() // the order in the file means nothing
	b.wants(b.must(), b.first, second)

	switched := fsm.Keys{Current: second, Old: b.first, Began: b.first, Since: 5}
	if err := m.follow(7, switched); err != nil {
		t.Fatal(err)
	}
	b.wants(m, second, b.first)
	b.swap()
	m = b.must()
	b.wants(m, second, b.first)
	if err := m.follow(6, fsm.Keys{Current: b.first, Since: 1}); err != nil { // the log, read from its beginning
		t.Fatal(err)
	}
	b.wants(m, second, b.first)

	over := fsm.Keys{Current: second, Since: 5, Retired: []fsm.RetiredKey{{ID: b.first, At: 9}}}
	if err := m.follow(8, over); err != nil {
		t.Fatal(err)
	}
	b.wants(m, second)
	if r := m.Report(); !slices.Equal(r.Leftover, []string{b.first}) || !slices.Equal(r.Accepts, []string{second}) {
		t.Errorf("with the old key in the file: %+v", r)
	}
	b.wants(b.must(), second)
	b.remove(second)
	if _, err := b.open(); err == nil || !strings.Contains(err.Error(), "key "+b.first) || !strings.Contains(err.Error(), "the current key, "+second) {
		t.Errorf("started with the old key: %v", err)
	}
	if strings.Contains(b.log.String(), "level=WARN") {
		t.Errorf("it logged:\n%s", b.log.String())
	}
}

// TestNodeKeysOutliveTheirFile breaks the key file while the node runs.
func TestNodeKeysOutliveTheirFile(t *testing.T) {
	b := newKeyBench(t)
	m := b.must()
	second := b.add()
	m.Report()
	b.remove(b.first)
	if r := m.Report(); r.Uses != b.first || !strings.Contains(r.Problem, "key "+b.first+", which the cluster uses, is missing") {
		t.Errorf("without the key in use: %+v", r)
	}
	if err := os.WriteFile(b.file, []byte("half a"), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := m.Report(); r.Uses != b.first || !slices.Contains(r.Accepts, second) || !strings.Contains(r.Problem, "cannot be read") || strings.Contains(r.Problem, "half a") {
		t.Errorf("with a broken file: %+v", r)
	}
	if err := m.follow(3, fsm.Keys{Current: "00000000000000cc", Old: b.first, Began: b.first, Since: 1}); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(b.log.String(), "this node does not have the cluster's current key") {
		t.Errorf("it logged:\n%s", b.log.String())
	}
	b.wants(m, b.first, second)
	if err := m.follow(4, fsm.Keys{Current: "00000000000000cc", Since: 1, Retired: []fsm.RetiredKey{{ID: b.first, At: 2}, {ID: second, At: 2}}}); err == nil {
		t.Error("it runs on with keys that were replaced")
	}
}

// TestNodeKeysBadMemory starts with a file of what was known that is no such file.
func TestNodeKeysBadMemory(t *testing.T) {
	for _, text := range []string{"{", strings.Repeat(" ", maxStateFile+1)} {
		b := newKeyBench(t)
		if err := os.WriteFile(filepath.Join(b.data, stateFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := b.open(); err == nil || !strings.Contains(err.Error(), stateFile) {
			t.Errorf("open() error = %v, want an error naming %s", err, stateFile)
		}
	}
	b := newKeyBench(t)
	b.must()
	if err := os.Remove(b.file); err != nil {
		t.Fatal(err)
	}
	if _, err := b.open(); err == nil || !strings.Contains(err.Error(), "restore the file") {
		t.Errorf(`open() error = %v, want "restore the file"`, err)
	}
}

// TestResealing seals credentials again: they open with the new key alone, and the state sees of which key they are.
func TestResealing(t *testing.T) {
	b := newKeyBench(t)
	second := b.add()
	keys, err := keyring.ReadKeys(b.file)
	if err != nil {
		t.Fatal(err)
	}
	at, err := store.Parse("s3://bucket/?endpoint=https://example.com")
	if err != nil {
		t.Fatal(err)
	}
	sealer, err := keyring.NewSealer(keys[0])
	if err != nil {
		t.Fatal(err)
	}
	s := job.Sealing{Sealer: sealer, Job: "job", Nonce: []byte("nonce"), Side: &job.Side{Role: store.RoleDestination, At: job.Canonical(at)}}
	creds := store.Credentials{AccessKey: "access", SecretKey: "secret"}
	sealed := s.Seal(creds)
	for _, value := range sealed {
		if got := fsm.SealedWith(value); got != b.first {
			t.Errorf("the state takes it for sealed with %s, it is with %s", got, b.first)
		}
	}
	if err := sealer.SetKeys([]keyring.Key{keys[1], keys[0]}); err != nil {
		t.Fatal(err)
	}
	values, err := s.Reseal(sealed, b.first)
	if err != nil || len(values) != 2 {
		t.Fatalf("Reseal() = %d values, %v; want 2 values", len(values), err)
	}
	renewed := map[string][]byte{}
	for _, v := range values {
		if !v.Destination || fsm.SealedWith(v.Sealed) != second {
			t.Errorf("resealed value = %+v, want a destination value sealed with the second key", v)
		}
		renewed[v.Field] = v.Sealed
	}
	if err := sealer.SetKeys(keys[1:]); err != nil {
		t.Fatal(err)
	}
	if got, err := s.Open(fsm.Side{Sealed: renewed}); err != nil || got != creds {
		t.Errorf("Open() of the resealed value: error = %v, want nil and the original credentials", err)
	}
	if again, err := s.Reseal(renewed, b.first); err != nil || len(again) > 0 {
		t.Errorf("sealed again: %d values, %v", len(again), err)
	}
	if _, err := s.Reseal(sealed, b.first); err == nil {
		t.Error("what cannot be opened was sealed again")
	}
}
