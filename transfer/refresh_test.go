package transfer

import (
	"cmp"
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sceneTags is a store whose objects all have the same tags.
type sceneTags struct {
	*memstore.Store
	tags    map[string]string
	rejects error // the result of SetTags
	drops   bool  // SetTags has no effect
}

func (*sceneTags) Fit(m store.Metadata) (store.Metadata, []store.Loss) { return m, nil }

func (s *sceneTags) Detail(_ context.Context, _ string, _ store.Details, m *store.Metadata) ([]store.Loss, error) {
	m.Tags = s.tags
	return nil, nil
}

func (s *sceneTags) SetTags(_ context.Context, _ string, tags map[string]string) error {
	if s.rejects == nil && !s.drops {
		s.tags = tags
	}
	return s.rejects
}

// copyTagsAre gives the source the tag a=1, and the destination the given behavior.
func copyTagsAre(dst sceneTags) sceneFact {
	return func(s *scene) {
		given(jobKeepsTags, jobRefreshes)(s)
		dst.Store = s.sides[theDst].mem
		s.job.Source, s.job.Destination = &sceneTags{Store: s.sides[theSrc].mem, tags: tagA("1")}, new(dst)
	}
}

func tagA(value string) map[string]string { return map[string]string{"a": value} }

func (i sideOfScene) listsTag(value string) sceneFact {
	return func(s *scene) { s.sides[i].Listed = &store.Listed{Shown: store.FeatureTags, Tags: tagA(value)} }
}

func TestTagsOfEqualObjects(t *testing.T) {
	invalid := copyTagsAre(sceneTags{rejects: &store.Error{Class: store.Permanent, Status: 400, Err: errInScene}})
	optional := func(s *scene) { s.job.Keep.OptionalTags = true }
	equal := copyTagsAre(sceneTags{tags: tagA("1")})
	shared := copyTagsAre(sceneTags{})
	sceneRows{
		{"missing tag", nil, reasonRetagged},
		{"equal", equal, ""},
		{"no refresh", compareBy("missing"), ""},
		{"listed as equal", given(theSrc.listsTag("1"), theDst.listsTag("1")), ""},
		{"outdated listing of the source", given(equal, theSrc.listsTag("2")), ""},
		{"outdated listing of the copy", given(equal, theDst.listsTag("2")), ""},
		{"source replaced", given(afterListing, theSrc.differs), string(store.Changed)},
		{"encrypted folder", given(bothFolders, afterListing, theSrc.etag("e")), reasonRetagged},
		{"protected", cutoverAt(-1), record.ReasonConflict},
		{"check", jobVerifies, classDiffers},
		{"check of equal tags", given(jobVerifies, equal), ""},
		{"dropped", copyTagsAre(sceneTags{drops: true}), "lost"},
		{"rejected", copyTagsAre(sceneTags{rejects: errInScene}), string(store.Permanent)},
		{"destination without tags", func(s *scene) { s.job.Destination = s.sides[theDst].mem }, "lost"},
		{"invalid", invalid, string(store.Permanent)},
		{"invalid and optional", given(invalid, optional), "lost"},
		{"optional, other failure", given(copyTagsAre(sceneTags{rejects: errInScene}), optional), string(store.Permanent)},
		{"the bucket policy needs them",
			given(invalid, optional, func(s *scene) { s.job.DestinationBucket = bucketWithTagPolicy{} }), string(store.Permanent)},
	}.check(t, shared, func(s *scene) any {
		it := s.item()
		done, err := s.objects.Handle(s.ctx, it)
		if err != nil {
			return err
		}
		if done.Counts.Lossy > 0 {
			return "lost"
		}
		return cmp.Or(done.Class, done.Record.Reason)
	})
}

func TestHasListedTags(t *testing.T) {
	hide := func(o *sceneSide) { o.Listed.Shown = 0 }
	shared := given(jobKeepsTags, jobRefreshes, theSrc.listsTag("1"), theDst.listsTag("1"))
	sceneRows{
		{"equal", nil, true},
		{"other tags", theDst.listsTag("2"), false},
		{"not shown at the source", theSrc.with(hide), false},
		{"not shown at the destination", theDst.with(hide), false},
		{"other content", theDst.differs, false},
		{"no entry", theDst.isMissing, false},
		{"tags are not compared", compareBy("missing"), false},
		{"requested values", jobRequestsHeader, false},
		{"move", jobMoves, false},
		{"record_md5", jobRecordsMD5, false},
	}.check(t, shared, func(s *scene) any {
		return s.hasListedTags(s.src, s.dst, compare.EqualIf(s.sides[theDst].data == "data"))
	})
}

func TestListedProperties(t *testing.T) {
	var none store.Features
	list := func(s *scene) { s.task.Kind = List }
	scan := func(s *scene) { s.task.Kind = Scan }
	first := func(s *scene) { s.job.PrevStart = time.Time{} }
	shared := given(jobKeepsTags, inSecondPass)
	sceneRows{
		{"range", nil, store.FeatureTags},
		{"tags are not preserved", func(s *scene) { s.job.Keep.Tags = false }, none},
		{"key list", jobHasList, none},
		{"move", jobMoves, none},
		{"check of a disk", given(jobVerifies, theDst.isFile), none},
		{"list task", list, none},
		{"list task of the first pass", given(list, first), store.FeatureTags},
		{"scan", given(scan, first), none},
		{"scan that refreshes", given(scan, jobRefreshes), store.FeatureTags},
		{"scan of histories", given(scan, jobRefreshes, singleVersions), none},
		{"histories", singleVersions, none},
		{"locks", given(singleVersions, func(s *scene) { s.job.Histories.Locks = true }), store.FeatureRetention},
	}.check(t, shared, func(s *scene) any { return s.listedProperties() })
}

type bucketWithTagPolicy struct{ store.BucketInspector }

func (bucketWithTagPolicy) PolicyUsesTags(context.Context) bool { return true }

func TestTaskComparesTags(t *testing.T) {
	shared := given(copyTagsAre(sceneTags{}), jobVerifies)
	sceneRows{
		{"tags differ", nil, record.Failed},
		{"content needs reading", given(copyTagsAre(sceneTags{tags: tagA("1")}), noCommonSum), record.Skipped},
	}.check(t, shared, func(s *scene) any { return s.outcome() })
}

func TestTagsOfVersions(t *testing.T) {
	shared := given(copyTagsAre(sceneTags{}), singleVersions, theSrc.listsTag("1"))
	sceneRows{
		{"compared", nil, 1},
		{"not compared", func(s *scene) { s.job.Keep.Refresh = false }, 0},
	}.check(t, shared, func(s *scene) any {
		e, _, _ := s.versionPair()
		s.job.Destination = s.sides[theDst].mem // It cannot store tags.
		r := record.Record{Entry: new(record.Entry)}
		err := e.refreshVersion(s.ctx, s.src, nil, &r)
		return valueOr(len(r.Lost), err)
	})
}
