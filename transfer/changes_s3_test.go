//go:build integration

package transfer

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// bucketBench is a bench for a job between two buckets of a real server.
type bucketBench struct {
	*bench
	src, dst store.Destination
}

func newBucketBench(t *testing.T, server *servers.S3Server, versioned bool) *bucketBench {
	b := &bucketBench{bench: newBench(t, nil, nil)}
	open := func() store.Destination {
		name := server.NewBucket(t)
		if versioned {
			b.must(account.New(server).SetVersioning(t.Context(), name, account.Enabled))
		}
		at, err := store.Parse(fmt.Sprintf("s3://%s/p/?endpoint=%s&region=%s", name, server.URL, server.Region))
		b.must(err)
		keys := store.Credentials{AccessKey: server.AccessKey, SecretKey: server.SecretKey}
		s, err := s3.Provider().Open(t.Context(), store.Config{Location: at, Role: store.RoleDestination, Concurrency: 16, Credentials: keys})
		b.must(err)
		t.Cleanup(func() { s.Close() })
		return s
	}
	b.src, b.dst = open(), open()
	b.job.Source, b.job.Destination, b.job.PassStart = b.src, b.dst, time.Now()
	if !versioned {
		b.job.Deletes = &Deletes{Apply: true}
		return b
	}
	enabled := store.VersionState{Enabled: true}
	b.job.Histories = &history.Stores{
		Source: b.src.(store.VersionSource), Destination: b.dst.(store.VersionDestination), SourceState: enabled, DestinationState: enabled,
	}
	return b
}

func (b *bucketBench) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bucketBench) put(s store.Destination, content string, keys ...string) {
	b.t.Helper()
	for _, key := range keys {
		_, err := s.Put(b.t.Context(), key, store.Body{Bytes: []byte(content), Size: int64(len(content))}, store.PutOptions{})
		if err != nil {
			b.t.Errorf("Put(%q) = %v, want nil", key, err)
		}
	}
}

// onVersionRead is a source that calls a function before a version is read.
type onVersionRead struct {
	store.VersionSource
	call func()
}

func (s onVersionRead) AtVersion(key, id string) store.Source {
	s.call()
	return s.VersionSource.AtVersion(key, id)
}

func TestChangesOnVersityGW(t *testing.T) { testChangesOn(t, servers.StartVersityGW(t)) }

func testChangesOn(t *testing.T, server *servers.S3Server) {
	for _, versioned := range []bool{false, true} {
		t.Run(fmt.Sprint("versioned ", versioned), func(t *testing.T) {
			b := newBucketBench(t, server, versioned)
			b.put(b.src, "", "dir/")
			for _, content := range []string{"one", "two"} {
				b.put(b.src, content, "a/b", "c")
				b.change("a/b", "c", "dir/")
				b.wantOutcome(record.Copied, "", "a/b", "c")
			}
			b.wantOutcome(record.Skipped, "", "dir/")
			b.changeOrDelete(impossibleKeys...)
			b.wantOutcome(record.Vanished, "", impossibleKeys...)
			b.must(b.src.Delete(t.Context(), "c"))
			b.changeOrDelete("c")
			if _, err := b.dst.Stat(t.Context(), "c"); store.ClassOf(err) != store.NotFound {
				t.Errorf("Stat of a deleted key = %v, want not found", err)
			}

			b.job.ProtectSince = b.job.PassStart
			b.put(b.src, "source", "missing", "both")
			b.put(b.dst, "application", "a/b", "both")
			for _, outcome := range []record.Outcome{record.Copied, record.Skipped} {
				b.again()
				b.pass()
				b.wantConflicts("a/b", "both")
				b.wantOutcome(outcome, "", "missing")
			}
		})
	}
	t.Run("a history keeps its proof if the record of its copy is lost", func(t *testing.T) {
		b := newBucketBench(t, server, true)
		b.put(b.src, "one", "k")
		b.put(b.src, "two", "k")
		b.change("k")
		b.again()
		b.pass()
		i := slices.IndexFunc(b.records, func(r record.Record) bool { return r.History != nil })
		if r := b.records[i]; r.Outcome != record.Skipped || r.Sent != "md5" || r.Listed {
			t.Errorf("record of the history = %+v, want it skipped, and checked by md5", r)
		}
	})
	t.Run("a protected history is written to during the copy", func(t *testing.T) {
		for _, size := range []int{10, 100} { // buffered and streamed
			b := newBucketBench(t, server, true)
			b.job.ProtectSince, b.n.Tuning.BufferedMax = b.job.PassStart, 50
			b.put(b.src, strings.Repeat("s", size), "k")
			b.job.Histories.Source = onVersionRead{b.job.Histories.Source, sync.OnceFunc(func() { b.put(b.dst, "app", "k") })}
			b.pass()
			b.wantConflicts("k")
			if o, err := b.dst.Stat(t.Context(), "k"); err != nil || o.Size != 3 {
				t.Errorf("Stat = %d B, %v, want the application's version", o.Size, err)
			}
		}
	})
	t.Run("a pass accepts the files that changes wrote", func(t *testing.T) {
		bucket := newBucketBench(t, server, false)
		b, _, _ := newDirBench(t)
		b.job.Source = bucket.src
		bucket.put(bucket.src, "content", "k")
		b.change("k")
		b.again()
		b.pass()
		b.wantOutcome(record.Skipped, "", "k")
	})
	t.Run("the follower deletes a key that a pass expects", func(t *testing.T) {
		for _, streams := range []bool{false, true} {
			b := newBucketBench(t, server, false)
			b.job.NoServerSideCopy = streams
			b.put(b.src, "same", strings.Split("abcdefghij", "")...)
			b.pass()
			b.put(b.src, "changed", "c")
			b.again()
			b.scanOnly()
			b.must(b.dst.Delete(t.Context(), "c"))
			b.put(b.src, "created", "c")
			b.drain()
			b.wantOutcome(record.Copied, "", "c")
		}
	})
}
