package transfer

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// putRecorded stores an object at the destination with the given mtime in its metadata.
func (d *deleteBench) putRecorded(key, mtime string) {
	d.dst.Set(key, []byte("content of "+key), func(o *store.Object) {
		o.ModTime, o.Written = d.old, d.old
		o.Meta = &store.Metadata{User: map[string]string{store.MTimeKey: mtime}}
	})
}

// newSinceBench returns a bucket whose extra objects were all uploaded after the filter's since.
// Only "m/recent" also has a recorded mtime after it.
func newSinceBench(t *testing.T) *deleteBench {
	t.Helper()
	d := newDeleteBench(t, memstore.New(), memstore.New(), "m/unrecorded")
	d.job.Filter.Since = d.old.Add(-24 * time.Hour)
	d.putRecorded("m/old", properties.FormatTime(d.old.AddDate(-5, 0, 0)))
	d.putRecorded("m/malformed", "yesterday")
	d.putRecorded("m/recent", properties.FormatTime(d.old.Add(-time.Hour)))
	return d
}

func TestSinceProtectsByRecordedTime(t *testing.T) {
	for name, setup := range map[string]func(*deleteBench){
		"found by the scan": func(*deleteBench) {},
		"found by a range": func(d *deleteBench) {
			for i := range 10 {
				d.put(d.src, fmt.Sprintf("a/new%d", i))
			}
		},
		"plan mode":  func(d *deleteBench) { d.job.Deletes.Apply = false },
		"with trash": func(d *deleteBench) { d.job.Deletes.Trash = "trash/" },
	} {
		t.Run(name, func(t *testing.T) {
			d := newSinceBench(t)
			setup(d)
			d.pass()
			if c := d.totals; c.Extra != 4 || c.ToDelete != 1 {
				t.Errorf("the pass found %d extra objects and %d to delete, want 4 and 1", c.Extra, c.ToDelete)
			}
			d.said("m/old", record.Extra, "not modified since")
			d.said("m/unrecorded", record.Extra, "no recorded modification time")
			d.said("m/malformed", record.Extra, "no recorded modification time")
			d.said("m/recent", record.Extra, record.ReasonToDelete)
		})
	}
}

func TestUnreadableRecordedTimeProtects(t *testing.T) {
	d := newSinceBench(t)
	d.dst.Fail(memstore.Fault{Op: "stat", Key: "m/recent", Times: -1, Err: memstore.Error("stat", "m/recent", store.Auth, "forbidden")})
	d.pass()
	d.said("m/recent", record.Extra, "cannot read its recorded modification time")
}

// The list of deletions may come from an earlier release, or from before the filter was edited.
func TestRecordedTimeIsCheckedBeforeDeletion(t *testing.T) {
	d := newSinceBench(t)
	since := d.job.Filter.Since
	d.job.Filter.Since = time.Time{}
	task := d.planned()
	if n := d.dst.Count("stat"); n != 0 {
		t.Errorf("a scan without since sent %d stats to the destination, want 0", n)
	}
	d.job.Filter.Since = since
	d.apply(task)
	d.stand("a/1", "m/malformed", "m/old", "m/unrecorded", "z")
}

func TestExcludedDirectoryIsProtected(t *testing.T) {
	for _, c := range []struct {
		pattern, key string
		protected    bool
	}{
		{"backup-*", "backup-2024/b", true},
		{"backup-*", "x/backup-2024/y/b", true},
		{"backup-*", "backup/b", false},
		{`Photos \[2019\]`, "Photos [2019]/p", true},
		{"v?", "x/v1/p", true},
		{"20[12][0-9]", "2019/05/p", true},
		{"/backup-*", "backup-1/b", true},
		{"/backup-*", "x/backup-1/b", false},
		{"users/*/cache*", "users/ann/cache2/x/y", true},
		{"users/*/cache*", "other/users/ann/cache2/y", false},
		{"**/tmp*", "x/y/tmp1/z", true},
		{"logs/*", "logs/2024/a", true},
		{"logs/*.txt", "logs/a.bin", false},
		{"{cache,tmp}", "x/tmp/y", true},
		{"{cache/,x/tmp/}", "x/tmp/y", true},
		{"{backup-*}", "backup-1/y", true},
		{"tmp", "x/tmp/y", true}, // as 0.4.0 stored it
		{"tmp/", "x/tmp/y", true},
		{"/tmp/", "x/tmp/y", false},
		{"{core}", "core/y", false},
		{"x/{core}", "x/core/y", false},
		{`{a\,b}`, "a,b/y", false},
		{"{core}", "x/core", true},
	} {
		d := newDeleteBench(t, memstore.NewDisk(), memstore.NewDisk(), c.key)
		d.job.Filter.Exclude = []string{c.pattern}
		d.pass()
		if got := d.totals.ToDelete == 0; got != c.protected {
			t.Errorf("exclude %q protects %q: %v, want %v", c.pattern, c.key, got, c.protected)
		}
	}
}

func TestProtectedDirectoryIsStillCopied(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New(), "backup-1/stale")
	d.put(d.src, "backup-1/new")
	d.job.Filter.Exclude = []string{"backup-*"}
	d.pass()
	d.said("backup-1/new", record.Copied, "")
	d.said("backup-1/stale", record.Extra, "in a directory excluded by backup-*")
}

func TestKeysBelowADirectoryThatBecameAFileAreDeleted(t *testing.T) {
	d := newDeleteBench(t, memstore.NewDisk(), memstore.New(), "f/1", "f/sub/2")
	d.put(d.src, "f")
	d.apply(d.planned())
	d.stand("a/1", "f", "z")
}

func TestPreviewSelectsWhatThePassSelects(t *testing.T) {
	d := newSinceBench(t)
	var got []string
	err := d.n.Preview(t.Context(), d.job, func(v Preview) error {
		if v.ToDelete && v.Kept == "" {
			got = append(got, v.Key)
		}
		return nil
	})
	if err != nil || len(got) != 1 || got[0] != "m/recent" {
		t.Errorf("Preview would delete %q (error %v), want only m/recent", got, err)
	}
	if n := d.dst.Count("put") + d.dst.Count("delete"); n != 0 {
		t.Errorf("Preview made %d writes, want 0", n)
	}
}
