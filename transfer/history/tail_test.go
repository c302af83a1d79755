package history

import (
	"cmp"
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// stampingStore accepts any version ID except "invalid".
type stampingStore struct{ *sceneStore }

func (stampingStore) CanStamp(context.Context) (bool, error) { return true, nil }
func (stampingStore) ValidVersionID(id string) bool          { return id != "invalid" }
func (stampingStore) NewVersionID() string                   { return "new" }

func (s stampingStore) NewVersion(_ string, stamp store.VersionStamp) store.VersionWriter {
	s.afterWrite = func(id string) (string, error) {
		s.last().ID = cmp.Or(stamp.ID, id)
		return s.last().ID, nil
	}
	return new(modelWriter)
}

func stamps(s *scene) { s.Stores.Destination = stampingStore{&s.sides[theDst]} }

func TestStampOfTheNextEntry(t *testing.T) {
	shared := stamps
	sceneRows{
		{"first", both("a", ""), store.VersionStamp{ID: "s0", First: true}},
		{"later", both("ab", "a"), store.VersionStamp{ID: "s1"}},
		{"the ID is taken", given(both("a", "a"), theDst.id("s0"), theDst.has("x")), store.VersionStamp{}},
		{"invalid ID", given(both("a", ""), theSrc.id("invalid")), store.VersionStamp{}},
		{"marker that hides a version", given(both("a-", "a"), theSrc.id("invalid")), store.VersionStamp{}},
		{"marker that hides none", given(both("-", ""), theSrc.id("invalid")), store.VersionStamp{ID: "new", First: true}},
		{"the first null version", given(both("ab", "a"), theSrc.isNull), store.VersionStamp{ID: store.NullVersion}},
		{"a second null version", given(both("ab", "a"), theSrc.isNull, theDst.isNull), store.VersionStamp{}},
		{"a version after a null version", given(both("ab", "a"), theDst.isNull), store.VersionStamp{ID: "s1"}},
		{"a copy of another entry has the ID", given(both("ab", "a"), theDst.id("s1")), store.VersionStamp{}},
	}.check(t, shared, func(s *scene) any {
		_, err := s.aligned()
		stamp := s.tail.stamp(s.sides[theSrc].last(), stampingStore{})
		stamp.Time = time.Time{}
		return valueOr(stamp, err)
	})
}

// The listing hides the fractions of a millisecond that another client's entries have.
func TestStampFollowsEntriesOfTheSameMillisecond(t *testing.T) {
	listed := time.UnixMilli(1e12)
	for state, want := range map[record.EntryState]time.Duration{record.EntryCopied: 2, record.EntrySurplus: time.Millisecond} {
		var earlier tail
		for range 2 {
			earlier.add(&record.Entry{State: state, DestinationTime: listed})
		}
		next := &store.Version{Object: store.Object{ModTime: listed}}
		if got := earlier.stamp(next, stampingStore{}).Time.Sub(listed); got != want {
			t.Errorf("after two %s entries, stamp() is %v later than their listed time, want %v", state, got, want)
		}
	}
}

func TestCopyKeepsItsID(t *testing.T) {
	shared := given(stamps, both("a", ""))
	sceneRows{
		{"version", nil, "s0"},
		{"null version", theSrc.isNull, store.NullVersion},
	}.check(t, shared, func(s *scene) any {
		_, err := s.finished()
		return valueOr(s.sides[theDst].last().ID, err)
	})
}

func TestMayOmitMarker(t *testing.T) {
	shared := both("a", "a")
	sceneRows{
		{"new IDs", nil, true},
		{"same IDs", theDst.id("s0"), false},
		{"null versions", given(theSrc.isNull, theDst.isNull), true},
	}.check(t, shared, func(s *scene) any {
		both("-", "-")(s)
		_, err := s.aligned()
		return valueOr(s.tail.mayOmitMarker(), err)
	})
}

func TestTailAfterItsEntries(t *testing.T) {
	type summary struct {
		paired, stored                          int64
		visible, diverged, hasNull, hasVersions bool
	}
	version := record.Entry{State: record.EntryPresent, DestinationID: "d"}
	null := record.Entry{State: record.EntryCopied, DestinationID: store.NullVersion}
	marker := record.Entry{State: record.EntryPresent, DestinationID: "m", Marker: true}
	surplus := record.Entry{State: record.EntrySurplus, DestinationID: "x"}
	omitted := record.Entry{State: record.EntryOmitted, Marker: true}
	for name, c := range map[string]struct {
		entries []record.Entry
		want    summary
	}{
		"a version":         {[]record.Entry{version}, summary{paired: 1, stored: 1, visible: true, hasVersions: true}},
		"a null version":    {[]record.Entry{null}, summary{paired: 1, stored: 1, visible: true, hasNull: true}},
		"a marker":          {[]record.Entry{marker}, summary{paired: 1, stored: 1}},
		"a surplus version": {[]record.Entry{surplus}, summary{stored: 1, visible: true, diverged: true, hasVersions: true}},
		"an omitted marker": {[]record.Entry{omitted}, summary{paired: 1}},
		"hidden versions":   {[]record.Entry{null, surplus, marker}, summary{paired: 2, stored: 3, hasNull: true, hasVersions: true}},
	} {
		var end tail
		for _, e := range c.entries {
			end.add(&e)
		}
		if got := (summary{end.paired, end.stored, end.visible, end.diverged, end.hasNull, end.hasVersions}); got != c.want {
			t.Errorf("%s: add() leaves %+v, want %+v", name, got, c.want)
		}
	}
}

// The server orders a history by time, so a copy with an earlier time would not become current.
func TestTimeOfTheNextEntry(t *testing.T) {
	for name, c := range map[string]struct {
		stored       []time.Time
		source, want time.Time
	}{
		"later":             {[]time.Time{hour(1)}, hour(2), hour(2)},
		"earlier":           {[]time.Time{hour(1)}, hour(0), hour(1).Add(time.Millisecond)},
		"the same time":     {[]time.Time{hour(0), hour(1)}, hour(1), hour(1).Add(1)},
		"the third with it": {[]time.Time{hour(1), hour(1).Add(1)}, hour(1), hour(1).Add(2)},
		"no time":           {[]time.Time{hour(1)}, time.Time{}, time.Time{}},
	} {
		var end tail
		for _, at := range c.stored {
			end.add(&record.Entry{State: record.EntryCopied, DestinationTime: at})
		}
		v := &store.Version{Object: store.Object{ModTime: c.source}}
		if got := end.stamp(v, stampingStore{}).Time; !got.Equal(c.want) {
			t.Errorf("%s: stamp().Time = %v, want %v", name, got, c.want)
		}
	}
}

// ignoringStore turns out to assign its own IDs and times.
type ignoringStore struct{ stampingStore }

func (ignoringStore) CanStamp(context.Context) (bool, error) { return false, nil }
