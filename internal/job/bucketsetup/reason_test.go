package bucketsetup

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

// CheckCodes checks that the codes of each outcome are those that its text yields, because only the text
// is stored below fsm.DiagnosisLevel. Nothing reads the codes of a verify job.
func CheckCodes(t *testing.T, j *fsm.Job) {
	t.Helper()
	for _, v := range j.Bucket.Settings {
		if want := reasoncode.Join(reasoncode.OfSetting("", v.Reason)...); v.Codes != want && j.Type != fsm.TypeVerify {
			t.Errorf("the reason %q has the codes %q, want %q", v.Reason, v.Codes, want)
		}
	}
}

func TestRefusalCarriesItsAdvice(t *testing.T) {
	simulate(t, nil, func(t *testing.T, s *simulation) {
		s.dst.settingLag, s.spec.Versions = never, fsm.VersionsAll
		err := s.run()
		if want := []string{"preserve.object_lock=false", "versions=current"}; !slices.Equal(AdviceOf(err), want) {
			t.Errorf("AdviceOf(%v) = %q, want %q", err, AdviceOf(err), want)
		}
	})
}
