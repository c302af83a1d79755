package transfer

import (
	"crypto/md5"
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// md5Pairs holds stores that report the MD5 on both sides, on one and on neither.
var md5Pairs = map[string]func() (src, dst testStore){
	"buckets":          func() (src, dst testStore) { return memstore.New(), memstore.New() },
	"disk to bucket":   func() (src, dst testStore) { return memstore.NewDisk(), memstore.New() },
	"disks":            func() (src, dst testStore) { return memstore.NewDisk(), memstore.NewDisk() },
	"without any sums": func() (src, dst testStore) { return memstore.NewDisk(), newSilentStore() },
}

// wantMD5 checks the outcome and the MD5 in the record of trustBench's object "key".
func (b *bench) wantMD5(outcome record.Outcome) {
	b.t.Helper()
	want := fmt.Sprintf("%x", md5.Sum([]byte("content of key")))
	if r := b.record("key"); r.Outcome != outcome || r.Sums["md5"] != want {
		b.t.Errorf("record = %+v, want it %s with MD5 %s", r, outcome, want)
	}
}

func TestMD5OfRecoveredCopy(t *testing.T) {
	for name, pair := range md5Pairs {
		t.Run(name, func(t *testing.T) {
			b, _, _ := trustBench(t, pair)
			b.job.RecordMD5, b.refuse = true, 1 // the first owner writes everything and commits nothing
			if _, err := b.one(&Task{ID: 1, Kind: Range}); err == nil {
				t.Fatal("the first owner committed its work, want an error")
			}
			if _, err := b.one(&Task{ID: 1, Kind: Range, Takeover: true}); err != nil {
				t.Fatal(err)
			}
			outcome := record.Copied
			if name == "disks" { // this disk does not report when a file was written
				outcome = record.Skipped
			}
			b.wantMD5(outcome)
		})
	}
}

func TestUnchangedObjectIsReadForItsMD5Once(t *testing.T) {
	for name, pair := range md5Pairs {
		t.Run(name, func(t *testing.T) {
			b, src, dst := trustBench(t, pair)
			b.pass()
			b.job.RecordMD5 = true
			b.again()
			b.pass()
			b.wantMD5(record.Skipped)

			requests := func() int { return src.Count("open") + dst.Count("open") + dst.Count("stat") }
			before := requests()
			b.job.PassStart = dst.Clock().Add(time.Hour) // long after the objects were written
			b.nextPass()
			if n := requests() - before; n != 0 {
				t.Errorf("the next pass sent %d requests for objects, want 0", n)
			}
		})
	}
}

// TestMD5FindsDamagedCopy checks that an object with the right size and time, but other content,
// never gets the MD5 of its source without being replaced.
func TestMD5FindsDamagedCopy(t *testing.T) {
	for _, rule := range []string{"default", "size"} {
		b, _, dst := trustBench(t, md5Pairs["disks"])
		b.pass()
		dst.Alter("key")
		b.job.RecordMD5, b.job.Compare = true, rule
		b.again()
		b.pass()
		replaced := string(dst.Data("key")) == "content of key"
		if r := b.record("key"); replaced != (rule == "default") || replaced != (r.Sums["md5"] != "") {
			t.Errorf("compare: %s: replaced = %t, record = %+v; want a new copy and an MD5 only for the default rule", rule, replaced, r)
		}
	}
}
