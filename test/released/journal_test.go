package released

import (
	"os"
	"path/filepath"
	"time"
)

// checkJournal checks the scenarios journal and imports-journal; see make/journal.go. The source of one
// unrecorded copy is replaced by an object that is older than the copy, and that of another is deleted.
// Without the journal, the migration would keep both copies as an application's objects.
func (o *opened) checkJournal() {
	killed := o.refreshJournal()
	from, to := o.store.Buckets.Ends("noted")
	o.must("", from.Put(time.Since(killed)+longAgo/2, Objects{"a": "edited"}))
	o.must("", from.Delete("b"))
	o.withHost(func(hostOf func(*opened) host) {
		o.wantCode("the resumed migration", hostOf(o).resumeMigration("noted"), 0)
		o.wantObjects(to, Objects{"a": "edited", "c": "original c"})
	})
}

// refreshJournal sets the times of the journal's files to now, because the program removes old ones. It
// returns the time at which the release wrote them.
func (o *opened) refreshJournal() (written time.Time) {
	o.t.Helper()
	data := "node"
	if o.isLocal() {
		data = "state/jobs/noted"
	}
	files, err := filepath.Glob(filepath.Join(o.dir, data, "journal", "*"))
	if err != nil || len(files) == 0 {
		o.t.Fatalf("%s has no journal: %v", data, err)
	}
	for _, file := range files {
		info, err := os.Stat(file)
		o.must("", err)
		written = info.ModTime()
		o.must("", os.Chtimes(file, time.Now(), time.Now()))
	}
	return written
}
