package report

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestProofOfARecord(t *testing.T) {
	copied := func(sent string) record.Record { return record.Record{Outcome: record.Copied, Size: 1, Sent: sent} }
	evidence := &record.Evidence{Sums: map[string]string{"md5": "00"}}
	for name, c := range map[string]struct {
		record record.Record
		want   Proof
	}{
		"read back":       {copied(record.CheckReadBack.With("md5")), Proof{ReadBack: 1}},
		"both sides read": {copied(record.CheckReadBoth.With("md5")), Proof{ReadBack: 1}},
		"stored checksum": {copied("md5"), Proof{Checksum: 1}},
		"content":         {copied(record.CheckContent.Text()), Proof{Checksum: 1}},
		"link":            {copied(record.CheckLinkTarget.Text()), Proof{Empty: 1}},
		"only the size":   {copied(record.CheckSize.Text()), Proof{Unchecked: 1}},
		"empty and lossy": {record.Record{Outcome: record.Copied, Lost: []string{"tag"}}, Proof{Empty: 1, Lossy: 1}},
		"skipped":         {record.Record{Outcome: record.Skipped, Size: 1}, Proof{Existing: 1}},
		"hashed earlier":  {record.Record{Outcome: record.Filtered, Size: 1, Evidence: evidence}, Proof{Hashed: 1}},
		"filtered":        {record.Record{Outcome: record.Filtered}, Proof{LeftOut: 1}},
		"failed":          {record.Record{Outcome: record.Failed}, Proof{Missing: 1}},
		"changed":         {record.Record{Outcome: record.Changed}, Proof{Missing: 1}},
		"extra":           {record.Record{Outcome: record.Extra}, Proof{}},
	} {
		var got Proof
		got.add(record.Group{Record: &c.record, Count: 1})
		if got != c.want {
			t.Errorf("%s: add() counted %+v, want %+v", name, got, c.want)
		}
	}
}
