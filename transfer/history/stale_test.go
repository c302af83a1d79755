package history

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

type minioStore struct{ *sceneStore }

func (minioStore) Software() string { return store.SoftwareMinIO }

// keepingStore rejects every removal.
type keepingStore struct{ *sceneStore }

func (keepingStore) RemoveVersion(context.Context, string, string) error { return errInScene }

func TestRemoveStale(t *testing.T) {
	toMinIO := func(s *scene) { s.Stores.Destination = minioStore{&s.sides[theDst]} }
	cannotRemove := func(s *scene) { s.Stores.Destination = struct{ store.VersionDestination }{s.Stores.Destination} }
	rejects := func(s *scene) { s.Stores.Destination = keepingStore{&s.sides[theDst]} }
	sceneRows{
		{"restored at the source", both("a", "a-"), 1},
		{"copied marker", both("a-", "a-"), 0},
		{"expired marker", both("b", "a-b"), 0},
		{"beside a surplus version", both("a", "ax-"), 0},
		{"null marker", given(both("a", "a-"), theDst.isNull), 1},
		{"null marker at MinIO", given(both("a", "a-"), theDst.isNull, toMinIO), 0},
		{"another marker at MinIO", given(both("a", "a-"), toMinIO), 1},
		{"no versioning", given(both("a", "a-"), suspended), 1},
		{"null marker without versioning", given(both("a", "a-"), theDst.isNull, suspended), 0},
		{"the store cannot remove it", given(both("a", "a-"), cannotRemove), different},
		{"removed despite an error",
			given(both("a", "a-"), func(s *scene) { s.sides[theDst].removeErr = errInScene }), 1},
		{"the removal is rejected", given(both("a", "a-"), rejects), errInScene},
		{"after a surplus version", both("ab", "ax-b"), 0},
	}.check(t, nil, func(s *scene) any {
		s.aligned()
		_, removed, err := s.RemoveStale(s.ctx)
		return valueOr(removed, err)
	})
}
