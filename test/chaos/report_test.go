//go:build integration && linux

package chaos_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/oracle"
	"github.com/bucketbrigade/brigade/test/oracle/told"
)

// lossTimeout is how long nodes may report records as lost, although no node that could have them
// is away, before that is a finding.
const lossTimeout = time.Minute

// mayHaveLostRecords reports whether a recovery may have destroyed both copies of a record of the
// current pass. No other fault or operation may.
func (j *job) mayHaveLostRecords() bool { return j.recoveries.Load() > j.recoveriesBefore }

// outcome reads the records of a pass that has ended, at any node whose state has come that far.
func (j *job) outcome(ctx context.Context, ended *client.Job) (o *oracle.Outcome, err error) {
	if i := slices.IndexFunc(ended.Errors, lacksSegment); i >= 0 {
		return nil, fmt.Errorf("work was given up because a segment is lost: %+v", ended.Errors[i])
	}
	var lost error
	lastHope := time.Now() // when a node last named a peer that may return with the records
	err = j.ask(ctx, j.rand, "the records are there", func(ctx context.Context, c *caller) (bool, error) {
		state, err := c.StateHash(ctx)
		if err != nil || state.Index < ended.Index {
			lastHope = time.Now()
			return false, err
		}
		var missing *client.Missing
		o, missing, err = told.PartialOutcome(ctx, c.Client, ended)
		if missing == nil {
			lastHope = time.Now()
			return err == nil, err
		}
		switch {
		case slices.ContainsFunc(missing.Nodes, func(id string) bool { return !j.isDestroyed(id) }):
			lastHope = time.Now()
		case j.mayHaveLostRecords():
			return true, nil
		case time.Since(lastHope) > lossTimeout:
			lost = fmt.Errorf("%d records are lost, although no crash destroyed both copies", missing.Records)
			return true, nil
		}
		return false, fmt.Errorf("records are missing: %+v", *missing)
	})
	return o, errors.Join(err, lost)
}

func lacksSegment(e client.KeyError) bool { return strings.Contains(e.Reason, "no such segment") }

// verdict is the part of the output of verify-report --json that the test checks.
type verdict struct {
	OK          bool
	Fingerprint string
	Records     int64
	Lacks       []string
	Statement   struct {
		Job     string
		Unread  int64
		GivenUp int64 `json:"given_up"`
	}
}

// judgeReport has a node sign the report of a pass. The report must have every record of the
// outcome, unless a recovery has destroyed some.
func (j *job) judgeReport(ctx context.Context, ended *client.Job, o *oracle.Outcome) error {
	var invalid error
	err := j.ask(ctx, j.rand, "the signed report is complete", func(call context.Context, c *caller) (bool, error) {
		state, err := c.StateHash(call)
		if err != nil || state.Index < ended.Index {
			return false, err
		}
		complete, err := c.writeReport(call, j.id, j.reportFile)
		if err != nil {
			return false, err
		}
		var v *verdict
		v, invalid = j.verifyReport(ctx, j.id, j.reportFile, complete)
		if invalid != nil {
			return true, nil
		}
		err = v.check(int64(len(o.Records))+o.Missing, o.Lost, j.mayHaveLostRecords())
		return err == nil, err // An error is not final, because nodes may be away.
	})
	return errors.Join(err, invalid)
}

// verifiedReport writes the report of a pass to j.reportFile and verifies it. It may be incomplete.
func (j *job) verifiedReport(ctx context.Context, ended *client.Job) (*verdict, error) {
	var complete bool
	err := j.ask(ctx, j.rand, "the report is written", func(call context.Context, c *caller) (bool, error) {
		state, err := c.StateHash(call)
		if err != nil || state.Index < ended.Index {
			return false, err
		}
		complete, err = c.writeReport(call, j.id, j.reportFile)
		return err == nil, err
	})
	if err != nil {
		return nil, err
	}
	return j.verifyReport(ctx, j.id, j.reportFile, complete)
}

// check returns an error unless the report accounts for so many records and given-up ranges, and
// warns its reader if and only if it lacks something.
func (v *verdict) check(records, givenUp int64, mayLack bool) error {
	s := v.Statement
	complete := s.Unread == 0 && s.GivenUp == 0
	addsUp := v.Records+s.Unread == records && s.GivenUp == givenUp
	if !addsUp || s.Unread > 0 && !mayLack || complete != (len(v.Lacks) == 0) {
		return fmt.Errorf("the report is %+v, want %d records (may lack some: %v) and %d ranges given up",
			*v, records, mayLack, givenUp)
	}
	return nil
}

// writeReport runs ctl report, and reports whether the command calls the report complete.
func (c *caller) writeReport(ctx context.Context, id, file string) (complete bool, err error) {
	// The command writes an incomplete report too, but then fails.
	out, err := c.ctl(ctx, "report", id, "--output", file, "--json")
	var written struct{ Root string }
	if json.Unmarshal(out, &written) != nil || written.Root == "" || exitCode(err) < 0 {
		return false, errors.Join(errors.New("no report was written"), err)
	}
	return err == nil, nil
}

// verifyReport runs verify-report on a report that ctl report called complete or not. All reports
// of a run must have the same signer, also after a restore.
func (w *world) verifyReport(ctx context.Context, id, file string, complete bool) (*verdict, error) {
	out, err := runProgram(ctx, nil, "verify-report", file, "--json")
	want := 3
	if complete {
		want = 0
	}
	var v verdict
	if json.Unmarshal(out, &v) != nil || exitCode(err) != want || !v.OK || v.Statement.Job != id {
		return nil, errors.Join(fmt.Errorf("verify-report printed %s, want a valid report and exit code %d", out, want), err)
	}
	w.fingerprint.CompareAndSwap(nil, &v.Fingerprint)
	if first := *w.fingerprint.Load(); v.Fingerprint != first {
		return nil, fmt.Errorf("the report is signed by %s, want %s like the first", v.Fingerprint, first)
	}
	return &v, nil
}

// finishWitness runs a job whose records are spread over many segments, and returns its ID. The
// other jobs replace their records every few seconds, so an operation may find few of theirs.
func (w *world) finishWitness(t *testing.T, e event) (id string) {
	t.Helper()
	id = fmt.Sprint("witness", e.at.Milliseconds())
	w.addAt(t, w.nodes[0], w.probeJob(id))
	w.awaitSuccess(t, w.nodes[0], id, "the witness job has succeeded")
	return id
}

// judgeWitness requires the report of the witness job from the nodes that an operation has left.
func (w *world) judgeWitness(t *testing.T, id string, after fault) {
	t.Helper()
	file, since := filepath.Join(t.TempDir(), "report.csv"), time.Now()
	w.awaitNode(t, w.nodes[0], "the witness job has a report", func(ctx context.Context, c *caller) error {
		complete, err := c.writeReport(ctx, id, file)
		if err != nil {
			return err
		}
		v, err := w.verifyReport(t.Context(), id, file, complete)
		if err != nil {
			t.Fatalf(finding+" report verification after %s failed: %v", after, err)
		}
		err = v.check(sampleSize, 0, after == recovery)
		if err != nil && time.Since(since) > lossTimeout {
			t.Fatalf(finding+" report check after %s failed: %v", after, err)
		}
		if err == nil && !complete {
			t.Logf("after %s, the report of %s says: %s", after, id, strings.Join(v.Lacks, "; "))
		}
		return err
	})
}
