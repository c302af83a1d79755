package transfer

import (
	"crypto/md5"
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/verify"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestChecksumComparesTheType(t *testing.T) {
	file := func(*store.Object) {}
	pipe := func(o *store.Object) { o.Kind, o.Reason = store.KindSkipped, "pipe" }
	link := func(o *store.Object) {
		o.Meta = &store.Metadata{User: map[string]string{store.KindKey: store.KindValueSymlink}}
	}
	for name, c := range map[string]struct {
		from, to testStore
		content  string
		src, dst func(*store.Object)
		verify   string // the mode of a verify job that must find the difference; "" for none
	}{
		"pipe":                    {memstore.NewDisk(), memstore.NewDisk(), "", file, pipe, verify.Reread},
		"link at the destination": {memstore.NewDisk(), memstore.New(), "t", file, link, verify.Reread},
		"link at the source":      {memstore.New(), memstore.NewDisk(), "t", link, file, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c.from.Mem().Set("key", []byte(c.content), c.src)
			c.to.Mem().Set("key", []byte(c.content), c.dst)
			if c.verify != "" {
				b := newBench(t, c.from, c.to)
				b.job.Type, b.job.Verify = TypeVerify, c.verify
				b.pass()
				if r := b.record("key"); r.Reason != verify.TypeDiffers {
					t.Errorf("the verify job's record = %+v, want the reason %q", r, verify.TypeDiffers)
				}
			}
			b := newBench(t, c.from, c.to)
			b.job.Compare = "checksum"
			b.pass()
			if r := b.record("key"); r.Outcome != record.Copied {
				t.Errorf("the copy job's record = %+v, want it copied", r)
			}
		})
	}
}

func TestChecksumOfASkippedFileIsRecorded(t *testing.T) {
	for name, to := range map[string]testStore{"disk": memstore.NewDisk(), "bucket": memstore.New()} {
		t.Run(name, func(t *testing.T) {
			b, _, dst := trustBench(t, func() (src, dst testStore) { return memstore.NewDisk(), to })
			b.job.Compare = "checksum"
			dst.Set("key", []byte("content of key"))
			b.pass()
			want := fmt.Sprintf("%x", md5.Sum([]byte("content of key")))
			if r := b.record("key"); r.Outcome != record.Skipped || r.Sums["md5"] != want {
				t.Errorf("record = %+v, want it skipped with MD5 %s", r, want)
			}
		})
	}
}
