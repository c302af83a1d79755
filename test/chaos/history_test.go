//go:build integration && linux

package chaos_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/oracle/migration"
	"github.com/bucketbrigade/brigade/test/s3op"
)

const (
	copyPrefix = "copy-"  // turns the name of a source bucket into that of its copy
	markedKey  = "marked" // has a delete marker between two versions
	// maxSettling is the number of passes without faults within which late writes must have ended.
	maxSettling = 5
)

// historyJob copies the histories and locks of several buckets into buckets that it creates. Each
// round has new buckets, because the duplicate from a late write stays.
type historyJob struct {
	*job
	account *account.Client
	lossy   *side // the destination of the last round, which loses two responses and has no other faults

	buckets account.Plan   // the source of the current round
	state   migration.Pass // the latest pass
}

func newHistoryJob(t *testing.T, w *world) *historyJob {
	t.Helper()
	j := &job{world: w, id: "histories", rand: w.random("histories"), reportFile: filepath.Join(t.TempDir(), "report.jsonl")}
	loseOne := func(op s3op.Operation) faults.Rule {
		return faults.Rule{Ops: []s3op.Operation{op}, Key: markedKey, Times: 1, Fault: faults.Fault{DropAnswer: true}}
	}
	return &historyJob{job: j, account: account.New(w.gateway), lossy: w.serve(t, loseOne(s3op.PutObject), loseOne(s3op.DeleteObject))}
}

// live runs rounds until everything is healed, and then one in which no key may fail.
func (j *historyJob) live(ctx context.Context, t *testing.T) error {
	for round := 1; ; round++ {
		healed, play := j.healed(), j.faultyRound
		if healed {
			play = j.lastRound
		}
		err := j.prepare(ctx, round, healed)
		if err == nil {
			err = play(ctx, t)
		}
		if err != nil {
			return fmt.Errorf("%s, round %d, pass %d: %w", j.id, round, j.passes, err)
		}
		if err := j.insist(ctx, j.rand, request{method: http.MethodDelete, path: "/v1/jobs/" + j.id}); err != nil || healed {
			return err
		}
	}
}

// prepare fills the source buckets of a round and describes its job.
func (j *historyJob) prepare(ctx context.Context, round int, healed bool) (err error) {
	j.buckets = account.Plan{
		Seed: j.rand.Uint64(), Prefix: fmt.Sprintf("round%d-", round), Buckets: 2, Versions: 6, NoNull: true,
		Kinds: []account.Kind{account.Enabled, account.Locked}, Settings: account.DefaultSettings(),
	}
	first, second := j.buckets.Name(0), j.buckets.Name(1)
	put := func(text string) error {
		_, err := j.account.Put(ctx, first, markedKey, account.Object{Data: []byte(text), ContentType: "text/plain"})
		return err
	}
	if err := errors.Join(j.account.Fill(ctx, j.buckets), put("old"), j.account.Delete(ctx, first, markedKey, ""), put("new")); err != nil {
		return err
	}
	rename := map[string]string{first: copyPrefix + first, second: copyPrefix + second}
	from, to := j.source, j.destination
	if healed {
		from, to = j.faultless, j.lossy
	}
	j.passes, j.spec = 0, map[string]any{
		"id": j.id, "source": j.server(from), "destination": j.server(to), "versions": "all", "retries": 0,
		"buckets":  map[string]any{"all": true, "include": []string{j.buckets.Prefix + "*"}, "rename": rename},
		"preserve": map[string]any{"object_lock": true}, "task": map[string]any{"objects": pick(j.rand, 1, 200)},
	}
	j.state = migration.Pass{Job: migration.Job{Versions: true, Locks: true, Rename: rename, Settings: account.DefaultSettings()}}
	j.state.Source, err = j.account.Read(ctx, j.buckets.Prefix)
	return err
}

// server describes a side of the job.
func (j *historyJob) server(at *side) map[string]any {
	gw := j.gateway
	url := fmt.Sprintf("s3://?endpoint=%s&list_order=bytes&region=%s", at.url, gw.Region)
	return map[string]any{"url": url, "access_key": gw.AccessKey, "secret_key": gw.SecretKey}
}

