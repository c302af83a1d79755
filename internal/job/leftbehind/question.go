package leftbehind

import (
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

const (
	// ReasonMissing is the stored reason of a setting that fsm.ExistingConfigure would install.
	ReasonMissing = "the bucket already existed, and " + detailMissing
	detailMissing = "only the source has it"
)

// Question is a decision about a bucket's settings without which a migration does not finish.
type Question struct {
	Problem string
	// GoingBack is set if Problem names a setting that has changed since a switch. Otherwise it is about the policy.
	GoingBack bool
	// Yes and No are the assignments of a job key that answer the question. Accepted and Declined
	// describe their effects. No is "" if Declined is something that the user does at the servers.
	Yes, No            string
	Accepted, Declined string
	// Concerns reports whether the answer affects an entry.
	Concerns func(client.Leftover) bool
}

// MissingQuestion returns the question for a bucket that Brigade did not create.
func MissingQuestion() Question {
	return Question{
		Problem: "the destination bucket already existed, and lacks the source's policy",
		Yes:     "buckets.existing=" + fsm.ExistingConfigure, Accepted: "install the missing settings",
		No: "buckets.existing=keep", Declined: "leave the bucket as it is",
		Concerns: func(e client.Leftover) bool { return e.Cause == CauseBucketExisted && e.Detail == detailMissing },
	}
}

// FreezeQuestion returns the question for a policy that has been changed to take write access away.
func FreezeQuestion() Question {
	return Question{
		Problem: "the policy was changed during a migration, and would stop writes at the destination",
		Yes:     "buckets.changed_rules=" + fsm.RulesRevert, Accepted: "install the earlier policy",
		No: "buckets.changed_rules=copy", Declined: "use the present policy",
		Concerns: func(e client.Leftover) bool { return e.Cause == CauseStopsWrites },
	}
}

// retainedQuestion returns the question for a public policy that is withheld.
func retainedQuestion() Question {
	return Question{
		Problem: "the source's public policy would also publish objects or versions that only the destination has",
		Yes:     "buckets.retained=" + fsm.RetainedPublish, Accepted: "install the policy, and let anyone read them",
		No: "buckets.retained=withhold", Declined: "finish without the policy",
		Concerns: func(e client.Leftover) bool { return e.Cause == CauseCoversRetained },
	}
}

// notCarriedQuestion returns the question for a change of a setting that going back has not carried.
func notCarriedQuestion(v fsm.BucketSetting) Question {
	q := Question{
		Problem:   fmt.Sprintf("the setting %s may have changed since the switch, and was not carried back", v.Name),
		GoingBack: true,
		Yes:       "buckets.changed_rules=" + fsm.RulesIgnore, Accepted: "finish without that change",
		Declined: "make both the same",
	}
	if CodesOf(v).Has(reasoncode.NeedsConsent) {
		q.No, q.Declined = q.Yes, q.Accepted
		q.Yes, q.Accepted = "buckets.existing="+fsm.ExistingConfigure, "carry that change back"
	}
	return q
}

// OpenQuestion returns the question that the outcomes of a bucket's settings raise for a job, or nil.
func OpenQuestion(spec fsm.BucketsSpec, outcomes []fsm.BucketSetting) *Question {
	for _, v := range outcomes {
		switch {
		case spec.ChangedRules != fsm.RulesIgnore && CodesOf(v).Has(reasoncode.NotCarried):
			return new(notCarriedQuestion(v))
		case v.Name != fsm.SettingPolicy:
		case spec.Existing == fsm.Ask && CodesOf(v).Has(reasoncode.Addable):
			return new(MissingQuestion())
		case spec.ChangedRules == fsm.Ask && CodesOf(v).Has(reasoncode.StopsWrites):
			return new(FreezeQuestion())
		case spec.Retained == fsm.Ask && CodesOf(v).Has(reasoncode.CoversRetained):
			return new(retainedQuestion())
		}
	}
	return nil
}

// ComingQuestion returns the question that a bucket's settings will raise after the last pass if the
// destination then retains any data, or nil.
func ComingQuestion(spec fsm.BucketsSpec, outcomes []fsm.BucketSetting) *Question {
	for _, v := range outcomes {
		if spec.Retained == fsm.Ask && CodesOf(v).Has(reasoncode.WouldPublish) {
			return new(retainedQuestion())
		}
	}
	return nil
}

// Text states the problem of a bucket and names the answer No. It ends with the purpose of Yes.
func (q *Question) Text(bucket string) string {
	if q.No == "" {
		return fmt.Sprintf("%s: %s; %s; to %s", bucket, q.Problem, q.Declined, q.Accepted)
	}
	return fmt.Sprintf("%s: %s; to %s, set %s; to %s", bucket, q.Problem, q.Declined, q.No, q.Accepted)
}
