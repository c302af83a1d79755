package localcmd

import (
	"bufio"
	"os"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// warnLosses warns about losses that the user had no reason to expect, if --quiet hides the report.
func (c *console) warnLosses(result *localrun.Result) {
	switch j, lost := result.Job, result.Summary.Lost; {
	case !c.flags.quiet:
	case j.Limits.Move: // Any other loss keeps the source, or has been accepted.
		spec, _ := job.DecodeSpec(j) // The pass has run with this spec.
		accepted := (&transfer.MoveOptions{AcceptLoss: spec.Move.AcceptLoss}).Accepts(store.LossUnknownHeader)
		if lost[store.LossUnknownHeader] > 0 && j.Counts.Moved > 0 && !accepted {
			c.Warnf("moved objects may have lost a header that the server hides; for details, see %s", result.LossesFile)
		}
	case lost["tag"]+lost["website redirect"] > 0 && listsUnexpectedLoss(result.LossesFile):
		c.Warnf("the destination did not store some objects' tags or redirects; for details, see %s", result.LossesFile)
	}
}

// listsUnexpectedLoss reports whether the named file lists tags or a redirect that were rejected.
func listsUnexpectedLoss(name string) bool {
	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // nothing was written
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if reasoncode.IsRejectedProperty(lines.Text()) {
			return true
		}
	}
	return false
}
