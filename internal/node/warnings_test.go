package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// newWarningLog returns a logger whose output has only errors.
func newWarningLog() (*slog.Logger, *recentWarnings, *bytes.Buffer) {
	w, out := &recentWarnings{}, &bytes.Buffer{}
	rename := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == "node" {
			return slog.String(a.Key, "n1")
		}
		return a
	}
	return slog.New(w.Handler(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelError}), rename)), w, out
}

func TestWarningsAreMergedAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, w, out := newWarningLog()
		first := time.Now()
		log.Info("fine")
		log.Warn("slow", "job", fsm.FollowerID("a"), "error", "first")
		log.Error("broken", "node", "0123", "stack", "main.go:1")
		time.Sleep(time.Minute)
		log.With("job", "a~bucket").Warn("slow", "error", errors.New("second\nline"))
		log.Warn("slow", "job", "b")
		want := []client.MachineWarning{
			{At: time.Now(), Count: 1, Message: "slow", Job: "b"},
			{At: time.Now(), Count: 2, Message: "slow", Job: "a", Details: "error=second line job=a~bucket"},
			{At: first, Count: 1, Message: "broken", Details: "node=n1"},
		}
		if d := cmp.Diff(want, w.Recent()); d != "" {
			t.Errorf("Recent() mismatch (-want +got):\n%s", d)
		}
		if text := out.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "main.go:1") {
			t.Errorf("log = %q, want only the error, unchanged", text)
		}
		time.Sleep(warningTTL)
		if d := cmp.Diff(want[:2], w.Recent()); d != "" {
			t.Errorf("Recent() an hour later mismatch (-want +got):\n%s", d)
		}
	})
}

func TestLostContactIsOnlyLogged(t *testing.T) {
	log, w, out := newWarningLog()
	log.Error("failed to heartbeat to")
	log.Error("cannot reach the leader, will retry")
	log.Error("failed to take snapshot")
	if got := w.Recent(); len(got) != 1 || got[0].Message != "failed to take snapshot" {
		t.Errorf("Recent() = %+v, want only the failed snapshot", got)
	}
	if got := strings.Count(out.String(), "\n"); got != 3 {
		t.Errorf("the log has %d lines, want 3", got)
	}
}

func TestEntryInSnapshotIsOnlyLogged(t *testing.T) {
	log, w, _ := newWarningLog()
	log.Error("failed to get log", "index", 1, "error", "log not found")
	if got := w.Recent(); len(got) != 0 {
		t.Errorf("Recent() = %+v after a missing entry, want no warning", got)
	}
	log.Error("failed to get log", "index", 1, "error", "input/output error")
	if got := w.Recent(); len(got) != 1 {
		t.Errorf("Recent() = %+v after an unreadable entry, want one warning", got)
	}
}

func TestWarningsAreBounded(t *testing.T) {
	log, w, _ := newWarningLog()
	for i := range 100 {
		log.Warn(fmt.Sprint("warning ", i), "key", strings.Repeat("ä", 5000), "error", "denied")
	}
	got := w.Recent()
	if len(got) != maxWarnings || got[0].Message != "warning 99" {
		t.Fatalf("Recent() = %+v, want the newest %d", got, maxWarnings)
	}
	if d := got[0].Details; len(d) > maxWarningText || !strings.HasPrefix(d, "error=denied") {
		t.Errorf("details = %q, want at most %d bytes that start with the error", d, maxWarningText)
	}
}

func TestWarningsAreRedacted(t *testing.T) {
	const secret = "Zq81hunter2Xw7Lk93PmA"
	for _, text := range []string{
		"get https://ann:" + secret + "@host/a: refused",
		"get https://host/a?X-Amz-Signature=" + secret,
		"rejected Authorization: Bearer " + secret,
		strings.Repeat("x", maxWarningText-32) + " https://ann:" + secret + "@host/a", // The limit is inside the secret.
	} {
		log, w, _ := newWarningLog()
		log.Warn(text, "error", text)
		log.Warn("other", "password", secret)
		if got := fmt.Sprint(w.Recent()); strings.Contains(got, secret[:6]) {
			t.Errorf("Recent() = %s, want no part of the secret", got)
		}
	}
}

func TestHungDiskEndsTheUsage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var s usageSampler
		calls := 0
		go s.Run(ctx, func() (free, total uint64, err error) {
			calls++
			if calls > 1 {
				<-ctx.Done()
			}
			return 3, 10, nil
		})
		synctest.Wait()
		if u := s.Usage(); u == nil || u.DiskFreeBytes != 3 || u.DiskTotalBytes != 10 || u.MemoryBytes <= 0 {
			t.Errorf("Usage() = %+v, want the disk's space and some memory", u)
		}
		time.Sleep(time.Minute)
		if u := s.Usage(); u != nil {
			t.Errorf("Usage() while the disk hangs = %+v, want nil", u)
		}
	})
}
