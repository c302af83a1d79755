package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestTagsAfterASwitch(t *testing.T) {
	recorded := func(tags map[string]string) sceneFact {
		return protectionIs(sceneSwitch{tags: record.TagDigest(tags)})
	}
	retaggedCopy := given(taggedHistories, copyTagsAre(sceneTags{tags: tagA("new")}), func(s *scene) {
		_, dst := s.taggedHistories()
		dst.tags["d1"].tags = tagA("new")
	})
	shared := given(cutoverAt(-1), copyTagsAre(sceneTags{tags: tagA("new")}), recorded(tagA("1")))
	sceneRows{
		{"only the copy has changed", nil, record.ReasonSuperseded},
		{"the source has changed", recorded(tagA("0")), record.ReasonConflict},
		{"the source had none", recorded(nil), record.ReasonConflict},
		{"no record", protectionIs(sceneSwitch{}), record.ReasonConflict},
		{"no switch", protectionIs(sceneProtection{}), record.ReasonConflict},
		{"a version", retaggedCopy, record.ReasonSuperseded},
		{"and a later one at the source", given(retaggedCopy, sourceVersionIsRetagged("s3")), record.ReasonConflict},
	}.check(t, shared, func(s *scene) any {
		reason := s.runTask().Reason
		if s.job.Destination.(*sceneTags).tags["a"] != "new" {
			return "overwritten"
		}
		return reason
	})
}

// untaggable is a store that cannot hold tags.
type untaggable struct{ *memstore.Store }

func (untaggable) Fit(m store.Metadata) (store.Metadata, []store.Loss) {
	m.Tags = nil
	return m, []store.Loss{{What: properties.TagLoss, Reason: "not supported"}}
}

func TestWatchingJobRecordsTags(t *testing.T) {
	digest := record.TagDigest(tagA("1"))
	shared := given(copyTagsAre(sceneTags{tags: tagA("1")}), func(s *scene) {
		s.job.Watched, s.sides[theSrc].mem.Caps.Tags = true, true
	})
	sceneRows{
		{"equal", nil, digest},
		{"listed as equal", given(theSrc.listsTag("1"), theDst.listsTag("1")), digest},
		{"updated", copyTagsAre(sceneTags{}), digest},
		{"copied", theDst.isMissing, digest},
		{"dropped", copyTagsAre(sceneTags{drops: true}), ""},
		{"not storable", given(theDst.isMissing, func(s *scene) { s.job.Destination = untaggable{s.sides[theDst].mem} }), ""},
		{"not preserved", given(theDst.isMissing, func(s *scene) { s.job.Keep.Tags = false }), ""},
		{"not watching", func(s *scene) { s.job.Watched = false }, ""},
	}.check(t, shared, func(s *scene) any {
		r := s.runTask()
		return r.NotedTags()
	})
}
