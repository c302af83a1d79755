package render

import (
	"math"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// comparedText describes how matching objects were compared. It must not claim that their contents
// are identical if the verify mode did not check that.
func (r *Report) comparedText() string {
	switch r.Verify {
	case "", "checksum":
		return checksumText(r.compared())
	case "reread":
		return " and identical; every byte was read from the source and the destination"
	case "headers":
		return " with the same size and headers, and not older than at the source; content was not compared (verify: headers)"
	case "size":
		return " with the same size; content was not compared (verify: size)"
	case "none":
		return "; neither size nor content was compared (verify: none)"
	}
	if r.Summary != nil && r.Summary.Reread == 0 {
		return " with no differences in the listings; the sample was empty (verify: " + r.Verify + ")"
	}
	return " with no differences in the listings; content was compared for a sample (verify: " + r.Verify + ")"
}

// printSample prints the sample size of a sampling verify job, and what the sample implies about
// the other objects.
func (r *Report) printSample(p *Printer) {
	if r.Type != fsm.TypeVerify || !strings.HasPrefix(r.Verify, conf.SamplePrefix) || r.Summary == nil {
		return
	}
	c := r.Job.Objects
	all, read := c.Skipped+c.Failed, r.Summary.Reread
	if all == 0 {
		return
	}
	p.Line("")
	p.Line("sample: %s of %s read from the source and the destination", humanize.Comma(read), display.Plural(all, "object was", "objects were"))
	if text := confidence(read, all); r.Classes[audit.ClassDiffers] == 0 && text != "" {
		p.Line("  %s", text)
	}
}

// confidence explains what can be concluded from a sample that contained no corrupt objects. It
// returns "" if every object was read.
func confidence(read, all int64) string {
	oneIn := detectableRarity(read)
	switch {
	case read >= all:
		return ""
	case read == 0:
		return "No content was compared; use a larger sample percentage."
	case oneIn < 2:
		return "This sample is too small to say much about the other objects; use a larger percentage."
	}
	return "If 1 in " + humanize.Comma(oneIn) + " objects were corrupted, this sample would detect it with 95% probability."
}

// detectableRarity returns the largest N such that, if 1 in N objects is corrupt, a sample of n
// objects contains a corrupt one with a probability of at least 95%. The result is rounded down to
// two significant digits.
func detectableRarity(n int64) int64 {
	if n < 1 {
		return 0
	}
	oneIn := 1 / -math.Expm1(math.Log(0.05)/float64(n))
	unit := math.Pow(10, max(0, math.Floor(math.Log10(oneIn))-1))
	return int64(math.Floor(oneIn/unit) * unit)
}
