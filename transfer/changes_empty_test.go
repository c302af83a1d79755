package transfer

import (
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
)

func TestOwnCopiesAreDeletedFromAnEmptiedBucket(t *testing.T) {
	const changed, sample = `{"key":"k"}` + "\n", `{"key":"s","outcome":"skipped"}` + "\n"
	shared := given(jobDeletes, theSrc.isMissing, func(s *scene) {
		s.job.Follower, s.task.Changes = true, &Changes{MayDelete: true, OnlyOwn: true}
	})
	mayDelete := func(lines string) func(*scene) any {
		return func(s *scene) any {
			err := s.checkChangeDeletes(s.ctx, &taskLines{text: lines})
			return valueOr(s.task.Spares == "", err)
		}
	}
	sceneRows{
		{"own copies", nil, true},
		{"other objects", func(s *scene) { s.task.Changes.OnlyOwn = false }, false},
		{"a directory", func(s *scene) { s.sides[theSrc].mem.Caps.ExactModTime = true }, false},
		{"the listing fails", theSrc.fails("list"), false},
		{"the bucket is not confirmed", func(s *scene) { s.job.Source = uncheckable{s.sides[theSrc].mem} }, false},
	}.check(t, shared, mayDelete(changed))
	sceneRows{{"a sample", nil, false}}.check(t, shared, mayDelete(changed+sample))
}

// uncheckable is a store whose Check fails.
type uncheckable struct{ *memstore.Store }

func (uncheckable) Check(context.Context) (time.Time, error) { return time.Time{}, errInScene }
