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
		// No text implies this code. Without it, a remedy only leaves one question for later.
		isOutlook := func(c reasoncode.Code) bool { return c == reasoncode.WouldPublish }
		got := reasoncode.Join(slices.DeleteFunc(reasoncode.Split(v.Codes), isOutlook)...)
		if want := reasoncode.Join(reasoncode.OfSetting("", v.Reason)...); got != want && j.Type != fsm.TypeVerify {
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
