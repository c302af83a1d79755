package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/backlog"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestUpdate: the source's "z" is from d.old, an hour before the pass; times are counted from then.
func TestUpdate(t *testing.T) {
	const minute, same, flipped = time.Minute, "content of z", "content of Z"
	leave := func(d *deleteBench, entry backlog.Entry) {
		var err error
		d.job.Carried, err = LoadBacklog(t.Context(), d.n.Spool, d.job, []backlog.Entry{entry}, func(err error) { t.Error(err) })
		if err != nil {
			t.Fatal(err)
		}
	}
	failed := func(d *deleteBench) {
		data, err := record.Encode([]record.Record{{Key: "z", Outcome: record.Failed}})
		if err != nil {
			t.Fatal(err)
		}
		name, err := d.n.Spool.Put(t.Context(), data)
		if err != nil {
			t.Fatal(err)
		}
		d.job.PrevEnd = d.old.Add(30 * minute)
		leave(d, backlog.Entry{Segment: &Segment{Name: name}, EndLine: 1, Failed: true})
	}
	interrupted := func(d *deleteBench) {
		leave(d, backlog.Entry{Since: d.old})
	}
	dated := func(at time.Duration) func(*deleteBench) {
		return func(d *deleteBench) {
			o := d.dst.Objects["z"]
			if o.Meta.User[store.MTimeKey] = properties.FormatTime(d.old.Add(at)); d.dst.Caps.ExactModTime {
				o.ModTime = d.old.Add(at)
			}
		}
	}
	for name, c := range map[string]struct {
		text         string
		stored, skew time.Duration
		change       func(*deleteBench)
		bucket, disk record.Outcome
	}{
		"newer":                                {"edited", minute, 0, nil, record.Filtered, record.Filtered},
		"newer, of the same size":              {flipped, minute, 0, nil, record.Filtered, record.Filtered},
		"newer and equal":                      {same, minute, 0, nil, record.Skipped, record.Skipped},
		"older":                                {"edited", -minute, 0, nil, record.Copied, record.Copied},
		"older, by a clock that is ahead":      {"edited", minute, 2 * minute, nil, record.Copied, record.Copied},
		"newer, by a clock that is behind":     {"edited", -minute, -2 * minute, nil, record.Filtered, record.Filtered},
		"a late copy of an older version":      {"edited", minute, -2 * minute, dated(-minute), record.Copied, record.Copied},
		"a copy of a newer version":            {"edited", 5 * minute, 0, dated(minute), record.Filtered, record.Filtered},
		"our copy, cut short":                  {"content", minute, 0, dated(0), record.Copied, record.Copied},
		"written by a pass where it failed":    {"garbage", minute, 0, failed, record.Failed, record.Failed},
		"written after a pass where it failed": {"edited", 40 * minute, 0, failed, record.Filtered, record.Filtered},
		"altered in an interrupted pass":       {flipped, minute, 0, interrupted, record.Failed, record.Filtered},
		"cut short in an interrupted pass":     {"content", minute, 0, interrupted, record.Failed, record.Filtered},
		"another's in an interrupted pass":     {"edited", minute, 0, interrupted, record.Filtered, record.Filtered},
	} {
		for to, want := range map[testStore]record.Outcome{memstore.New(): c.bucket, memstore.NewDisk(): c.disk} {
			t.Run(name+" at "+to.Abilities().Scheme, func(t *testing.T) {
				d := newDeleteBench(t, memstore.New(), to)
				d.job.Update, d.job.Skew = true, c.skew
				d.dst.Set("z", []byte(c.text), func(o *store.Object) { o.ModTime, o.Written = d.old.Add(c.stored), d.old.Add(c.stored) })
				if c.change != nil {
					c.change(d)
				}
				d.pass()
				d.said("z", want, map[record.Outcome]string{record.Filtered: KeptNewer, record.Failed: "may be a corrupt copy"}[want])
				if want == record.Copied {
					d.has("z", same)
				} else {
					d.has("z", c.text)
				}
			})
		}
	}
}

// TestUpdateMendsItsOwnCopy: a bucket dates a copy later than its source, and a damaged one is replaced all the same.
func TestUpdateMendsItsOwnCopy(t *testing.T) {
	for _, to := range []testStore{memstore.New(), memstore.Copier{Multipart: memstore.Multipart{Store: memstore.New()}, Limit: 500}} {
		d := newDeleteBench(t, memstore.New(), to)
		d.job.Update = true
		d.dst.Remove("z")
		d.pass()
		meta := d.dst.Objects["z"].Meta
		d.dst.Set("z", []byte("content of Z"), func(o *store.Object) { o.Meta = meta })
		d.again()
		d.pass()
		d.has("z", "content of z")
	}
}

func TestUpdateKeepsWhatArrivesDuringTheCopy(t *testing.T) {
	for _, to := range []testStore{memstore.New(), memstore.NewDisk()} {
		d := newDeleteBench(t, memstore.New(), to)
		d.job.Update = true
		d.dst.Set("z", []byte("stale"), func(o *store.Object) { o.ModTime = d.old.Add(-time.Hour) })
		d.beforePut("z", func() { d.dst.Set("z", []byte("edited")) })
		d.pass()
		d.has("z", "edited")
		d.said("z", record.Filtered, KeptNewer)
	}
}

// TestUpdateTellsInEveryPass: that nobody touched a kept object since the last pass does not make it equal.
func TestUpdateTellsInEveryPass(t *testing.T) {
	d := newDeleteBench(t, memstore.NewDisk(), memstore.New())
	d.job.Update, d.job.PrevStart = true, d.old.Add(30*time.Minute)
	d.dst.Set("z", []byte("content of Z"), func(o *store.Object) { o.ModTime = d.old.Add(time.Minute) })
	d.pass()
	d.said("z", record.Filtered, KeptNewer)
}

// TestUpdateAfterTakeover: what has no recorded time can be the last holder's only if the job was without Update then.
func TestUpdateAfterTakeover(t *testing.T) {
	for edited, want := range map[bool]record.Outcome{false: record.Filtered, true: record.Failed} {
		d := newDeleteBench(t, memstore.New(), memstore.New())
		d.job.Update, d.job.Edited = true, edited
		d.dst.Set("z", []byte("content of Z"))
		d.apply(&Task{ID: 1, Kind: Range, Takeover: true})
		d.said("z", want, "newer")
	}
}
