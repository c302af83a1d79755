package render

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
)

// TestConfidenceHolds holds the sentence to what it says: where one in so many objects is damaged, a sample of that size meets one in 95 of 100 cases, and
// would not if damage were half as frequent.
func TestConfidenceHolds(t *testing.T) {
	for _, n := range []int64{5, 10, 59, 300, 2995, 100_000, 30_000_000} {
		oneIn := detectableRarity(n)
		met := func(share float64) float64 { return 1 - math.Pow(1-share, float64(n)) }
		if oneIn < 1 || met(1/float64(oneIn)) < 0.95 || met(0.5/float64(oneIn)) >= 0.95 {
			t.Errorf("%d objects: 1 in %d, met with %f", n, oneIn, met(1/float64(oneIn)))
		}
	}
}

// TestSampleIsWorded: the report of a sample says how many were read and what that shows, never more.
func TestSampleIsWorded(t *testing.T) {
	for _, c := range []struct {
		name             string
		read, all, other int64
		want, not        string
	}{
		{"large", 3000, 300_000, 0, "sample: 3,000 of 300,000 objects were read from the source and the destination\n  If 1 in 1,000 objects were corrupted, " +
			"this sample would detect it with 95% probability.", ""},
		{"none chosen", 0, 50, 0, "No content was compared", "compared for a sample"},
		{"few", 2, 50, 0, "too small to say much", "95 %"},
		{"all", 50, 50, 0, "sample: 50 of 50 objects", "95 %"},
		{"a damaged one", 3000, 300_000, 1, "sample: 3,000 of 300,000 objects", "95 %"},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := fsm.Job{ID: "j", Type: "verify", State: fsm.Succeeded, Pass: 1, Spec: []byte(`{"version":1,"verify":"sample:1%"}`)}
			j.Counts = fsm.Counts{Listed: c.all, Skipped: c.all - c.other, Failed: c.other}
			if c.other > 0 {
				j.State, j.Classes = fsm.Failed, map[string]int64{audit.ClassDiffers: c.other}
			}
			r := NewReport(&j)
			r.Summary = &audit.Summary{Evidence: client.Evidence{Reread: c.read}}
			var out bytes.Buffer
			if err := r.Write(&out); err != nil {
				t.Fatal(err)
			}
			if text := out.String(); !strings.Contains(text, c.want) || c.not != "" && strings.Contains(text, c.not) {
				t.Errorf("output = %s, want it to contain %q and not %q (if set)", text, c.want, c.not)
			}
		})
	}
}
