package bucketsetup

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
)

func TestBaselines(t *testing.T) {
	policy, _ := setting.Parse(publicAll.name, []byte(publicAll.text))
	baseline := func(destination string, installed bool) []fsm.SettingBaseline {
		return []fsm.SettingBaseline{{Name: publicAll.name, Source: policy.Digest, Destination: destination, Installed: installed}}
	}
	for name, c := range map[string]struct {
		steps step
		want  []fsm.SettingBaseline
	}{
		"installed":    {do(migrates, installed(publicAll)), baseline(policy.Digest, true)},
		"withdrawn":    {do(migrates, installed(publicAll), begin), baseline("", false)},
		"not visible":  {do(migrates, copies(publicAll), storesInstead(without(publicAll)), finalPass), baseline(policy.Digest, false)},
		"no migration": {installed(publicAll), nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newScene(t)
			c.steps(s)
			if got := s.Job.Bucket.Baselines; !slices.Equal(got, c.want) {
				t.Errorf("%s: Run() recorded the baselines %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestBaselinesDoNotDescribeTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t)
		do(migrates, createdByOthers, copies(tagsA), begin, nextJob, begin)(s)
		if b := s.Job.Bucket; b.Managed() || b.CreatedBy != 0 {
			t.Errorf("Run() inherited the bucket %+v, want no owner and no creation time", b)
		}
	})
}
