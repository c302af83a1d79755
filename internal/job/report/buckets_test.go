package report

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
)

// parentReport writes the report of a parent in the given state. Each bucket has a record for each
// of the keys.
func parentReport(t *testing.T, format string, state fsm.JobState, buckets []client.Bucket, keys ...string) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	about := Statement{Format: Format2, Job: "all", Pass: 1, State: state, Buckets: &Buckets{}, Layout: 1}
	summary, records := NewSummary(&about), NewCollector()
	defer summary.Close()
	defer records.Close()
	add := func(line []byte, err error) {
		must(err)
		must(summary.Add(line))
		must(records.Add(line))
	}
	for i := range buckets {
		add(audit.EncodeBucket(&buckets[i]))
		for _, text := range recordsOf(t, keys...) {
			add(audit.InBucket(buckets[i].Name, text))
		}
	}
	must(summary.State(t.Context(), &about))
	seal, err := Sign(&about, signer(t))
	must(err)
	file := filepath.Join(t.TempDir(), "report."+format)
	must(records.Write(t.Context(), file, format, seal))
	return file
}

func twoBuckets() []client.Bucket {
	return []client.Bucket{
		{Name: "logs", Destination: "new-logs", State: fsm.BucketSucceeded, Created: true, Settings: []client.BucketSetting{
			{Name: "cors", Outcome: fsm.OutcomeNotCopied, Reason: "<script>x</script>;=1+1"},
		}},
		{Name: "logs-2", Destination: "logs-2", State: fsm.BucketSucceeded},
	}
}

func TestParentReportVerifiesInEveryFormat(t *testing.T) {
	for _, format := range Formats() {
		file := parentReport(t, format, fsm.Succeeded, twoBuckets(), oddNames...)
		v := verified(t, file)
		if !v.OK || len(v.Lacks) > 0 {
			t.Fatalf("%s: Verify() has problems %q and lacks %q, want none", format, v.Problems, v.Lacks)
		}
		s := v.Statement
		if b := s.Buckets; b.Total != 2 || b.Created != 1 || b.NotCopied != 1 || s.Sums.found() != int64(2*len(oddNames)) || len(s.Sums.Outcomes) != 2 {
			t.Errorf("%s: the statement has buckets %+v and outcomes %v, want 2 buckets that are not counted as objects", format, b, s.Sums.Outcomes)
		}
		text, _ := os.ReadFile(file)
		if format != Parquet && !bytes.Contains(text, []byte("new-logs")) {
			t.Errorf("%s: the report does not name the destination bucket", format)
		}
		if format == HTML && bytes.Contains(text, []byte("<script>")) || format == CSV && bytes.Contains(text, []byte(";=1")) {
			t.Errorf("%s: the report contains a setting's reason unescaped", format)
		}
	}
}

func TestChangedBucketRowIsDetected(t *testing.T) {
	for name, edit := range map[string]func([]byte) []byte{
		"outcome":     func(b []byte) []byte { return bytes.Replace(b, []byte("not copied"), []byte("copied"), 1) },
		"destination": func(b []byte) []byte { return bytes.Replace(b, []byte("new-logs"), []byte("old-logs"), 1) },
		"removed": func(b []byte) []byte {
			at := bytes.Index(b, []byte("new-logs"))
			return append(b[:bytes.LastIndexByte(b[:at], '\n')+1:at], b[at+bytes.IndexByte(b[at:], '\n')+1:]...)
		},
	} {
		for _, format := range []string{JSONLines, CSV, HTML} {
			file := parentReport(t, format, fsm.Succeeded, twoBuckets(), "a", "b")
			text, _ := os.ReadFile(file)
			if err := os.WriteFile(file, edit(text), 0o600); err != nil {
				t.Fatal(err)
			}
			if v := verified(t, file); v.OK {
				t.Errorf("%s, %s: Verify() accepts the changed report", format, name)
			}
		}
	}
}

func TestParentReportIsIncompleteUnlessEveryBucketSucceeded(t *testing.T) {
	for _, c := range []struct {
		parent fsm.JobState
		child  fsm.BucketState
		found  int64
		want   string
	}{
		{fsm.Failed, fsm.BucketFailed, 2, "1 of 2 buckets failed"},
		{fsm.Succeeded, fsm.BucketQueued, 0, "1 of 2 buckets did not finish"},
		{fsm.Failed, fsm.BucketCanceled, 2, "1 of 2 buckets did not finish"},
		{fsm.Succeeded, fsm.BucketSucceeded, 3, "records are missing for 1 of 2 buckets"},
		{fsm.Failed, fsm.BucketSucceeded, 2, "buckets may be missing"},
	} {
		buckets := twoBuckets()
		buckets[1].State, buckets[1].Found = c.child, c.found
		v := verified(t, parentReport(t, JSONLines, c.parent, buckets, "a", "b"))
		if got := strings.Join(v.Lacks, "; "); !strings.Contains(got, c.want) {
			t.Errorf("parent %s, child %s: Lacks = %q, want %q", c.parent, c.child, got, c.want)
		}
	}
}
