package file

import (
	"os"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// A failed chown is ignored only if the file has the wanted owner anyway.
func TestTempFileHasOwner(t *testing.T) {
	d := open(t, t.TempDir(), store.RoleDestination)
	temp, err := d.createTempFile("k", &store.PutOptions{}, false, false)
	must(t, err)
	defer temp.discard()
	uid, gid := os.Geteuid(), os.Getegid()
	for owner, want := range map[store.Owner]bool{
		{UID: uid, GID: gid}: true, {UID: uid + 1, GID: gid}: false, {UID: uid, GID: gid + 1}: false,
	} {
		if got := temp.hasOwner(owner); got != want {
			t.Errorf("hasOwner(%+v) = %t, want %t", owner, got, want)
		}
	}
}
