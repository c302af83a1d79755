package spool

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/shortlived"
)

func openSpool(t *testing.T) *Local {
	t.Helper()
	s, err := Open(filepath.Join(t.TempDir(), "spool"))
	if err != nil {
		t.Fatal(err)
	}
	s.DiskSpace = func(string) (free, total uint64, err error) { return 1 << 40, 1 << 40, nil }
	return s
}

func put(t *testing.T, s *Local, data []byte) [32]byte {
	t.Helper()
	name, err := s.Put(t.Context(), data)
	if err != nil {
		t.Fatal(err)
	}
	if name != sha256.Sum256(data) {
		t.Errorf("segment name = %x, want the SHA-256 of its data", name)
	}
	return name
}

func TestSpool(t *testing.T) {
	s := openSpool(t)
	for _, data := range [][]byte{{}, []byte("hello"), bytes.Repeat([]byte("x"), MaxSegment)} {
		name := put(t, s, data)
		if put(t, s, data) != name {
			t.Error("storing again gives another name")
		}
		got, err := s.Get(t.Context(), name)
		if err != nil || !bytes.Equal(got, data) {
			t.Errorf("%d bytes come back as %d, %v", len(data), len(got), err)
		}
	}
	if _, err := s.Put(t.Context(), make([]byte, MaxSegment+1)); !errors.Is(err, rpc.ErrTooLarge) {
		t.Errorf("too large a segment: %v", err)
	}
	if _, err := s.Get(t.Context(), [32]byte{1}); !errors.Is(err, ErrNoSegment) {
		t.Errorf("a segment that is not there: %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Put(ended, []byte("new")); !errors.Is(err, context.Canceled) {
		t.Errorf("Put() error = %v, want context.Canceled", err)
	}
	if _, err := s.Get(ended, [32]byte{}); !errors.Is(err, context.Canceled) {
		t.Errorf("Get() error = %v, want context.Canceled", err)
	}
}

func TestSpoolFindsCorruption(t *testing.T) {
	s := openSpool(t)
	data := []byte("the content")
	name := put(t, s, data)
	for what, bad := range map[string][]byte{"changed": []byte("the Content"), "short": data[:3], "empty": nil, "long": append(data, 'x')} {
		if err := os.WriteFile(s.path(name), bad, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Get(t.Context(), name); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: Get() error = %v, want ErrCorrupt", what, err)
		}
		put(t, s, data)
		if got, err := s.Get(t.Context(), name); err != nil || !bytes.Equal(got, data) {
			t.Errorf("%s: not repaired by storing again: %v", what, err)
		}
	}
}

func TestSpoolListAndRemove(t *testing.T) {
	s := openSpool(t)
	want := map[[32]byte]int64{}
	for i := range 300 {
		data := fmt.Appendf(nil, "%d", i)
		want[put(t, s, data)] = int64(len(data))
	}
	// What else lies there is no segment.
	stray := filepath.Join(s.dir, "00")
	if err := os.MkdirAll(stray, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(stray, "notes.txt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	list := func() (names [][32]byte) {
		t.Helper()
		for e, err := range s.List(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			if size, ok := want[e.Name]; !ok || size != e.Size || e.ModTime.IsZero() {
				t.Errorf("listed %+v, want size %d", e, size)
			}
			if len(names) > 0 && bytes.Compare(names[len(names)-1][:], e.Name[:]) >= 0 {
				t.Error("not in order")
			}
			names = append(names, e.Name)
		}
		return names
	}
	names := list()
	if len(names) != len(want) {
		t.Fatalf("listed %d of %d", len(names), len(want))
	}
	for _, name := range names[:100] {
		if err := s.Remove(name); err != nil {
			t.Fatal(err)
		}
		if err := s.Remove(name); err != nil {
			t.Errorf("removing again: %v", err)
		}
	}
	if left := list(); len(left) != 200 {
		t.Errorf("%d segments are left, want 200", len(left))
	}
	for range s.List(t.Context()) {
		break
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, err := range s.List(ended) {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("List() error = %v, want context.Canceled", err)
		}
	}
}

func TestSweepRemovesOnlyOldUnusedSegments(t *testing.T) {
	s := openSpool(t)
	used, unused, recent := put(t, s, []byte("used")), put(t, s, []byte("unused")), put(t, s, []byte("recent"))
	old := time.Now().Add(-2 * time.Hour)
	if err := errors.Join(os.Chtimes(s.path(used), old, old), os.Chtimes(s.path(unused), old, old)); err != nil {
		t.Fatal(err)
	}
	err := s.Sweep(t.Context(), old.Add(time.Hour), func(name [32]byte) bool { return name == used })
	if err != nil || !s.has(used) || s.has(unused) || !s.has(recent) {
		t.Errorf("Sweep() = %v, and kept used: %v, unused: %v, recent: %v; want nil, true, false, true", err, s.has(used), s.has(unused), s.has(recent))
	}
}

func TestSweepRemovesShortLivedSegmentsEarly(t *testing.T) {
	s := openSpool(t)
	plain := put(t, s, []byte("keys"))
	marked, err := shortlived.Marking{Spool: s}.Put(t.Context(), []byte("keys"))
	for _, age := range []time.Duration{time.Minute, 10 * time.Minute} {
		err = errors.Join(err, s.Sweep(t.Context(), time.Now().Add(age-time.Hour), func([32]byte) bool { return false }))
		if want := age == time.Minute; err != nil || !s.has(plain) || s.has(marked) != want {
			t.Errorf("after %v, Sweep() = %v and kept plain: %v, marked: %v; want nil, true, %v", age, err, s.has(plain), s.has(marked), want)
		}
	}
}

func TestSpoolFull(t *testing.T) {
	tests := map[string]struct {
		free, total uint64
		full        bool
	}{
		"plenty":           {100 << 30, 200 << 30, false},
		"little of little": {300 << 20, 1 << 30, false},
		"below 256 MiB":    {255 << 20, 1 << 30, true},
		"little of much":   {300 << 20, 1000 << 30, false},
		"nothing":          {0, 1 << 30, true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := openSpool(t)
			old := put(t, s, []byte("stored before"))
			s.DiskSpace = func(string) (uint64, uint64, error) { return test.free, test.total, nil }
			if _, err := s.Put(t.Context(), []byte("new")); errors.Is(err, ErrFull) != test.full || err != nil && !test.full {
				t.Errorf("Put() error = %v, want ErrFull if full and otherwise nil (full: %v)", err, test.full)
			}
			if put(t, s, []byte("stored before")) != old {
				t.Error("what is there already needs no space")
			}
		})
	}
	s := openSpool(t)
	broken := errors.New("no such disk")
	s.DiskSpace = func(string) (uint64, uint64, error) { return 0, 0, broken }
	if _, err := s.Put(t.Context(), []byte("new")); !errors.Is(err, broken) {
		t.Errorf("Put() error = %v, want %v", err, broken)
	}
}

func TestOpenSpoolRemovesUnfinished(t *testing.T) {
	s := openSpool(t)
	name := put(t, s, []byte("kept"))
	unfinished := filepath.Join(filepath.Dir(s.path(name)), fsutil.TempPrefix+"123")
	if err := os.WriteFile(unfinished, []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	again, err := Open(s.dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(unfinished); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("unfinished file: %v", err)
	}
	if _, err := again.Get(t.Context(), name); err != nil {
		t.Error(err)
	}
}

func TestSpoolFromManySides(t *testing.T) {
	s := openSpool(t)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for i := range 20 {
				data := fmt.Appendf(nil, "segment %d", i)
				name, err := s.Put(t.Context(), data)
				if err != nil {
					t.Error(err)
					return
				}
				if got, err := s.Get(t.Context(), name); err != nil || !bytes.Equal(got, data) {
					t.Errorf("Get() = %q, %v, want %q, nil", got, err, data)
				}
			}
		})
	}
	wg.Wait()
}

func TestDiskIsLowUntilThereIsEnoughAgain(t *testing.T) {
	const total = 1000 << 30
	s := openSpool(t)
	free := uint64(total)
	s.DiskSpace = func(string) (uint64, uint64, error) { return free, total, nil }
	for _, step := range []struct {
		mib uint64
		low bool
	}{{300, false}, {256, false}, {255, true}, {280, true}, {319, true}, {320, false}, {257, false}} {
		free = step.mib << 20
		if low, err := s.Low(); err != nil || low != step.low {
			t.Errorf("%d MiB free: low %v, %v", step.mib, low, err)
		}
	}
	free = 0
	if low, err := s.Low(); !low || err != nil {
		t.Errorf("nothing free: low %v, %v", low, err)
	}
	broken := errors.New("no such disk")
	s.DiskSpace = func(string) (uint64, uint64, error) { return 0, 0, broken }
	if low, err := s.Low(); !low || !errors.Is(err, broken) {
		t.Errorf("not known: low %v, %v", low, err)
	}
}
