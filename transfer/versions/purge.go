package versions

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxTemporaryEntries is the number of entries that RemoveTemporary lists. Only repeated writes give
// a temporary object more than one.
const maxTemporaryEntries = 100

// RemoveTemporary removes all versions and delete markers of one of Brigade's own temporary objects.
// An ordinary deletion would leave its version behind, and add a marker. If the store cannot remove
// versions, the error matches errors.ErrUnsupported.
func RemoveTemporary(ctx context.Context, s store.Source, key string) error {
	lister, lists := s.(store.VersionSource)
	remover, removes := s.(store.VersionRemover)
	if !lists || !removes {
		return errors.ErrUnsupported
	}
	if !store.IsTemporary(key) {
		return fmt.Errorf("%q is not a temporary object", key)
	}
	page, err := lister.ListVersions(ctx, store.VersionQuery{Prefix: key, Max: maxTemporaryEntries})
	if err != nil {
		return err
	}
	found := false
	for _, v := range page.Entries {
		if v.Key != key {
			continue
		}
		found = true
		if err := remover.RemoveVersion(ctx, key, v.ID); err != nil {
			return err
		}
	}
	if !found {
		return fmt.Errorf("no version of %q is listed", key)
	}
	return nil
}
