package page

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

func TestThroughputChartHasAxesAndValues(t *testing.T) {
	for _, c := range []struct {
		step           time.Duration
		bytes, objects float64
		want           []string
	}{
		{10 * time.Second, 27e6, 12, []string{"0 B/s10 MB/s20 MB/s30 MB/s\n", "0:00:000:00:300:01:00", "0:00:10 · 27 MB/s · 12 objects/s"}},
		{24 * time.Hour, 0, 0.5, []string{"0/s1/s\n", "0:00:0072:00:00", "peak 0.5 objects/s"}},
	} {
		var d client.JobRates
		for i := range 10 {
			at := time.Unix(1e9, 0).Add(time.Duration(i) * c.step)
			d.Rates = append(d.Rates, client.RatePoint{At: at, BytesPerSecond: c.bytes, ObjectsPerSecond: c.objects})
		}
		wantVisible(t, rendered(t, "throughput", drawRates(&d)), c.want...)
	}
}
