package released

import (
	"encoding/json"
	"maps"
	"strings"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/test/s3op"
)

// checkLocalRecords checks the scenario imports-records; see make/records.go. It tries only accidents,
// and jobs that the user has allowed by a release, so that it holds however narrow the guards are.
func (o *opened) checkLocalRecords() {
	o.useCredentials()
	o.runChecks(map[string]func(*opened){
		"switch":           (*opened).checkSwitch,
		"release":          (*opened).checkRelease,
		"release of a key": (*opened).checkReleasedKey,
		"pruned move":      (*opened).checkPrunedMove,
		"released move":    (*opened).checkReleasedMove,
		"migrated move":    (*opened).checkMigratedMove,
		"evidence":         (*opened).checkEvidence,
	})
}

// syncFreely runs a local sync without a deletion limit, and returns its exit code.
func (o *opened) syncFreely(from, to Bucket) int {
	o.t.Helper()
	return o.exitCode("sync", from.URL(""), to.URL(""), "--yes", "--set", "delete.max_share=100%", "--state-dir", "state")
}

// checkSwitch runs two forgotten jobs. One reads the retired source, and the other wrote to the
// destination before the switch.
func (o *opened) checkSwitch() {
	retired, to := o.store.Buckets.Ends("switched")
	o.wantCode("a sync from the retired source", o.syncFreely(retired, to), 4)
	want := Objects{"a": "edited", "c": "original c", "d": "added"}
	o.wantObjects(to, want)

	earlier, _ := o.store.Buckets.Ends("earlier")
	o.must("", earlier.Delete("b")) // The job wrote b itself, so it might write it again.
	o.wantCode("the sync from before the switch", o.syncFreely(earlier, to), 4)
	o.wantObjects(to, want)
}

func (o *opened) checkRelease() {
	from, to := o.store.Buckets.Ends("released")
	o.wantCode("a sync from the old source", o.syncFreely(from, to), 0)
	o.wantObjects(to, Originals("a", "b", "c"))
}

func (o *opened) checkReleasedKey() {
	from, to := o.store.Buckets.Ends("partly")
	o.wantCode("a sync from the retired source", o.syncFreely(from, to), 4)
	o.wantObjects(to, Objects{"a": "original a", "c": "original c", "d": "added"})
}

func (o *opened) checkPrunedMove() {
	from, to := o.store.Buckets.Ends("pruned")
	o.checkSyncAfterMove(from, to, Originals("a", "b", "c", "d"))
	o.must("", from.Put(0, Objects{"a": "another object with the same key"}))
	o.wantCode("a sync over a moved object", o.syncFreely(from, to), 3)
	o.wantObjects(to, Originals("a", "b", "c", "d"))
}

func (o *opened) checkReleasedMove() {
	from, to := o.store.Buckets.Ends("freed")
	o.checkSyncAfterMove(from, to, Originals("d"))
}

// checkMigratedMove checks that moved objects are protected at the destination of a migration too.
func (o *opened) checkMigratedMove() {
	inbox, _ := o.store.Buckets.Ends("inbox")
	_, archive := o.store.Buckets.Ends("archive")
	o.checkSyncAfterMove(inbox, archive, Originals("a", "b", "c", "d"))
}

// checkSyncAfterMove adds d to a source that a move has emptied, and syncs it.
func (o *opened) checkSyncAfterMove(from, to Bucket, want Objects) {
	o.t.Helper()
	o.must("", from.Put(longAgo, Originals("d")))
	o.wantCode("a sync from the move's source", o.syncFreely(from, to), 0)
	o.wantObjects(to, want)
}

// checkEvidence finishes a migration. It must download nothing that the release has verified, and its
// records must name the pass that copied each object.
func (o *opened) checkEvidence() {
	var downloads atomic.Int64
	o.store.Meet(func(q s3op.Request) Trouble {
		if q.Op == s3op.GetObject && strings.HasPrefix(q.Bucket, "proven-") {
			downloads.Add(1)
		}
		return Trouble{}
	})
	code := localHost{o}.run("migrate", "proven", "--id", "proven", "--set", "task.objects=2", "--final", "-o", "proven.html")
	o.wantCode("migrate --final", code, 0)
	if n := downloads.Load(); n > 0 {
		o.t.Errorf("migrate --final downloaded %d objects, want none", n)
	}

	got, want := map[string]int{}, map[string]int{}
	for i, keys := range ProvenKeys {
		for _, key := range keys {
			want[key] = i + 1
		}
	}
	for line := range strings.Lines(o.must(o.program.Run(0, "ctl", "report", "proven", "--state-dir", "state", "--json"))) {
		var record struct {
			Key      string
			Evidence struct{ Pass int }
		}
		if json.Unmarshal([]byte(line), &record) == nil && record.Key != "" {
			got[record.Key] = record.Evidence.Pass
		}
	}
	if !maps.Equal(got, want) {
		o.t.Errorf("the records have evidence from the passes %v, want %v", got, want)
	}
}
