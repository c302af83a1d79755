package localcmd

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/internal/render/plantext"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer"
)

func TestDryRunCountsRefusedApart(t *testing.T) {
	var p plan.DryRun
	for _, k := range []transfer.Preview{{Key: "a", Action: "copy", Size: 1}, {Key: "../b", Action: "copy", Size: 2, Refused: true}} {
		if err := p.Add(k); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	if err := plantext.PrintDryRun(&render.Printer{W: &out}, &p, "copy"); err != nil {
		t.Fatal(err)
	}
	output.Contains(t, "plan", out.String(), "1 object, 1 B would be copied", "1 object would be rejected\n  ../b")
}
