package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// taggedHistory is a sceneHistory whose versions have tags.
type taggedHistory struct {
	*sceneHistory
	tags  map[string]*sceneTags // by version ID
	lists bool                  // a listing shows the tags if it is asked to
	reads int                   // the requests for tags
}

func (h *taggedHistory) ListVersions(ctx context.Context, q store.VersionQuery) (store.VersionPage, error) {
	page, err := h.sceneHistory.ListVersions(ctx, q)
	for i := range page.Entries {
		if v := &page.Entries[i]; h.lists && q.Show&store.FeatureTags != 0 {
			v.Listed = &store.Listed{Shown: store.FeatureTags, Tags: h.tags[v.ID].tags}
		}
	}
	return page, err
}

func (h *taggedHistory) AtVersion(_, id string) store.Source {
	return countedTags{h.tags[id], &h.reads}
}

type countedTags struct {
	*sceneTags
	reads *int
}

func (s countedTags) Detail(ctx context.Context, key string, d store.Details, m *store.Metadata) ([]store.Loss, error) {
	*s.reads++
	return s.sceneTags.Detail(ctx, key, d, m)
}

// taggedHistories gives the key two equal histories of five versions, each with the tag a=1.
func taggedHistories(s *scene) {
	given(copyTagsAre(sceneTags{}), historiesAre("abcde", "abcde"))(s)
	tagged := func(plain *sceneHistory) *taggedHistory {
		h := &taggedHistory{sceneHistory: plain, tags: map[string]*sceneTags{}}
		for id, content := range plain.content {
			h.tags[id] = &sceneTags{Store: content, tags: tagA("1")}
		}
		return h
	}
	src, dst := s.histories()
	s.job.Histories.Source, s.job.Histories.Destination = tagged(src), tagged(dst)
}

func (s *scene) taggedHistories() (src, dst *taggedHistory) {
	return s.job.Histories.Source.(*taggedHistory), s.job.Histories.Destination.(*taggedHistory)
}

func sourceVersionIsRetagged(id string) sceneFact {
	return func(s *scene) {
		src, _ := s.taggedHistories()
		src.tags[id].tags = tagA("2")
	}
}
