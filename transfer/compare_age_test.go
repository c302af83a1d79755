package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestObjectThatWasTooYoungIsNotUntouched(t *testing.T) {
	start := time.Unix(1e9, 0)
	src := &store.Object{Key: "a", ModTime: start.Add(-48 * time.Hour)}
	dst := &store.Object{Key: "a", ModTime: start.Add(-time.Hour)}
	for minAge, want := range map[time.Duration]bool{0: true, 24 * time.Hour: true, 72 * time.Hour: false} {
		job := &Job{PassState: PassState{PrevStart: start}, Options: Options{Filter: &filter.Filter{MinAge: filter.Age{Duration: minAge}}}}
		if got := job.untouched(src, dst); got != want {
			t.Errorf("untouched with a minimum age of %v = %v, want %v", minAge, got, want)
		}
	}
}
