package report

import (
	"os"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestETagMismatchesAreSigned(t *testing.T) {
	copied := &record.Record{Key: "now", Outcome: record.Copied, Reason: record.ETagMismatchReason(true)}
	skipped := &record.Record{Key: "earlier", Outcome: record.Skipped, Evidence: record.EvidenceOf(copied, 1)}
	texts := recordsOf(t, "a", "b")
	for _, r := range []*record.Record{copied, skipped} {
		text, err := record.Append(nil, r)
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, text)
	}
	var file string
	for _, format := range []string{"csv", "parquet", "html"} {
		file = handOver(t, format, signer(t), texts, func(*Statement) {})
		if v := verified(t, file); !v.OK || v.Statement.ETagMismatches != 2 {
			t.Errorf("Verify(%s) = %+v, want an intact report with 2 ETag mismatches", format, v)
		}
	}
	const want = "2 copied although the data does not match"
	if html, err := os.ReadFile(file); !strings.Contains(string(html), want) {
		t.Errorf("the page lacks %q (error %v)", want, err)
	}
	if verified(t, handOver(t, "csv", signer(t), texts, func(s *Statement) { s.ETagMismatches = 1 })).OK {
		t.Error("Verify accepts a statement with 1 ETag mismatch, although its records have 2")
	}
}
