//go:build integration

package oracle

import "testing"

func TestJudgeChecksCarriedEvidence(t *testing.T) {
	const md5Of22 = "b6d767d2f8ed5d21a44b0e5886680cb9"
	for name, c := range map[string]struct {
		sum, etag string
		pass      uint64
		breaches  int
	}{
		"true":           {md5Of22, "", 1, 0},
		"other checksum": {"c4ca4238a0b923820dcc509a6f75849b", "", 1, 1},
		"other ETag":     {md5Of22, "x", 1, 1},
		"no pass":        {md5Of22, "", 0, 1},
	} {
		s := newStory(t)
		s.skipped.Evidence = &Evidence{Pass: c.pass, At: s.Began, Sums: map[string]string{"md5": c.sum}, ETag: c.etag}
		if got := Judge(s.Pass); len(got) != c.breaches {
			t.Errorf("%s: Judge() = %v, want %d breaches", name, got, c.breaches)
		}
	}
}
