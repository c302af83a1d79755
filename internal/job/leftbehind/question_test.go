package leftbehind

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestQuestionsFollowCodes(t *testing.T) {
	all := fsm.BucketsSpec{Existing: fsm.Ask, ChangedRules: fsm.Ask, Retained: fsm.Ask}
	for _, c := range []struct {
		code, oldText string
		want          Question
	}{
		{"addable", ReasonMissing, MissingQuestion()},
		{"stops_writes", Reason(CauseStopsWrites), FreezeQuestion()},
		{"covers_retained", Reason(CauseCoversRetained), retainedQuestion()},
	} {
		for name, row := range map[string]struct {
			spec fsm.BucketsSpec
			v    fsm.BucketSetting
			asks bool
		}{
			"the code":         {all, fsm.BucketSetting{Name: fsm.SettingPolicy, Codes: c.code, Reason: "reworded"}, true},
			"an older release": {all, fsm.BucketSetting{Name: fsm.SettingPolicy, Reason: c.oldText}, true},
			"another code":     {all, fsm.BucketSetting{Name: fsm.SettingPolicy, Codes: "differs", Reason: c.oldText}, false},
			"another setting":  {all, fsm.BucketSetting{Name: fsm.SettingTags, Codes: c.code}, false},
			"already answered": {fsm.BucketsSpec{}, fsm.BucketSetting{Name: fsm.SettingPolicy, Codes: c.code}, false},
		} {
			got := OpenQuestion(row.spec, []fsm.BucketSetting{row.v})
			if (got != nil) != row.asks || got != nil && got.Yes != c.want.Yes {
				t.Errorf("%s, %s: OpenQuestion() = %+v; want the question about %s: %t", c.code, name, got, c.want.Yes, row.asks)
			}
		}
	}
}
