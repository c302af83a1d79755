//go:build integration && nightly

package e2e_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/sink"
)

// limitedRun copies a synthetic bucket to a server that counts.
func limitedRun(t *testing.T, bucket, limit string, flags ...string) (*servers.Counted, result) {
	t.Helper()
	source := servers.Count(t, sink.New(sink.Options{}))
	to := servers.Count(t, sink.New(sink.Options{}))
	c := command{env: []string{
		"BRIGADE_SRC_ACCESS_KEY=a", "BRIGADE_SRC_SECRET_KEY=b", "BRIGADE_DST_ACCESS_KEY=a", "BRIGADE_DST_SECRET_KEY=b",
	}}
	at := "?region=us-east-1&path_style=true&endpoint="
	args := append([]string{"import", "s3://" + bucket + "/" + at + source.URL, "s3://to/" + at + to.URL,
		"--set", "limits.bandwidth=" + limit}, flags...)
	return to, c.run(t, args...)
}

// TestBandwidthLimit: an import keeps to its limit and makes use of it, whatever the sizes of its objects.
func TestBandwidthLimit(t *testing.T) {
	parallelInCI(t)
	for _, tc := range []struct {
		name, bucket, limit string
		rate                float64
		bytes               int64
		flags               []string
	}{
		{"small objects", "syn3000-16384", "4M", 4 * mib, 3000 * 16 * kib, nil},
		{"objects of some MiB", "syn12-5000000", "5M", 5 * mib, 12 * 5000000, nil},
		{"one large object", "syn1-100000000", "8M", 8 * mib, 100000000, nil},
		{"few connections", "syn1-100000000", "9M", 9 * mib, 100000000, []string{"--concurrency", "2"}},
		{"a very low limit", "syn4-200000", "64K", 64 * kib, 4 * 200000, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			parallelInCI(t)
			to, r := limitedRun(t, tc.bucket, tc.limit, append(tc.flags, "--json")...)
			if d := r.want(t, 0).document(t); d.Bytes["copied"] != tc.bytes {
				t.Errorf("%d bytes copied, want %d", d.Bytes["copied"], tc.bytes)
			}
			checkRate(t, to, r, tc.bytes, tc.rate)
		})
	}
}
