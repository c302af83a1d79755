package localcmd

import (
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/internal/render"
)

// adviseHideNewer prints the command that finishes the histories whose current entry may be another client's.
func (c *console) adviseHideNewer(p *render.Printer, failures []client.KeyError) {
	isNewer := func(e client.KeyError) bool { return reasoncode.OfObject(e.Reason).Has(reasoncode.NewerEntry) }
	if slices.ContainsFunc(failures, isNewer) {
		p.Line("")
		p.Line("if the source is correct and should hide the newer entries, run %s", c.CommandWith("--set", "migration.hide_newer=true"))
	}
}
