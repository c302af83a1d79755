package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCompareRcloneKeepsTheHeadersOfEqualContent(t *testing.T) {
	for name, c := range map[string]struct {
		rule, content string
		user          map[string]string
		outcome       record.Outcome
		cacheControl  string
	}{
		"no time":       {"rclone", "new", nil, record.Skipped, "no-cache"},
		"outdated time": {"rclone", "new", map[string]string{store.MTimeKey: "1"}, record.Copied, "no-cache"},
		"other content": {"rclone", "old", nil, record.Copied, ""},
		"default rule":  {"default", "new", nil, record.Copied, ""},
	} {
		t.Run(name, func(t *testing.T) {
			src, dst := memstore.NewDisk(), memstore.New()
			src.Set("key", []byte("new"))
			dst.Set("key", []byte(c.content), func(o *store.Object) { o.Meta = &store.Metadata{CacheControl: "no-cache", User: c.user} })
			b := newBench(t, src, dst)
			b.job.Compare = c.rule
			b.pass()
			meta := dst.Objects["key"].Meta
			if r := b.record("key"); r.Outcome != c.outcome || meta.CacheControl != c.cacheControl || meta.User[store.MTimeKey] == "1" {
				t.Errorf("the pass left the outcome %s and %+v, want %s, Cache-Control %q and no outdated time",
					r.Outcome, meta, c.outcome, c.cacheControl)
			}
		})
	}
}

// The default rule compares the content here, because the upload is later than the file.
func TestCompareRcloneKeepsAFileOfEqualSizeAndTime(t *testing.T) {
	for rule, want := range map[string]string{"rclone": "L", "default": "R"} {
		src, dst := secondsStore(), memstore.NewDisk()
		recorded := func(o *store.Object) { o.Meta.User[store.MTimeKey] = properties.FormatTime(wholeSecond) }
		src.Set("key", []byte("R"), recorded, modified(wholeSecond.Add(2*time.Hour)))
		dst.Set("key", []byte("L"), func(o *store.Object) { o.ModTime, o.Written = wholeSecond, wholeSecond.Add(time.Hour) })
		b := newBench(t, src, dst)
		b.job.Compare = rule
		b.pass()
		if got := string(dst.Data("key")); got != want {
			t.Errorf("a pass with compare: %s left %q, want %q", rule, got, want)
		}
	}
}

func TestUploadTimeReplacesTheRecordedTimeOfADownload(t *testing.T) {
	for _, upload := range []bool{false, true} {
		src, dst := memstore.New(), memstore.NewDisk()
		o := src.Set("key", []byte("new"), func(o *store.Object) {
			o.Meta = &store.Metadata{User: map[string]string{store.MTimeKey: "900000000"}}
		})
		b := newBench(t, src, dst)
		b.job.Keep.UploadTime = upload
		b.pass()
		want := time.Unix(9e8, 0)
		if upload {
			want = o.ModTime
		}
		file := dst.Objects["key"].Object
		if file.ModTime.Unix() != want.Unix() {
			t.Errorf("with UploadTime %v, the file has the time %v, want %v", upload, file.ModTime, want)
		}
		if diffs := b.job.timeDiffs(&o, &file); diffs != nil {
			t.Errorf("with UploadTime %v, timeDiffs = %q, want none", upload, diffs)
		}
	}
}
