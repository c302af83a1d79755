package page

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	zh "github.com/bucketbrigade/brigade/test/chinese"
)

func TestGeneralReason(t *testing.T) {
	for _, c := range []struct{ key, reason, want string }{
		{"a", `put "a": is a directory [request 17A]; retry`, `put "KEY": is a directory; retry`},
		{"photos/a b.jpg", `put "a b.jpg": denied`, `put "KEY": denied`},
		{"d/x", `open "d/x": open /mnt/d/x: I/O error`, `open "KEY": open /mnt/KEY: I/O error`},
		{"a b", `Put "http://h/b/a%20b?partNumber=1": EOF`, `Put "http://h/b/KEY?partNumber=1": EOF`},
		{"\xff\"", `put "\xff\"": denied`, `put "KEY": denied`},
		{"x", `put "x": "x/" is in the way of "xy"`, `put "KEY": "KEY/" is in the way of "xy"`},
		{"x", `StatusCode: 503, RequestID: 7F2, HostID: aB+/=, slow down`, `StatusCode: 503, slow down`},
		{"", `list: "" is invalid`, `list: "" is invalid`},
	} {
		if got := generalReason(c.reason, c.key, keyPlaceholder); got != c.want {
			t.Errorf("generalReason(%q, %q) = %q, want %q", c.reason, c.key, got, c.want)
		}
	}
}

func TestRepeatedErrorIsShownOnce(t *testing.T) {
	j := &client.Job{ID: "j", State: fsm.Failed, Pass: 1, Objects: client.Objects{Failed: 8}, FailedBy: map[string]int64{"auth": 8}}
	for i := range 7 {
		key := fmt.Sprint("photo-", i)
		j.Errors = append(j.Errors, client.NewKeyError(key, "auth", fmt.Sprintf("put %q: Access Denied [request R%d]", key, i)))
	}
	j.Errors = append(j.Errors, client.NewKeyError("odd", "auth", `put "odd": the key is disabled [request R9]`))
	d := newDetail(jobHead{jobRow: newRow(j)})
	d.Failures.Groups = groupFailures(j.FailedBy, j.Errors, keysPerGroup)
	page := rendered(t, "failures", d)
	wantVisible(t, page, "put \"KEY\": Access Denied\nphoto-0 photo-1 photo-2 photo-3 photo-4 ",
		"put \"odd\": the key is disabled [request R9]\nodd", "2 more")
	if n := strings.Count(page, "Access Denied"); n != 1 {
		t.Errorf("the page has the error %d times, want once:\n%s", n, page)
	}
}

func TestDistinctErrorsAreBounded(t *testing.T) {
	var keys []client.KeyError
	for i := range 100 {
		keys = append(keys, client.NewKeyError("k", "mismatch", fmt.Sprint("the checksum is ", i)))
	}
	if got := groupFailures(nil, keys, keysPerGroup)[0].Keys; len(got) != keysPerGroup {
		t.Errorf("groupFailures(100 distinct errors) keeps %d keys, want %d", len(got), keysPerGroup)
	}
}

func TestBucketsWithOneErrorAreOneProblem(t *testing.T) {
	j := &client.Job{ID: "j", State: fsm.Failed, Buckets: &client.BucketSummary{FirstFailed: []client.Bucket{
		{Name: "docs", State: fsm.BucketFailed, Reason: "destination s3://docs/: denied [request 1]"},
		{Name: "logs", State: fsm.BucketFailed, Reason: "destination s3://logs/: full"},
		{Name: "photos", State: fsm.BucketFailed, Reason: "destination s3://photos/: denied [request 2]"},
	}}}
	wantVisible(t, jobPage(t, j), "2 buckets failed docs, photos", "destination s3://BUCKET/: denied\n", "A bucket failed logs", "s3://logs/: full")
}

func TestMergedErrorsAreTranslated(t *testing.T) {
	for _, reason := range zh.Failures() {
		keys := []client.KeyError{client.NewKeyError("a b.jpg", "auth", reason), client.NewKeyError("a b.jpg", "auth", reason)}
		page, err := newStand(t).page.render(chinese, "failed-keys", keys)
		if err != nil {
			t.Fatal(err)
		}
		zh.WantHTML(t, reason, string(page), "a b.jpg", "jpg")
	}
}
