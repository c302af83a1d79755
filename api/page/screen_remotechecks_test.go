package page

import (
	"reflect"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
)

func TestChecksGiveEachReasonOnce(t *testing.T) {
	bucket := &client.Message{Code: "probe.name_bucket", Text: "name a bucket, as in NAME:BUCKET"}
	fix := &client.Message{Code: "probe.or", Text: bucket.Text + ", or ask", Args: []*client.Message{bucket, {Text: "ask"}}}
	got := checkRows(english, []client.RemoteCheck{
		{Name: "a", Status: "failed", Detail: "denied", Fix: fix.Text, FixMessage: fix},
		{Name: "b", Status: "failed", Detail: "denied"},
		{Name: "c", Status: "skipped", Detail: bucket.Text, Message: bucket},
		{Name: "d", Status: "skipped", Detail: "no proxy"},
		{Name: "e", Status: "skipped", Detail: bucket.Text, Message: bucket},
	})
	want := []checkRow{
		{[]string{"a"}, "failed", "denied", "enter a bucket, or ask"}, {[]string{"b"}, "failed", "denied", ""},
		{[]string{"c", "e"}, "skipped", "enter a bucket", ""}, {[]string{"d"}, "skipped", "no proxy", ""},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("checkRows() = %q, want %q", got, want)
	}
}
