//go:build integration

package operators

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// inSyncPolls is how many times in a row, a second apart, a job may be in sync while the sides differ.
const inSyncPolls = 20

// claim is the meaning of a positive verdict: the destination has every selected source object.
// Brigade watches only the source, so some changes that others make at the destination are excused.
type claim struct {
	verdict string
	job     *job      // the job that made the comparison
	config  *config   // the locations and the filter
	asOf    time.Time // the destination has each object as it was at this time or later
	// compared is a time since which the job has looked at every key at the destination.
	compared time.Time
	// present is a time since which the job has confirmed that no object is missing. It may be zero.
	present  time.Time
	keysOnly bool // an object may have any content
}

// passClaim returns the claim that the last pass of j found, or made, the two sides of c equal.
func passClaim(verdict string, j *job, c *config, status *client.Job) claim {
	asOf := time.Now()
	if status.InStepSince != nil {
		asOf = *status.InStepSince
	} else if status.StartedAt != nil {
		asOf = *status.StartedAt
	}
	keysOnly := status.Type == fsm.TypeVerify && j.config.options["verify"] == "none"
	return claim{verdict: verdict, job: j, config: c, asOf: asOf, compared: asOf, keysOnly: keysOnly}
}

// watchClaim returns the claim that a watching job has applied all changes up to asOf.
func watchClaim(verdict string, j *job, status *client.Job, asOf time.Time) claim {
	cl := claim{verdict: verdict, job: j, config: j.config, asOf: asOf}
	if pass := status.Watch.LastFullPass; pass != nil {
		cl.compared = pass.StartedAt
	}
	return cl
}

// checkStatus checks the verdicts in a job's status, which may be nil.
func (s *sequence) checkStatus(j *job, status *client.Job) {
	switch {
	case status == nil || j.repair:
	case j.base != nil:
		if status.State == fsm.Succeeded && status.DerivedFrom != "" {
			s.check(passClaim("verification with derived_from", j, j.base.config, status))
		}
	case status.InStepSince != nil && rests(status):
		s.check(passClaim("in_step_since", j, j.config, status))
	default:
		s.checkInSync(j, status)
	}
}

// checkInSync allows for events that have not arrived yet. It counts responses rather than time, so a
// node that gets no CPU time is not blamed.
func (s *sequence) checkInSync(j *job, status *client.Job) {
	for polls := 0; status != nil && status.Watch != nil && status.Watch.InSync; polls++ {
		cl := watchClaim("in_sync", j, status, time.Now())
		if polls == inSyncPolls {
			s.check(cl)
			return
		}
		if len(s.differences(cl)) == 0 {
			s.total.countVerdict(cl.verdict)
			return
		}
		time.Sleep(time.Second)
		status = s.status(j, nil)
	}
}

// checkExitCode checks exit code 0 of status --watch.
func (s *sequence) checkExitCode(j *job, status *client.Job) {
	if j.repair || status.Type == fsm.TypeList {
		return
	}
	cl := passClaim("exit code 0 of a verification", j, j.config, status)
	if status.Type != fsm.TypeVerify {
		cl.verdict, cl.keysOnly = "exit code 0 of a copy", j.config.keepsObjects()
	}
	s.check(cl)
}

// checkSafeToSwitch checks exit code 0 of the step stopped, for a command that started at began.
func (s *sequence) checkSafeToSwitch(j *job, status *client.Job, began time.Time, repeated bool) {
	cutover := status.Watch.Cutover
	cl := watchClaim("safe to switch", j, status, began)
	cl.present = *cutover.StoppedAt // Even the default cutover looks for each object of so small a job.
	if cutover.Strict {
		cl.verdict, cl.compared = "safe to switch (strict)", *cutover.StoppedAt
	}
	if repeated {
		cl.verdict = "safe to switch (repeated)"
	}
	s.check(cl)
	if p := s.protectionOf(j); p != nil && !repeated && !j.config.keepsObjects() {
		p.copied = map[string]*version{}
		for _, key := range sourceKeys {
			path := p.at.prefix + key
			if v := p.at.volume.objects[path]; j.config.source.since(key, began)[0] == v && j.config.selects(v) {
				p.copied[path] = v
			}
		}
	}
}

// check fails the sequence if a claim is false.
func (s *sequence) check(cl claim) {
	s.total.countVerdict(cl.verdict)
	if len(s.differences(cl)) == 0 {
		return
	}
	s.refreshJobs()
	if differences := s.differences(cl); len(differences) > 0 {
		s.fail("false verdict: "+cl.verdict, "%s (%v) as of %s: %s",
			cl.job.id, cl.config, s.clock(cl.asOf), strings.Join(differences, "; "))
	}
}

// differences reads the destination, and describes the objects that contradict a claim.
func (s *sequence) differences(cl claim) (found []string) {
	s.observe()
	at := cl.config.destination
	for _, key := range sourceKeys {
		wanted, got := cl.config.source.since(key, cl.asOf), at.volume.objects[at.prefix+key]
		if !cl.config.selectsAll(wanted) || slices.Contains(wanted, got) || cl.keysOnly && got != nil {
			continue
		}
		handled := latest(cl.compared, wanted[0].written)
		if got == nil {
			handled = latest(handled, cl.present)
		}
		if !s.changedByOthers(cl.job, change{volume: at.volume, path: at.prefix + key, after: got, since: handled}) {
			found = append(found, fmt.Sprintf("%s is %v, want %v", key, got, wanted))
		}
	}
	return found
}

// changedByOthers reports whether a client or another job than j can have made a change.
func (s *sequence) changedByOthers(j *job, ch change) bool {
	touched := ch.volume.touched[ch.path]
	if !touched.IsZero() && !touched.Before(ch.since) {
		return true
	}
	// Once its cutover is ready, a job leaves the destination to the applications.
	if p := s.protectionOf(j); p != nil && touched.After(p.ready) {
		return true
	}
	return s.hasOtherAuthor(j, ch)
}

// rests reports whether a job's last pass has ended.
func rests(status *client.Job) bool {
	return status.State == fsm.Succeeded || status.State == fsm.Waiting || status.State == fsm.Failed
}
