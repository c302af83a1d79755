package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func extraIsLink(s *scene) { s.sides[theDst].Kind = store.KindSymlink }

func TestMigrationDeletesOnlySomeLinks(t *testing.T) {
	sourceHas := func(suffix string) sceneFact {
		return func(s *scene) { s.sides[theSrc].mem.Set(s.sides[theDst].Key+suffix, []byte("data")) }
	}
	shared := given(jobMigrates, jobDeletes, theSrc.isMissing, extraIsLink)
	sceneRows{
		{"foreign", nil, int64(0)},
		{"copied", authorIs(AuthorJob), int64(1)},
		{"found equal", authorIs(AuthorEqual), int64(1)},
		{"in the way of a directory", sourceHas("/file"), int64(1)},
		{"beside a later key", sourceHas("z"), int64(0)},
		{"unreadable source", given(sourceHas("/file"), theSrc.fails("list")), int64(0)},
		{"no link", func(s *scene) { s.sides[theDst].Kind = store.KindObject }, int64(1)},
	}.check(t, shared, func(s *scene) any {
		done, err := s.settleExtra(s.ctx, s.dst)
		if err != nil {
			return err
		}
		return done.Counts.ToDelete
	})
}

func TestOnlyTheCheckOfAMigrationExcusesLinks(t *testing.T) {
	sceneRows{
		{"its check", given(jobMigrates, jobVerifies, extraIsLink), true},
		{"its pass", given(jobMigrates, extraIsLink), false},
		{"another check", given(jobVerifies, extraIsLink), false},
		{"no link", given(jobMigrates, jobVerifies), false},
	}.check(t, nil, func(s *scene) any { return s.job.excusesLink(s.dst) })
}
