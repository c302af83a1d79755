package ctl

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/render"
)

// The size includes the buckets without versioning, so it is not the size of the versions.
func TestSignedTotalsOfMixedBuckets(t *testing.T) {
	var out strings.Builder
	printSignedTotals(&render.Printer{W: &out, Brief: true}, &report.Statement{
		Proof: report.Proof{Checksum: 67, Bytes: 185_000, Versions: 4}, Migration: &report.Migration{},
	})
	if got, want := out.String(), "All 67 objects verified (185 kB, including 4 versions)\n"; got != want {
		t.Errorf("printSignedTotals() printed %q, want %q", got, want)
	}
}
