package file

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestFollowedLinksMayLeadAnywhere: what is behind a link has other names at the source than where it is.
func TestFollowedLinksMayLeadAnywhere(t *testing.T) {
	open := func(links string, role store.Role) store.Destination {
		at, err := store.Parse("file://" + t.TempDir() + links)
		must(t, err)
		d, err := Open(t.Context(), store.Config{Location: at, Role: role})
		must(t, err)
		return d
	}
	to := open("", store.RoleDestination).(store.OverlapChecker)
	for links, want := range map[string]string{"": "", "?links=keep": "", "?links=follow": followedLinks} {
		if how, err := to.Shares(open(links, store.RoleSource)); how != want || err != nil {
			t.Errorf("links %q: Shares() = %q, %v, want %q, nil", links, how, err, want)
		}
	}
}
