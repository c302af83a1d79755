package versions

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// versitygw dates a marker from the moment at which it is superseded. That follows the arrival of the
// new version's content, and may fall in the next second.
func TestTimeOfASupersededMarkerProvesNoOrder(t *testing.T) {
	marker := store.Version{ID: "01HZX3K3JA3A40Q24D3J59X1W5", Marker: true}
	version := store.Version{ID: "01HZX3K3JX3A40Q24D3J59X1W5", Latest: true}
	version.ModTime = Written(&version).Truncate(time.Second)
	marker.ModTime = version.ModTime.Add(time.Second + time.Millisecond)
	if entries := []store.Version{marker, version}; !mayBeGrouped(entries) {
		t.Errorf("mayBeGrouped(%+v) = false, want true", entries)
	}
}

func TestOrderOfAPage(t *testing.T) {
	type page = []store.Version
	entry := func(id string, second int64) store.Version {
		return store.Version{ID: id, Object: store.Object{ModTime: time.Unix(second, 0)}}
	}
	marker := func(id string, second int64) store.Version {
		return store.Version{ID: id, Object: entry(id, second).Object, Marker: true}
	}
	latest := func(v store.Version) store.Version {
		v.Latest = true
		return v
	}
	order := func(entries page) string {
		ordered, err := new(client).order(t.Context(), entries, "")
		if errors.Is(err, ErrUntrusted) {
			return "untrusted"
		}
		var ids []string
		for _, v := range ordered {
			ids = append(ids, v.ID)
		}
		return strings.Join(ids, " ")
	}
	for name, c := range map[string]struct {
		page []store.Version
		want string
	}{
		"in order":                             {page{latest(entry("b", 2)), entry("a", 1)}, "b a"},
		"no latest entry":                      {page{entry("b", 2), entry("a", 1)}, "untrusted"},
		"two latest entries":                   {page{latest(entry("b", 2)), latest(entry("a", 1))}, "untrusted"},
		"latest after a null version":          {page{latest(entry("null", 2)), latest(entry("a", 1))}, "untrusted"},
		"old null version":                     {page{latest(entry("a", 2)), entry("null", 1)}, "a null"},
		"null version in the same second":      {page{latest(entry("a", 1)), entry("null", 1)}, "a null"},
		"misplaced null version":               {page{latest(entry("b", 3)), entry("a", 1), entry("null", 2)}, "b null a"},
		"misplaced current null version":       {page{latest(entry("a", 1)), latest(entry("null", 2))}, "null a"},
		"old null version claims to be latest": {page{latest(entry("a", 2)), latest(entry("null", 1))}, "a null"},
		"both claim it in the same second":     {page{latest(entry("a", 1)), latest(entry("null", 1))}, "untrusted"},
		"a third claim after it":               {page{latest(entry("b", 2)), latest(entry("a", 1)), latest(entry("null", 3))}, "untrusted"},
		"a third claim before it":              {page{latest(entry("b", 3)), latest(entry("a", 2)), latest(entry("null", 1))}, "untrusted"},
		"redated marker":                       {page{latest(marker("a", 1)), entry("null", 2)}, "a null"},
		"redated null marker":                  {page{latest(entry("a", 1)), marker("null", 2)}, "a null"},
		"markers are listed first":             {page{marker("a", 1), latest(entry("b", 2))}, "b a"},
	} {
		if got := order(c.page); got != c.want {
			t.Errorf("%s: order = %v, want %v", name, got, c.want)
		}
	}
}
