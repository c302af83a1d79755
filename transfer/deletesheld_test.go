package transfer

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestShareIsOfWhatWasThere: what a pass has just copied is no part of what the destination held, and what is overwritten is.
func TestShareIsOfWhatWasThere(t *testing.T) {
	for name, pair := range map[string][2]testStore{"stores": {memstore.New(), memstore.New()}, "disks": {memstore.NewDisk(), memstore.NewDisk()}} {
		t.Run(name, func(t *testing.T) {
			d := newDeleteBench(t, pair[0], pair[1], "b")
			for i := range 40 {
				d.put(d.src, fmt.Sprintf("new/%d", i))
			}
			d.put(d.src, "changed")
			before := d.old.AddDate(-1, 0, 0)
			d.dst.Set("changed", []byte("as it was"), func(o *store.Object) { o.ModTime, o.Written = before, before })
			d.pass()
			if c := d.totals; c.Copied+c.Skipped != 43 || c.ToDelete != 1 || c.Held != 3 {
				t.Errorf("the destination held 3 objects besides the one to be deleted: %+v", c)
			}
		})
	}
}

// TestShareAfterTakeover: a backup proves that the destination held an object before the task's last holder overwrote it.
func TestShareAfterTakeover(t *testing.T) {
	d := newAsideBench(t, memstore.New())
	d.apply(&Task{ID: 800, Kind: Scan})
	d.put(d.dst, d.job.backupFolder("old/", 1)+"z")
	later := d.job.PassStart.Add(time.Minute)
	d.dst.Set("z", []byte("new"), func(o *store.Object) { o.ModTime, o.Written = later, later })
	task := d.todo[0]
	task.Takeover = true
	d.apply(&task)
	if c := d.totals; c.Recovered != 1 || c.Held != 1 {
		t.Errorf("totals = %+v, want Recovered 1 and Held 1", c)
	}
}
