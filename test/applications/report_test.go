//go:build integration && linux

package applications

import (
	"encoding/json"
	"slices"

	"github.com/bucketbrigade/brigade/test/oracle/migration"
)

// report is what the signed report states about the migration.
type report struct {
	Answer    string
	Concerns  []struct{ Code string }
	Leftovers []struct {
		Code, Cause string
		Buckets     []string
	}
}

// readReport verifies and reads migration.html.
func (s *site) readReport() report {
	s.t.Helper()
	s.operator.run("brigade verify-report migration.html --json >verified.json")
	var r report
	must(s.t, json.Unmarshal([]byte(s.operator.run("jq -ce '.statement.migration | del(.leftovers[]?.text)' verified.json")), &r))
	return r
}

// leftovers returns one entry for each bucket and each thing that is known to stay behind in it.
func (r report) leftovers() (list []migration.Leftover) {
	for _, l := range r.Leftovers {
		if l.Cause == "unknown" || l.Cause == "pending" {
			continue
		}
		for _, bucket := range l.Buckets {
			list = append(list, migration.Leftover{Code: l.Code, Cause: l.Cause, Bucket: bucket})
		}
	}
	return list
}

// codes returns the codes of a bucket's leftovers.
func (r report) codes(bucket string) (codes []string) {
	for _, l := range r.leftovers() {
		if l.Bucket == bucket {
			codes = append(codes, l.Code)
		}
	}
	return codes
}

func (r report) lists(bucket, code string) bool { return slices.Contains(r.codes(bucket), code) }
