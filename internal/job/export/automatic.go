package export

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// rereadAfter is how long lists that lack unreadable records count as current.
const rereadAfter = 5 * time.Minute

// Automatic is an old tool's directory, in which each job's failure lists are kept up to date. The
// lists are those of an export, without the objects that succeeded. Several processes may use it.
type Automatic struct{ Dir, Format string }

// hasResults reports whether a job has stopped, so that its failures can be listed.
func hasResults(j *client.Job) bool { return j.State != fsm.Running && j.State != fsm.Pending }

// HasFailures reports whether updating a job's lists requires reading its records.
func HasFailures(j *client.Job) bool { return hasResults(j) && j.Objects.Failed+j.Objects.Vanished > 0 }

// versionOf returns a text that changes whenever a job's files do.
func versionOf(j *client.Job) string {
	if !hasResults(j) {
		return Status(j)
	}
	var finished int64
	if j.FinishedAt != nil {
		finished = j.FinishedAt.UnixNano()
	}
	return fmt.Sprintln(Status(j), j.Pass, finished, j.Objects.Failed, j.Objects.Vanished, j.Tasks.Failed)
}

// IsCurrent reports whether Update has nothing to do for a job.
func (a Automatic) IsCurrent(j *client.Job) bool {
	s := folderOf(a.Dir, a.Format, j.ID).stamp()
	rereads := !s.RetryAt.IsZero() && time.Now().After(s.RetryAt)
	return s.Version == versionOf(j) && !rereads
}

// Update writes a job's failure lists. While the job runs, earlier lists stay, and so does an export.
// Once it has newer results, a folder with an export or a user's files is renamed to make room.
func (a Automatic) Update(j *Job) error {
	f := folderOf(a.Dir, a.Format, j.ID)
	if err := os.MkdirAll(f.stamps(), 0o755); err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	if !hasResults(&j.Job) && f.exists() {
		return f.locked(func() error { return a.markRunning(f, &j.Job) })
	}
	before := f.stamp()
	if before.Version == "" && isNewerThanResults(f, &j.Job) {
		return f.locked(func() error { return f.adopt(versionOf(&j.Job)) })
	}
	_, err := f.build(a.Format, onlyFailures(j), func(built string, r *Result) (err error) {
		s := stamp{Version: versionOf(&j.Job)}
		if r.Missing > 0 {
			s.RetryAt = time.Now().Add(rereadAfter)
		}
		if s.Digest, err = digestOf(built); err != nil {
			return err
		}
		return f.locked(func() error {
			now := f.stamp()
			overtaken := now.Version != before.Version && !hasResults(&j.Job)
			if overtaken || a.IsCurrent(&j.Job) {
				return nil // Another process has written these results, or later ones.
			}
			return f.replace(built, s)
		})
	})
	return err
}

// isNewerThanResults reports whether a folder was written after a job's pass ended or, if the pass is
// paused, began. Without a stamp, such a folder is an export of the current results.
func isNewerThanResults(f folder, j *client.Job) bool {
	since := cmp.Or(j.FinishedAt, j.StartedAt)
	info, err := os.Stat(string(f))
	return err == nil && since != nil && info.ModTime().After(*since)
}

// markRunning updates the state in an existing folder, if it is automatic.
func (a Automatic) markRunning(f folder, j *client.Job) error {
	if a.Format == Osstransfer && f.isAutomatic() {
		if err := fsutil.WriteFile(filepath.Join(string(f), stateFile), []byte(Status(j))); err != nil {
			return err
		}
	}
	return f.setStamp(stamp{Version: versionOf(j), Digest: f.stamp().Digest})
}

// Remove deletes a job's automatic files, and no others.
func (a Automatic) Remove(id string) error {
	f := folderOf(a.Dir, a.Format, id)
	if !f.hasStamps() {
		return nil
	}
	return f.locked(func() error {
		if f.isAutomatic() {
			if err := fsutil.RemoveAll(string(f)); err != nil {
				return err
			}
		}
		return fsutil.RemoveAll(f.stampFile())
	})
}

// onlyFailures returns a copy of a job that has only the records of failed and vanished objects.
func onlyFailures(j *Job) *Job {
	failures := *j
	failures.partial = true
	failures.Records = func(visit func(*record.Record) error) (client.Missing, error) {
		if !HasFailures(&j.Job) {
			return client.Missing{}, nil
		}
		return j.Records(func(r *record.Record) error {
			if r.Outcome != record.Failed && r.Outcome != record.Vanished {
				return nil
			}
			return visit(r)
		})
	}
	return &failures
}
