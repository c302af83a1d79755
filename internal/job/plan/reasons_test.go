package plan

import (
	"strconv"
	"testing"

	"github.com/bucketbrigade/brigade/conf"
)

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
