package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCompletesCopy(t *testing.T) {
	sceneRows{
		{"default move", jobMoves, false},
		{"move with tags", given(jobMoves, jobKeepsTags), true},
		{"copy with tags", jobKeepsTags, false},
		{"missing", given(jobMoves, jobKeepsTags, compareBy("missing")), false},
		{"link", given(jobMoves, jobKeepsTags, theSrc.isLink), false},
	}.check(t, nil, func(s *scene) any { return s.completesCopy(s.src) })
}

func TestChangeByCopy(t *testing.T) {
	adds, drops := propertyChange{adds: true}, propertyChange{drops: true}
	html := func(o *sceneSide) { o.Meta.ContentType = "text/html" }
	binary := func(o *sceneSide) { o.Meta.ContentType = "application/octet-stream" }
	shared := given(jobMoves, bothStatted, theSrc.mtime(-10), theDst.mtime(-10))
	sceneRows{
		{"equal", given(theSrc.hasHeader, theDst.hasHeader, theSrc.with(html), theDst.with(html)), propertyChange{}},
		{"missing header", theSrc.hasHeader, adds},
		{"own header", theDst.hasHeader, drops},
		{"other value", given(theSrc.meta("a", "1"), theDst.meta("a", "2")), propertyChange{adds: true, drops: true}},
		{"own empty value", theDst.meta("a", ""), drops},
		{"recorded MD5", theDst.meta(store.MD5Key, "x"), propertyChange{}},
		{"missing type", given(theSrc.with(html), theDst.with(binary)), adds},
		{"own type", given(theSrc.with(binary), theDst.with(html)), drops},
		{"own tags", theDst.with(func(o *sceneSide) { o.Features = store.FeatureTags }), drops},
		{"missing encryption", given(theSrc.usesKMS, jobKeepsEncryption), adds},
		{"own encryption", theDst.usesKMS, propertyChange{}},
		{"link", theDst.isLink, drops},
		{"unknown metadata", theDst.hasNoMetadata, drops},
		{"the option sse", given(theSrc.usesKMS, jobKeepsEncryption, dstHasOptionSSE), propertyChange{}},
	}.check(t, shared, func(s *scene) any { return valueOr(s.changeByCopy(s.ctx, s.src, s.dst)) })
}

func TestOwnerChange(t *testing.T) {
	self, other := store.Owner{UID: 1}, store.Owner{UID: 2}
	for name, c := range map[string]struct {
		have      store.Owner
		preserved *store.Owner
		want      propertyChange
	}{
		"own file":             {self, nil, propertyChange{}},
		"file of another user": {other, nil, propertyChange{drops: true}},
		"already preserved":    {other, &other, propertyChange{}},
		"not yet preserved":    {self, &other, propertyChange{adds: true}},
		"another owner":        {other, &self, propertyChange{adds: true, drops: true}},
	} {
		if got := ownerChange(c.have, c.preserved, self.UID); got != c.want {
			t.Errorf("%s: ownerChange = %v, want %v", name, got, c.want)
		}
	}
}

func TestSupersededCopyNeedsNoBackup(t *testing.T) {
	shared := given(jobMoves, theDst.isStatted)
	sceneRows{
		{"equal", nil, true},
		{"no move", func(s *scene) { s.job.Move = nil }, false},
		{"other size", given(noCommonSum, theDst.isLonger, theSrc.gets(0, "stat")), false},
		{"other checksum", given(theDst.differs, nothingIsRead), false},
		{"other content", given(noCommonSum, theDst.differs), false},
		{"links", given(theSrc.isLink, theDst.isLink, jobRefreshes), false},
		{"own header", theDst.hasHeader, false},
		{"a refresh replaces it", given(theDst.hasHeader, jobRefreshes), true},
		{"file with the source's time", given(bothFiles, theDst.at(-10)), true},
		{"file with its own time", bothFiles, false},
	}.check(t, shared, func(s *scene) any { return s.isSuperseded(s.ctx, s.src, s.dst) })
}
