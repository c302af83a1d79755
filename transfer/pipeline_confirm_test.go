package transfer

import (
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestCheckWritten(t *testing.T) {
	noPause := func(s *scene) { s.bench.n.Sleep = func(context.Context, time.Duration) error { return ErrStopped } }
	sceneRows{
		{"listed as written", theDst.gets(1, "list"), true},
		{"missing", given(theDst.isMissing, theDst.gets(1+listingTries, "list")), false},
		{"missing, and stat fails", given(theDst.isMissing, theDst.fails("stat")), false},
		{"missing, and fenced", given(theDst.isMissing, theDst.returns("stat", ErrFenced)), ErrFenced},
		{"verify: none", given(theDst.isMissing, verifyBy("none")), true},
		{"write-only", given(theDst.isMissing, jobOnlyWrites), true},
		{"folder taken by a consumer", given(bothFolders, theDst.isMissing, jobHandsOff), true},
		{"other size", theDst.size(5), false},
		{"other checksum", given(theDst.differs, theDst.etag("")), false},
		{"other ETag", theDst.etag("e"), false},
		{"listed without either", theDst.isFile, true},
		{"written without an ETag", theSrc.etag(""), true},
		{"verify: size", given(theDst.differs, verifyBy("size")), true},
		{"directories", given(bothFolders, theDst.size(4096)), true},
		{"directory in place of an object", given(theDst.isDir, theDst.size(0)), false},
		{"object in place of a directory", given(theSrc.isDir, theSrc.size(0)), false},
		{"replaced after a cutover", given(theDst.differs, cutoverAt(-1)), errConflict},
		{"single key", given(jobHasOneKey, theDst.gets(0, "list")), true},
		{"single key, stat fails", given(jobHasOneKey, theDst.fails("stat")), false},
		{"changed keys", given(func(s *scene) { s.task.Changes = &Changes{} }, theDst.gets(0, "list")), true},
		{"no pause before the first listing", noPause, true},
		{"a pause before the second", given(noPause, theDst.isMissing), ErrStopped},
	}.check(t, nil, func(s *scene) any {
		done := s.settle(s.src, record.Copied, "")
		done.Wrote = &handler.Write{Key: s.src.Key, Kind: s.src.Kind, Size: s.src.Size, ETag: s.src.ETag, Sums: s.src.Sums}
		b := newBatch("", 0, hour(0))
		b.add(done)
		err := (&pipeline{taskRun: s.taskRun}).checkWritten(s.ctx, b)
		if b.counts.Conflicts > 0 {
			return errConflict
		}
		return valueOr(b.counts.Failed == 0, err)
	})
}

func TestWriteMayBeAbsent(t *testing.T) {
	for name, c := range map[string]struct {
		w             written
		handoff, want bool
	}{
		"renamed later":             {written{renames: true}, false, true},
		"verified":                  {written{verified: true}, false, false},
		"verified and handed off":   {written{verified: true}, true, true},
		"unverified and handed off": {written{}, true, false},
	} {
		if got := c.w.mayBeAbsent(c.handoff); got != c.want {
			t.Errorf("%s: mayBeAbsent = %v, want %v", name, got, c.want)
		}
	}
}
