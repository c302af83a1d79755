package versions

import (
	"context"
	"errors"
	"slices"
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

// entriesOf returns a history, newest first, with one entry for each letter. The letter is the ID,
// except that "0" is the null version. Upper case makes a delete marker. All entries have the same
// time.
func entriesOf(letters string) (entries []store.Version) {
	for i, letter := range strings.Split(letters, "") {
		v := store.Version{ID: letter, Marker: letter != strings.ToLower(letter), Latest: i == 0}
		if letter == "0" {
			v.ID = store.NullVersion
		}
		v.Key, v.ModTime = "k", time.Unix(1, 0)
		entries = append(entries, v)
	}
	return entries
}

// groupingServer lists the delete markers of each page before its versions.
type groupingServer struct {
	store.VersionSource
	history []store.Version
	loses   string // an ID that is missing from the pages after an ID marker
	minPage int
	err     error
}

func (s groupingServer) ListVersions(_ context.Context, q store.VersionQuery) (store.VersionPage, error) {
	start := slices.IndexFunc(s.history, func(v store.Version) bool { return v.ID == q.IDMarker }) + 1
	if q.IDMarker == store.NullVersion {
		return store.VersionPage{}, errors.New("the null version is no valid marker")
	}
	rest := slices.DeleteFunc(slices.Clone(s.history[start:]), func(v store.Version) bool { return start > 0 && v.ID == s.loses })
	var markers, objects []store.Version
	for _, v := range rest[:min(len(rest), max(q.Max, s.minPage))] {
		if v.Marker {
			markers = append(markers, v)
		} else {
			objects = append(objects, v)
		}
	}
	return store.VersionPage{Entries: append(markers, objects...)}, s.err
}

func TestOrderOfGroupedEntries(t *testing.T) {
	const untrusted, failed = "untrusted", "failed"
	for name, c := range map[string]struct {
		history, after string
		server         groupingServer
		want           string
	}{
		"a version is current":     {history: "aBcD", want: "aBcD"},
		"a marker is current":      {history: "AbCd", want: "AbCd"},
		"a later page":             {history: "aBcDe", after: "a", want: "BcDe"},
		"a null version":           {history: "a0bCd", want: "anullbCd"},
		"an empty page":            {history: "a", after: "a"},
		"the marker is lost":       {history: "aBc", server: groupingServer{loses: "B"}, want: untrusted},
		"the version is lost":      {history: "abC", server: groupingServer{loses: "b"}, want: untrusted},
		"the page size is ignored": {history: "abC", server: groupingServer{minPage: 9}, want: untrusted},
		"a request fails":          {history: "abC", server: groupingServer{loses: "b", err: errors.New(failed)}, want: failed},
	} {
		c.server.history = entriesOf(c.history)
		page, _ := groupingServer{history: c.server.history}.ListVersions(t.Context(), store.VersionQuery{IDMarker: c.after, Max: maxPage})
		ordered, err := newClient(c.server, Options{}).order(t.Context(), page.Entries, c.after)
		got := ""
		for _, v := range ordered {
			got += v.ID
		}
		if errors.Is(err, ErrUntrusted) {
			got = untrusted
		} else if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s: order = %v, want %v", name, got, c.want)
		}
	}
}

func TestMayBeGrouped(t *testing.T) {
	whole, fraction := time.Unix(1, 0), time.Unix(1, 1e6)
	for name, c := range map[string]struct {
		letters       string
		first, second time.Time // of the first two entries
		want          bool
	}{
		"only versions":            {"ab", whole, whole, false},
		"interleaved":              {"AbC", whole, whole, false},
		"the same time":            {"Ab", whole, whole, true},
		"a second later":           {"Ab", whole.Add(time.Second), whole, false},
		"perhaps truncated":        {"Ab", fraction, whole, true},
		"later, with exact times":  {"Ab", fraction.Add(time.Millisecond), fraction, false},
		"the version may be newer": {"Ab", whole, whole.Add(time.Second), true},
	} {
		entries := entriesOf(c.letters)
		entries[0].ModTime, entries[1].ModTime = c.first, c.second
		if got := mayBeGrouped(entries); got != c.want {
			t.Errorf("%s: mayBeGrouped() = %t, want %t", name, got, c.want)
		}
	}
}

func TestDistinct(t *testing.T) {
	if got := distinct(entriesOf("abab")); len(got) != 2 || !got[0].Latest {
		t.Errorf("distinct() = %+v, want the first two entries", got)
	}
}
