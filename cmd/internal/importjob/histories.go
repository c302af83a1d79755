package importjob

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/transfer/history"
)

// adviseHideNewer prints the command that finishes the histories whose current entry may be another client's.
func (c *console) adviseHideNewer(p *render.Printer, failures []client.KeyError) {
	if slices.ContainsFunc(failures, func(e client.KeyError) bool { return strings.Contains(e.Reason, history.HideNewerRemedy) }) {
		p.Line("")
		p.Line("if the source is correct and should hide the newer entries, run %s", c.CommandWith("--set", "migration.hide_newer=true"))
	}
}