// faultyRound repeats passes until the destination stays the same throughout one. That pass must
// know of every late write so far, so the check does not depend on when those arrived.
func (j *historyJob) faultyRound(ctx context.Context, t *testing.T) error {
	var unreadable error
	for settling := 0; settling < maxSettling; {
		healed := j.healed()
		if healed {
			settling++
		}
		if _, err := j.pass(ctx, t); err != nil {
			return err
		}
		before := j.state.After
		j.state.After, unreadable = j.readCopies(ctx) // A concurrent write can make this fail.
		changes := account.Diff(before, j.state.After, account.Options{IDs: true, Locks: true, Settings: account.AllSettings()})
		if before != nil && unreadable == nil && len(changes) == 0 && j.state.Report != nil {
			return j.judgeSettled(healed)
		}
	}
	return errors.Join(fmt.Errorf("%d passes without faults all changed the destination or lacked records", maxSettling), unreadable)
}

// judgeSettled checks all writes of a round. It accepts an additional entry only if the report calls
// it surplus or fails its key or, during faults, if the pass did not reach that key.
func (j *historyJob) judgeSettled(healed bool) error {
	report := j.state.Report
	j.state.LateWrites = true
	breaches := slices.DeleteFunc(migration.Judge(j.state), func(b migration.Breach) bool {
		outcome := report.Outcome(b.Bucket, b.Key)
		return b.Promise == migration.AddsOnce && report.Bucket(b.Bucket).State != "succeeded" &&
			(outcome == "failed" || outcome == "" && !healed)
	})
	if len(breaches) > 0 {
		return errors.New(migration.Summary(breaches))
	}
	return nil
}

// lastRound requires an exact copy despite lost responses. It then delivers a write again, which the
// next pass must report.
func (j *historyJob) lastRound(ctx context.Context, t *testing.T) (err error) {
	if err := j.strictPass(ctx, t, true); err != nil {
		return err
	}
	bucket := j.buckets.Name(0)
	j.lossy.echo.deliver(j.direct, copyPrefix+bucket, markedKey)
	if j.state.Before, err = j.readCopies(ctx); err != nil {
		return err
	}
	if err := j.strictPass(ctx, t, false); err != nil {
		return err
	}
	if got := j.state.Report.Outcome(bucket, markedKey); got != "failed" {
		return fmt.Errorf("after a replayed write, the key's outcome is %q, want failed", got)
	}
	return nil
}

// strictPass runs a pass for which no breach is excused.
func (j *historyJob) strictPass(ctx context.Context, t *testing.T, succeeds bool) error {
	d, err := j.pass(ctx, t)
	if err != nil {
		return err
	}
	if j.state.After, err = j.readCopies(ctx); err != nil {
		return err
	}
	if breaches := migration.Judge(j.state); len(breaches) > 0 {
		return errors.New(migration.Summary(breaches))
	}
	if j.state.Succeeded != succeeds || j.state.Report == nil {
		return fmt.Errorf("the job is %s (%s) with the errors %+v; want success: %t, and a complete report", d.State, d.Reason, d.Errors, succeeds)
	}
	return nil
}

func (j *historyJob) readCopies(ctx context.Context) (account.State, error) {
	return j.account.Read(ctx, copyPrefix+j.buckets.Prefix)
}

// pass runs one pass, and stores its outcome and its report in j.state.
func (j *historyJob) pass(ctx context.Context, t *testing.T) (*client.Job, error) {
	began, start := time.Now(), request{method: http.MethodPost, path: "/v1/jobs/" + j.id + "/run"}
	if j.passes == 0 {
		start.path, start.body = "/v1/jobs", encode(j.spec)
	}
	j.passes++
	if err := j.insist(ctx, j.rand, start); err != nil {
		return nil, err
	}
	d, err := j.finish(ctx, began, true) // The source does not change during the pass.
	if err != nil {
		return nil, err
	}
	t.Logf("%s %s of %s*, pass %d: %s after %v, %d of %d copied %s", time.Now().Format(time.TimeOnly), j.id, j.buckets.Prefix,
		j.passes, d.State, time.Since(began).Round(time.Millisecond), d.Objects.Copied, d.Objects.Found, d.Reason)
	j.state.Succeeded = d.State == "succeeded"
	j.state.Report, err = j.report(ctx, d)
	return d, err
}

// report returns the verified report of a pass, or nil if it lacks records because nodes are away.
func (j *historyJob) report(ctx context.Context, ended *client.Job) (*migration.Report, error) {
	v, err := j.verifiedReport(ctx, ended)
	if err != nil || v.Statement.Unread > 0 {
		return nil, err
	}
	return migration.ReadReport(j.reportFile, "")
}
