//go:build integration

package transfer

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/keylist"
)

// askedText is a list whose every reading asks the task for parts.
type askedText struct {
	keylist.Text
	ask func()
}

func (t askedText) Open(ctx context.Context, version string, off int64) (io.ReadCloser, error) {
	t.ask()
	return t.Text.Open(ctx, version, off)
}

// TestHeavyListScansCountOnce works through lists in which some keys are not at the source, with scans that are split, yield, stop
// and are taken over at random: every line is counted once.
func TestHeavyListScansCountOnce(t *testing.T) {
	splits := 0
	for seed := range uint64(5) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			const keys = 1500
			fillStore(src, keys, seed)
			lines := []string{}
			for key, o := range src.Objects {
				line := keylist.EncodeKey(key)
				if o.Size%2 == 0 {
					line += fmt.Sprintf("\t%d", o.Size)
				}
				lines = append(lines, line)
			}
			const missing = 120
			for i := range missing {
				lines = append(lines, fmt.Sprintf("not/there %d", i))
			}
			rnd := rand.New(rand.NewPCG(seed, 5))
			rnd.Shuffle(len(lines), func(i, j int) { lines[i], lines[j] = lines[j], lines[i] })
			for i := range lines {
				lines[i] += []string{"\n", "\r\n", "\n\n", "\n# a comment\r\n"}[rnd.IntN(4)]
			}
			src.Set("not/listed", []byte("stays"))
			b := newSplitBench(t, src, dst, seed)
			b.job.CutObjects = 70
			b.yields = int(seed)
			b.job.List = &keylist.List{Text: askedText{pack(t, b.n.Spool, "\xef\xbb\xbf"+strings.Join(lines, "")), b.ask}}
			b.every = 1
			if sum, err := b.job.List.Check(t.Context(), t.TempDir()); err != nil || sum.Lines != keys+missing {
				t.Fatalf("List.Check() = %+v, %v, want %d lines", sum, err, keys+missing)
			}
			b.next++
			b.todo = append(b.todo, Task{ID: b.next, Kind: Scan})
			b.run()
			c := b.totals
			if c.Listed != keys+missing || c.Copied != keys || c.Vanished != missing {
				t.Errorf("totals = %+v, want %d listed, %d copied and %d vanished", c, keys+missing, keys, missing)
			}
			text := strings.Join(lines, "")
			all, comments := int64(strings.Count(text, "\n")), int64(strings.Count(text, "# a comment"))
			if c.Lines != all || c.Comments != comments || c.Blanks != all-comments-c.Listed {
				t.Errorf("the pass counted %+v, want %d lines with %d comments, and the rest keys or blank", c, all, comments)
			}
			if dst.Data("not/listed") != nil || len(dst.Objects) != keys {
				t.Errorf("%d objects at the destination", len(dst.Objects))
			}
			src.Remove("not/listed")
			b.equal(src, dst)
			splits += b.splits[Scan]
			// The next pass finds everything there.
			b.again()
			b.next++
			b.todo = append(b.todo, Task{ID: b.next, Kind: Scan})
			b.run()
			// What a task that was taken over finds equal counts as recovered: for this bench every pass began long ago.
			if c := b.totals; c.Skipped+c.Recovered != keys || c.Vanished != missing || c.Copied != c.Recovered || c.BytesMoved != 0 {
				t.Errorf("second pass: %+v", c)
			}
		})
	}
	if t.Logf("splits of scans: %d", splits); splits == 0 {
		t.Error("no scan was split")
	}
}
