package localcmd

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
)

func TestDocumentFields(t *testing.T) {
	j := &fsm.Job{
		ID: "photos", State: fsm.Failed, Reason: "r", Pass: 2, TasksDone: 3, TasksLost: 1,
		Started: 1_700_000_000_000_000_000, Finished: 1_700_000_001_000_000_000,
		Counts: fsm.Counts{Listed: 21, Copied: 1, Skipped: 2, Filtered: 3, Vanished: 4, Changed: 5, Failed: 6, Recovered: 7,
			Verified: 8, Extra: 9, Deleted: 10, Lossy: 1, BytesListed: 11, BytesFound: 12, BytesCopied: 13, BytesSkipped: 14, BytesMoved: 15},
	}
	errs := []client.KeyError{client.NewKeyError("a\xff", "auth", "no"), client.NewKeyError("b", "missing", "gone")}
	text, err := json.Marshal(documentOf(j, audit.RunStats{Elapsed: 2e9, Bytes: 30, Objects: 4}, errs))
	if err != nil {
		t.Fatal(err)
	}
	var got, want any
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	const expected = `{"id": "photos", "state": "failed", "reason": "r", "pass": 2, "listing_done": true,
	 "objects": {"listed": 21, "found": 21, "copied": 1, "skipped": 2, "filtered": 3, "vanished": 4, "changed": 5, "failed": 6,
	             "recovered": 7, "verified": 8, "extra": 9, "deleted": 10, "lossy": 1},
	 "bytes": {"listed": 11, "found": 12, "copied": 13, "skipped": 14, "moved": 15},
	 "rate": {"bytes_per_second": 15, "objects_per_second": 2}, "eta_seconds": null,
	 "tasks": {"pending": 0, "running": 0, "failed": 1, "done": 3},
	 "verdict": {"proven": false, "reasons": [{"code": "failed", "text": "r", "remedy": "fix the cause and run another pass",
	             "message": {"code": "stored", "text": "r"}, "remedy_message": {"code": "remedy.fix_and_run", "text": "fix the cause and run another pass"}}]},
	 "errors": [{"key": "a�", "key_base64": "Yf8=", "class": "auth", "reason": "no"}, {"key": "b", "class": "missing", "reason": "gone"}],
	 "started_at": "2023-11-14T22:13:20Z", "finished_at": "2023-11-14T22:13:21Z", "next_pass_at": null}`
	if err := json.Unmarshal([]byte(expected), &want); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("document differs (-want +got):\n%s", diff)
	}
	empty, err := json.Marshal(documentOf(&fsm.Job{ID: "x", State: fsm.Pending}, audit.RunStats{}, nil))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(empty), `"errors":[]`) || !strings.Contains(string(empty), `"listing_done":false`) {
		t.Errorf("an empty job: %s", empty)
	}
}
