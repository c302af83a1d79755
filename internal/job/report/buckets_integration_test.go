//go:build integration

package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestHeavyStatementListsFiveThousandBucketsWithinItsLimits(t *testing.T) {
	buckets := make([]client.Bucket, 5000)
	for i := range buckets {
		name := fmt.Sprintf("%063d", i)
		buckets[i] = client.Bucket{Name: name, Destination: "x" + name[1:], State: fsm.BucketFailed, Reason: name + strings.Repeat(`";=<`, 100)}
	}
	for _, format := range []string{CSV, HTML} {
		v := verified(t, parentReport(t, format, fsm.Failed, buckets))
		if !v.OK {
			t.Fatalf("%s: Verify() has problems %q, want none", format, v.Problems)
		}
		named := 0
		for _, g := range v.Statement.Buckets.Groups {
			named += len(g.Names)
		}
		if named != len(buckets) {
			t.Errorf("%s: the statement names %d buckets, want %d", format, named, len(buckets))
		}
	}
}
