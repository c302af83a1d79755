package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestFindOutdated(t *testing.T) {
	// The objects are from d.old. The pass began 30 minutes later, and was resumed after an hour.
	const began, paused = 30 * time.Minute, 40 * time.Minute
	write := func(d *deleteBench, s *memStore, key, content string) {
		s.set(key, []byte(content), func(o *store.Object) { o.ModTime, o.Written = d.old.Add(paused), d.old.Add(paused) })
	}
	for name, c := range map[string]struct {
		change      func(d *deleteBench)
		copy, check string // the outdated key, or ""
	}{
		"unchanged":              {func(*deleteBench) {}, "", ""},
		"compare always":         {func(d *deleteBench) { d.job.Compare = "always" }, "", ""},
		"created":                {func(d *deleteBench) { d.put(d.src, "new") }, "new", "new"},
		"rewritten":              {func(d *deleteBench) { write(d, d.src, "z", "content of Z") }, "z", "z"},
		"copy rewritten":         {func(d *deleteBench) { write(d, d.dst, "z", "content of Z") }, "z", "z"},
		"copy deleted":           {func(d *deleteBench) { d.dst.remove("z") }, "z", "z"},
		"deleted":                {func(d *deleteBench) { d.src.remove("z") }, "z", "z"},
		"deleted, only planning": {func(d *deleteBench) { d.src.remove("z"); d.job.Deletes.Apply = false }, "", "z"},
		"kept by update":         {func(d *deleteBench) { write(d, d.dst, "z", "theirs"); d.job.Update = true }, "", "z"},
	} {
		for kind, want := range map[string]string{TypeCopy: c.copy, TypeVerify: c.check} {
			t.Run(name+" "+kind, func(t *testing.T) {
				forStorePairs(t, func(t *testing.T, from, to testStore) {
					d := newDeleteBench(t, from, to)
					d.job.Type = kind
					c.change(d)
					key, found, err := d.n.FindOutdated(t.Context(), d.job, d.old.Add(began))
					if key != want || found != (want != "") || err != nil {
						t.Errorf("FindOutdated() = %q, %v, %v, want the key %q", key, found, err, want)
					}
					reads := d.src.count("stat") + d.dst.count("stat") + d.src.count("open") + d.dst.count("open")
					if name == "unchanged" && reads > 0 {
						t.Errorf("FindOutdated sent %d requests for single objects, want none", reads)
					}
				})
			})
		}
	}
}

func TestPassAfterAnOutdatedOneDoubtsItsWrites(t *testing.T) {
	d := newDeleteBench(t, newMemDisk(), newMemStore())
	d.job.PrevStart, d.job.PrevEnd = d.old.Add(30*time.Minute), d.old.Add(50*time.Minute)
	d.dst.set("z", []byte("content of Z"), func(o *store.Object) { o.ModTime = d.old.Add(40 * time.Minute) })
	d.job.FollowOutdated(d.job.PrevStart)
	d.pass()
	d.has("z", "content of z")
}

func TestFindOutdatedReadsUndatedCopies(t *testing.T) {
	for content, want := range map[string]bool{"content of z": false, "content of Z": true} {
		d := newDeleteBench(t, newMemStore(), newSilentStore())
		d.dst.set("z", []byte(content), func(o *store.Object) { o.ModTime = d.old.Add(40 * time.Minute) })
		if _, found, err := d.n.FindOutdated(t.Context(), d.job, d.old.Add(30*time.Minute)); found != want || err != nil {
			t.Errorf("FindOutdated() with the copy %q = %v, %v, want %v", content, found, err, want)
		}
	}
}
