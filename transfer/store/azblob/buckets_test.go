//go:build integration

package azblob

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/azure"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestContainersAreListedInPages(t *testing.T) {
	server := servers.StartAzurite(t)
	want := []string{azure.NewContainer(t, server), azure.NewContainer(t, server), azure.NewContainer(t, server)}
	slices.Sort(want)
	s := openWith(t, place{azurite: server, container: want[0]}.config("", store.RoleSource))
	got, err := s.containers(t.Context(), 2)
	if err != nil || !slices.EqualFunc(got, want, func(b store.Bucket, name string) bool { return b.Name == name }) {
		t.Errorf("containers() = %v, %v, want %q", got, err, want)
	}
}
