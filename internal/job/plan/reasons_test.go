package plan

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/conf"
)

func TestForecastJSONKeepsReleasedReasons(t *testing.T) {
	f := &Forecast{Why: Reasons{"filtered: symlink": 2}}
	got, err := json.Marshal(f)
	if want := `"why":{"left out: symlink":2}`; err != nil || !strings.Contains(string(got), want) {
		t.Errorf("Marshal() = %s, %v; want it to contain %s", got, err, want)
	}
	if f.Why["filtered: symlink"] != 2 {
		t.Errorf("Why = %v after Marshal, want it unchanged", f.Why)
	}
}

func TestCopyReasonsSurviveMerging(t *testing.T) {
	newCopy := func() *forecaster { return newForecaster(conf.New("j"), "s3://a/", "s3://b/", capacity{}) }
	total, bucket := newCopy(), newCopy()
	bucket.countReason("filtered: symlink")
	for i := range 2 * maxReasons {
		bucket.countCopyReason(strconv.Itoa(i))
	}
	total.merge(bucket)
	if got := total.CopyReasons; len(got) != maxReasons-1 || !got["copied: 0"] {
		t.Errorf("CopyReasons = %v, want the %d reasons for copying that Why names", got, maxReasons-1)
	}
}
