package compare

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// fat stores times in steps of two seconds, from 1980 on.
type fat struct{ store.Source }

const fatEpoch = 315532800

func (fat) KeptTime(t time.Time) time.Time { return time.Unix(max(t.Unix()&^1, fatEpoch), 0) }

func TestHasTime(t *testing.T) {
	whole, exact := time.Unix(1.7e9, 0), time.Unix(1.7e9, 1)
	for name, c := range map[string]struct {
		disk                 store.Source
		source, mtime, ctime time.Time
		want                 bool
	}{
		"equal":                        {nil, exact, exact, exact, true},
		"truncated by a tool":          {nil, exact, whole, exact, false},
		"truncated by the file system": {nil, exact, whole, whole, true},
		"unknown precision":            {nil, exact, whole, time.Time{}, false},
		"rounded by FAT":               {fat{}, whole.Add(time.Second), whole, whole, true},
		"the next step of FAT":         {fat{}, whole.Add(2 * time.Second), whole, whole, false},
		"clamped by FAT":               {fat{}, time.Unix(-1e10, 0), time.Unix(fatEpoch, 0), whole, true},
	} {
		if got := HasTime(c.disk, &store.Object{ModTime: c.mtime, Written: c.ctime}, c.source, time.Nanosecond); got != c.want {
			t.Errorf("%s: HasTime = %v, want %v", name, got, c.want)
		}
	}
}

func TestRecordedTime(t *testing.T) {
	for text, want := range map[string]time.Time{
		"1700000000":            time.Unix(1.7e9, 0),
		"1700000000.5":          time.Unix(1.7e9, 5e8),
		"-1.5":                  time.Unix(-1, -5e8),
		"200000000000":          time.Unix(2e8, 0),
		"200000000000.0":        time.Unix(2e11, 0),
		"1700000000000000":      time.Unix(1.7e9, 0),
		"1700000000000000000":   time.Unix(1.7e9, 0),
		"-9223372036854775808":  time.Unix(0, -1<<63),
		"1700000000000.5":       {},
		"-1700000000000.5":      {},
		"1.0000000000000000000": {},
		"1.-5":                  {},
		"1.x":                   {},
		"x":                     {},
		"":                      {},
	} {
		got, ok := RecordedTime(&store.Metadata{User: pairs{store.MTimeKey: text}})
		if ok == want.IsZero() || ok && !got.Equal(want) {
			t.Errorf("RecordedTime(%q) = %v, %t; want %v, %t", text, got, ok, want, !want.IsZero())
		}
	}
	if got, ok := RecordedTime(nil); ok {
		t.Errorf("RecordedTime(nil) = %v, want none", got)
	}
}
