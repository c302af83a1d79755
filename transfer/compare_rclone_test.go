package transfer

import (
	"testing"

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
			src, dst := newMemDisk(), newMemStore()
			src.set("key", []byte("new"))
			dst.set("key", []byte(c.content), func(o *store.Object) { o.Meta = &store.Metadata{CacheControl: "no-cache", User: c.user} })
			b := newBench(t, src, dst)
			b.job.Compare = c.rule
			b.pass()
			meta := dst.objects["key"].Meta
			if r := b.record("key"); r.Outcome != c.outcome || meta.CacheControl != c.cacheControl || meta.User[store.MTimeKey] == "1" {
				t.Errorf("the pass left the outcome %s and %+v, want %s, Cache-Control %q and no outdated time",
					r.Outcome, meta, c.outcome, c.cacheControl)
			}
		})
	}
}
