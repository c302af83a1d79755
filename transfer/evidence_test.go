package transfer

import (
	"context"
	"crypto/md5"
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// flushHook is a destination that calls a function between a task's writes and their listing.
type flushHook struct {
	store.Destination
	run func()
}

func (h flushHook) Flush(context.Context, []string) error {
	h.run()
	return nil
}

func TestRecordHasTheVersionThatWasWritten(t *testing.T) {
	for name, to := range map[string]testStore{"disk": memstore.NewDisk(), "bucket": memstore.New()} {
		t.Run(name, func(t *testing.T) {
			b, _, dst := trustBench(t, func() (src, dst testStore) { return memstore.NewDisk(), to })
			b.job.Verify = "size" // with checksums, the different ETag would fail the object
			later := dst.Clock().Add(time.Hour)
			b.job.Destination = flushHook{to, func() {
				dst.Set("key", []byte("CONTENT OF KEY"), func(o *store.Object) { o.ModTime, o.Written = later, later })
			}}
			b.pass()
			if r := b.record("key"); r.StoredAt.Equal(later) {
				t.Errorf("record = %+v, want one without the time of the other program's write", r)
			}
			if r := b.record("a"); r.StoredAt.IsZero() || !r.Listed {
				t.Errorf("record = %+v, want it listed and with the time of its write", r)
			}
		})
	}
}

func TestRecoveredCopyHasTheChecksumThatWasRead(t *testing.T) {
	b, _, _ := trustBench(t, func() (src, dst testStore) { return memstore.NewDisk(), newSilentStore() })
	b.refuse = 1 // the first owner writes everything and commits nothing
	if _, err := b.one(&Task{ID: 1, Kind: Range}); err == nil {
		t.Fatal("the first owner committed its work, want an error")
	}
	if _, err := b.one(&Task{ID: 1, Kind: Range, Takeover: true}); err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("%x", md5.Sum([]byte("content of a")))
	if r := b.record("a"); !r.Recovered || r.Sums["md5"] != want {
		t.Errorf("record = %+v, want it recovered with MD5 %s", r, want)
	}
}

func TestRecordsHaveTheSourceInode(t *testing.T) {
	b, src, dst := trustBench(t, func() (src, dst testStore) { return memstore.NewDisk(), memstore.NewDisk() })
	old := dst.Clock().Add(-time.Hour)
	for i, outcome := range []record.Outcome{record.Copied, record.Skipped} {
		inode := int64(7 + i) // another inode is no reason to copy the file again
		src.Set("key", []byte("content of key"), func(o *store.Object) { o.ModTime, o.Written, o.Identity = old, old, inode })
		b.nextPass()
		if r := b.record("key"); r.Outcome != outcome || r.SourceInode != uint64(inode) {
			t.Errorf("record = %+v, want it %s with inode %d", r, outcome, inode)
		}
	}
}
