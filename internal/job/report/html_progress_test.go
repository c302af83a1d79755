package report

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// Large objects that share a bandwidth limit all finish at about the same time.
func TestTimeChartInventsNoPeak(t *testing.T) {
	start := time.Unix(1e9, 0).UTC()
	end := start.Add(24 * time.Second)
	sums := newAggregator(start, end)
	for _, at := range []time.Time{start.Add(12 * time.Second), end, end} {
		sums.addRecord(&record.Record{Outcome: record.Copied, Size: 80e6, At: at})
	}
	p := newPageData(&Statement{Started: start, Finished: end, Sums: sums.Sums}, "", nil)
	var out strings.Builder
	if err := passPage(English).Execute(&out, p); err != nil {
		t.Fatal(err)
	}
	for phrase, want := range map[string]bool{
		"in 500ms": false, "10 MB/s on average": true, "by 01:47:00: 1 object, 80 MB": true, "by 01:47:04: 3 objects, 240 MB": true,
	} {
		if got := strings.Contains(out.String(), phrase); got != want {
			t.Errorf("the report contains %q: %v, want %v", phrase, got, want)
		}
	}
}
