package file

import (
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestListingReadsPagesAheadOnceItsCallerReadsOn(t *testing.T) {
	dir := t.TempDir()
	for i := range 2*pageSize + 1 {
		write(t, dir, fmt.Sprintf("%04d", i))
	}
	d := open(t, dir, store.RoleDestination)
	for name, c := range map[string]struct {
		opts store.ListOptions
		want [2]bool // after the first page and the second
	}{
		"a whole listing":       {store.ListOptions{Whole: true}, [2]bool{true, true}},
		"a scan's destination":  {store.ListOptions{}, [2]bool{false, true}},
		"the range of a task":   {store.ListOptions{First: 100}, [2]bool{}},
		"a search for few keys": {store.ListOptions{Page: 10}, [2]bool{}},
	} {
		l := d.List(c.opts).(*lister)
		var got [2]bool
		for i := range got {
			_, err := l.Next(t.Context())
			must(t, err)
			got[i] = l.pages != nil
		}
		must(t, l.Close())
		if got != c.want {
			t.Errorf("%s: reads pages ahead = %v, want %v", name, got, c.want)
		}
	}
}
