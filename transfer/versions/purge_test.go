package versions

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// purgedStore has one version of each of its keys.
type purgedStore struct {
	store.VersionSource
	keys, removed []string
}

func (s *purgedStore) ListVersions(context.Context, store.VersionQuery) (page store.VersionPage, err error) {
	for _, key := range s.keys {
		page.Entries = append(page.Entries, store.Version{Object: store.Object{Key: key}, ID: key})
	}
	return page, nil
}

func (s *purgedStore) RemoveVersion(_ context.Context, _, id string) error {
	s.removed = append(s.removed, id)
	return nil
}

func TestRemoveTemporaryRemovesNothingElse(t *testing.T) {
	const temporary = ".brigade-00000000000000000000000000000000-1.1.tmp"
	for name, c := range map[string]struct {
		key          string
		listed, want []string
	}{
		"beside a longer key": {temporary, []string{temporary, temporary + "x"}, []string{temporary}},
		"not listed":          {temporary, []string{temporary + "x"}, nil},
		"a user's object":     {"data", []string{"data"}, nil},
	} {
		s := &purgedStore{keys: c.listed}
		err := RemoveTemporary(t.Context(), s, c.key)
		if !slices.Equal(s.removed, c.want) || (err == nil) != (c.want != nil) {
			t.Errorf("%s: RemoveTemporary removed %q and returned %v, want %q", name, s.removed, err, c.want)
		}
	}
	readOnly := struct{ store.VersionSource }{new(purgedStore)}
	if err := RemoveTemporary(t.Context(), readOnly, temporary); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("RemoveTemporary in a store that cannot remove versions = %v, want ErrUnsupported", err)
	}
}
