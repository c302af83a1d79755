package transfer

import (
	"reflect"
	"slices"
	"testing"
)

func TestChoosePolicy(t *testing.T) {
	type facts = []sceneFact
	missing := compareBy("missing")
	defers := func(s *scene) { s.job.DeferTags = true }
	dropsTags := func(s *scene) { s.job.Keep.Tags = false }
	deferred := given(jobKeepsTags, jobRefreshes, defers)
	for _, c := range []struct {
		field  string
		needs  facts // the field is set if all of these hold
		unless facts // and none of these
	}{
		{"protected", facts{cutoverAt(-1)}, facts{jobVerifies}},
		{"keepsNewer", facts{jobKeepsNewer}, facts{jobVerifies, missing, jobUpdates, jobOnlyWrites}},
		{"keepsExisting", facts{missing}, facts{jobVerifies}},
		{"mayKeep", facts{missing}, facts{jobVerifies}},
		{"mayKeep", facts{jobUpdates}, nil},
		{"checksHiding", nil, facts{jobVerifies, singleVersions}},
		{"skipsExisting", facts{missing}, facts{jobWatches}},
		{"hashesFiles", facts{compareBy("checksum"), theSrc.isFile}, facts{jobVerifies}},
		{"hashesFiles", facts{compareBy("checksum"), theDst.isFile}, nil},
		{"doubtsWrites", nil, facts{jobVerifies, verifyBy("size")}},
		{"provesCopies", facts{jobIsChecked}, facts{compareBy("size"), verifyBy("size")}},
		{"looksUpKeys", facts{jobHasList}, nil},
		{"looksUpKeys", facts{jobFollows}, nil},
		{"comparesProperties", nil, facts{missing}},
		{"renewsStamps", facts{jobStamps}, facts{missing}},
		{"refreshesTags", facts{jobKeepsTags, jobRefreshes}, facts{missing, defers, theSrc.isFile, dropsTags}},
		{"refreshesTags", facts{jobKeepsTags, jobOwesProperties}, nil},
		{"refreshesTags", facts{deferred, inLastPass}, nil},
		{"refreshesTags", facts{deferred, jobWatches}, nil},
		{"refreshesTags", facts{deferred, cutoverAt(-1)}, nil},
		{"comparesTags", facts{jobKeepsTags, jobRefreshes}, nil},
		{"comparesTags", facts{jobKeepsTags, jobVerifies}, facts{theDst.isFile, dropsTags}},
		{"refreshesHeaders", facts{jobRefreshes}, facts{missing, singleVersions, theDst.isFile}},
		{"defersLosses", facts{jobFollows}, facts{jobMoves}},
		{"listsChangedValues", facts{jobMigrates}, facts{missing}},
		{"auditsCopies", facts{jobMigrates}, facts{jobFollows}},
		{"besideFollower", facts{jobWatches}, facts{jobFollows, inLastPass}},
	} {
		isSet := func(all ...facts) bool {
			return reflect.ValueOf(newScene(t, slices.Concat(all...)...).policy).FieldByName(c.field).Bool()
		}
		if !isSet(c.needs) {
			t.Errorf("%s = false, want true", c.field)
		}
		for i := range c.needs {
			if isSet(c.needs[:i], c.needs[i+1:]) {
				t.Errorf("%s without needs[%d] = true, want false", c.field, i)
			}
		}
		for i := range c.unless {
			if isSet(c.needs, c.unless[i:i+1]) {
				t.Errorf("%s with unless[%d] = true, want false", c.field, i)
			}
		}
	}
}
