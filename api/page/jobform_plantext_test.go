package page

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/render/plantext"
	zh "github.com/bucketbrigade/brigade/test/chinese"
	"github.com/bucketbrigade/brigade/transfer/history"
)

// keyLikeAMessage is a name that has a translation, but must keep its text.
const keyLikeAMessage = "the job was edited"

// fullForecast returns a forecast that has every part, and n of everything.
func fullForecast(kind string, n int64, note *message.Message) *plan.Forecast {
	amount, locked := plan.Amount{Objects: n, Bytes: 1500}, history.Locked{Versions: n, Bytes: 1500, Until: time.Unix(2e9, 0)}
	kept := []client.KeyError{client.NewKeyError(keyLikeAMessage, "", "permission denied")}
	f := &plan.Forecast{
		ID: "j", Type: kind, Objects: n, Partial: true, Copy: amount, Skip: amount, LeftOut: amount, Refused: amount,
		Extra: amount, Archived: amount, Seconds: 90, Cost: &plan.Cost{Currency: "EUR"},
		Sizes:  []plan.SizeBucket{{Below: 1, Amount: amount}, {Below: 4096, Amount: amount}, {Amount: amount}},
		Delete: plan.Deletions{Amount: amount, First: []client.ObjectKey{client.NewKey(keyLikeAMessage)}, Kept: n, FirstKept: kept},
		Move:   plan.Moves{Amount: amount, Kept: n, FirstKept: kept},
	}
	f.Why = map[string]int64{"filtered: not included": n, "other reasons": n, "backed up first to .old/": n}
	f.SameNames.Count, f.SameNames.First = n, [][]string{{"empty", "EMPTY"}}
	f.Symlinks, f.EmptyDirs, f.MarkersToCopy, f.CreateBucket = n, n, n, "b0"
	f.Histories = &history.Survey{Versions: n, Markers: n, Compliance: locked, Governance: locked, LegalHold: history.Locked{Versions: n}}
	f.Leftovers = leftbehind.Translate([]client.Leftover{
		{Code: "object.tags", Cause: leftbehind.CauseNotStored, Count: n, Bucket: "b3", Detail: "permission denied"},
		{Code: "bucket.policy", Cause: leftbehind.CausePending, Bucket: "b3"},
		{Code: leftbehind.CodeUsers, Cause: leftbehind.CauseUnknown},
	}, english)
	f.Lost = map[string]int64{"tags": n}
	f.BucketNotes = []string{note.Text}
	f.Buckets = []plan.Bucket{
		{Name: "copied", Create: true, Notes: f.BucketNotes}, {Name: "larger", Problem: "permission denied"},
		{Name: "b3", Destination: "b4", Delete: amount, DeleteKept: n}, {Name: "b5", Delete: amount, DeleteRefused: "permission denied"},
	}
	return f
}

func TestFullPlanIsTranslated(t *testing.T) {
	note := message.New("hazard.lifecycle", "the destination bucket has lifecycle rules, which may expire the copies")
	coded := []*client.Message{note, message.New("plan.bucket", "%s: %s", "copied", note)}
	variants := []func(*plan.Forecast){
		func(f *plan.Forecast) { f.BoundBy, f.Measured.ReadRate = "listing", 1000 },
		func(f *plan.Forecast) { f.Measured.Listing, f.Measured.DestinationCall = 0.5, 0.01 },
		func(f *plan.Forecast) { f.BoundBy, f.Rate = "bandwidth", 1000 },
		func(f *plan.Forecast) { f.BoundBy, f.Traffic = "disk", 1000 },
		func(f *plan.Forecast) { f.BoundBy, f.Delete.Refused = "processor", "permission denied" },
		func(f *plan.Forecast) { f.Delete.First, f.Delete.FirstKept = nil, nil },
		func(f *plan.Forecast) { f.Buckets[0].Create, f.Why["filtered: unreadable"] = false, 1 },
	}
	for _, kind := range []string{fsm.TypeCopy, fsm.TypeVerify, fsm.TypeList} {
		for _, n := range []int64{1, 1200} {
			for _, vary := range variants {
				f := fullForecast(kind, n, note)
				vary(f)
				source := plantext.Format(f)
				got := translatePlan(&client.Plan{Text: source, Messages: coded, Leftovers: f.Leftovers})
				for _, name := range []string{"  " + keyLikeAMessage, "  empty  EMPTY", "  copied：", "  larger  权限不足"} {
					want := max(1, strings.Count(source, name))
					if strings.Count(got, name) != want {
						t.Errorf("translatePlan() = %s\nwant it to have %q %d times", got, name, want)
					}
				}
				got = strings.NewReplacer(keyLikeAMessage, "", "  empty  EMPTY", "", "\n  copied", "\n", "  larger  权限不足", "").Replace(got)
				zh.WantText(t, "the plan", strings.Replace(got, "\n  larger", "\n", 1), "links", "keep", "follow")
			}
		}
	}
}

func TestTranslatedPlanKeepsItsColumnsAndBucketNames(t *testing.T) {
	const source = `j: plan only, nothing was written
  BUCKET      OBJECTS       SIZE      TO COPY       SIZE
  empty             3       18 B            3       18 B  would be created
3 objects at the source, 18 B
  copied                              3  18 B
  skipped (already there)         1,200  1.5 kB
`
	const want = `j：仅为预估，未写入任何数据
  存储桶       对象数       大小       将复制       大小
  empty             3       18 B            3       18 B  将创建
源端有 3 个对象，共 18 B
  将复制                              3  18 B
  跳过（已存在）                  1,200  1.5 kB
`
	if got := translatePlan(&client.Plan{Text: source}); got != want {
		t.Errorf("translatePlan() =\n%s\nwant\n%s", got, want)
	}
}
