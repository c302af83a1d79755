package verify

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestFileIsComparedWithAListedETag(t *testing.T) {
	const byETag, byReading = "stats=1 reads=1", "stats=2 reads=2"
	for _, fromFile := range []bool{true, false} {
		on := func(change func(file, bucket *side)) step {
			return func(s *scene) {
				if fromFile {
					change(s.src, s.dst)
				} else {
					change(s.dst, s.src)
				}
			}
		}
		fileNow := func(change func(*store.Object)) step { return on(func(f, _ *side) { f.afterListing = change }) }
		base := on(func(f, b *side) { f.able.ExactModTime, b.ETag = true, etagOfA })
		check(t, Reread, base, []checkCase{{"equal", ordinary, byReading}})
		check(t, Checksum, base, []checkCase{
			{"equal", ordinary, byETag + " sums=0"},
			{"recording the MD5", withMD5, byETag + " sums=1"},
			{"different", on(func(f, _ *side) { f.content = "b" }), "md5 differs"},
			{"an ETag that is no MD5", on(func(_, b *side) { b.ETag = etagOfB }), "reads=3"},
			{"an opaque ETag", on(func(_, b *side) { b.ETag = "opaque" }), byReading},
			{"a declared MD5", on(func(_, b *side) { b.declares = true }), byReading},
			{"a list of URLs", on(func(_, b *side) { b.able.ListsByKeys = false }), byReading},
			{"two buckets", on(func(f, _ *side) { f.able.ExactModTime = false }), byReading},
			{"attributes matter", func(s *scene) { s.h.NeedsMetadata = true }, byReading},
			{"too many misses", func(s *scene) { s.h.misses.Store(maxMisses) }, byReading},
			{"a folder for a file", kinds(store.KindDir, store.KindObject), TypeDiffers},
			{"the file has grown", all(empty, fileNow(func(o *store.Object) { o.Size++ })), "size differs"},
			{"the file is now a directory", fileNow(func(o *store.Object) { o.Kind = store.KindDir }), TypeDiffers},
			{"the file is unknown", on(func(f, _ *side) { f.statErr = errUnreadable }), "unreadable"},
			{"modified since", all(modifiedLater, func(s *scene) { s.dst.ModTime = s.src.ModTime }),
				map[bool]string{true: "modified after", false: byETag}[fromFile]},
		})
	}
}
