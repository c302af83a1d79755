package export

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The names of the directories and files that ossimport keeps for a job.
const (
	succeeded  = "succeed_tasks"
	failed     = "failed_tasks"
	auditLog   = "audit.log"
	errorList  = "error.list"
	taskFile   = "TASK"
	statusFile = "STATUS"
	doneFile   = "DONE"
)

// taskKey identifies a task on one node.
type taskKey struct {
	task uint64
	node string
}

// task holds the per-task state of an export. It is kept small, because a job may have many
// thousands of tasks.
type task struct {
	name   string // ID@host
	failed bool
}

// ossimport writes ossimport's master/jobs/NAME directory, which has a subdirectory for each task.
// The records of a task are mostly consecutive, so only one task's files are open at a time.
type ossimport struct {
	dir   string
	names *names
	tasks map[taskKey]*task

	at                 taskKey
	audit, errors, all *list // the open files of the task identified by at
}

func (w *ossimport) add(r *record.Record) error {
	key := taskKey{r.Task, r.Node}
	if w.audit == nil || key != w.at {
		if err := w.switchTask(key, r); err != nil {
			return err
		}
	}
	name := w.names.line(r.RawKey())
	_, err := fmt.Fprintf(w.audit, "%s %s %s Detail:%s\n", r.At.Local().Format(time.DateTime), event(w.names.job.Type, r), name, detail(r))
	if r.Class == record.ClassInvalidLine {
		name = audit.InvalidLineComment(r.Reason)
	}
	if err == nil && r.Outcome != extra {
		_, err = fmt.Fprintf(w.all, "%s\t%d\n", name, r.Size)
	}
	if err == nil && (r.Outcome == record.Failed || r.Outcome == record.Vanished) {
		_, err = fmt.Fprintln(w.errors, name)
	}
	if fails(&w.names.job.Job, r) {
		w.tasks[key].failed = true
	}
	return err
}

// switchTask closes the current task's files and opens those of the task identified by key.
func (w *ossimport) switchTask(key taskKey, first *record.Record) error {
	if err := w.close(); err != nil {
		return err
	}
	t, known := w.tasks[key]
	if !known {
		t = &task{name: w.taskName(key, first)}
		w.tasks[key] = t
		if err := os.MkdirAll(filepath.Join(w.dir, succeeded, t.name), 0o700); err != nil {
			return fmt.Errorf("create directory: %w", err)
		}
	}
	w.at = key
	for _, f := range []struct {
		to   **list
		name string
	}{{&w.audit, auditLog}, {&w.errors, errorList}, {&w.all, taskFile}} {
		l, err := open(filepath.Join(w.dir, succeeded, t.name, f.name))
		if err != nil {
			return err
		}
		*f.to = l
	}
	if known {
		return nil
	}
	_, err := fmt.Fprintf(w.all, "# jobName=%s\n# pass %d, task %d, node %s\n", w.names.job.ID, w.names.job.Pass, key.task, key.node)
	return err
}

// taskName returns the name of a task's directory in ossimport's ID@host format.
func (w *ossimport) taskName(key taskKey, first *record.Record) string {
	id := TaskID(first.Nonce, w.names.job.Pass, key.task, first.At)
	host := cmp.Or(w.names.job.Hosts[key.node], key.node)
	return id + "@" + strings.ReplaceAll(host, ":", "-")
}

// TaskID returns a task ID in ossimport's format: 32 hexadecimal digits, an underscore and a time
// in Unix milliseconds.
func TaskID(job string, pass, task uint64, at time.Time) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %d", job, pass, task))
	return fmt.Sprintf("%s_%d", strings.ToUpper(hex.EncodeToString(sum[:16])), at.UnixMilli())
}

func (w *ossimport) close() (err error) {
	for _, l := range []**list{&w.audit, &w.errors, &w.all} {
		if *l != nil {
			err = errors.Join(err, (*l).close())
			*l = nil
		}
	}
	return err
}

// end writes each task's status and moves the failed tasks to the failed_tasks directory.
func (w *ossimport) end(notes []string) ([]string, error) {
	if err := w.close(); err != nil {
		return notes, err
	}
	if err := os.MkdirAll(filepath.Join(w.dir, failed), 0o700); err != nil {
		return notes, fmt.Errorf("create directory: %w", err)
	}
	bad := int64(0)
	for t := range maps.Values(w.tasks) {
		dir := filepath.Join(w.dir, succeeded, t.name)
		var err error
		if t.failed {
			bad++
			err = os.WriteFile(filepath.Join(dir, statusFile), []byte("Failed"), 0o600)
			if err == nil {
				err = os.Rename(dir, filepath.Join(w.dir, failed, t.name))
			}
		} else if err = os.WriteFile(filepath.Join(dir, statusFile), []byte("Completed"), 0o600); err == nil {
			err = os.WriteFile(filepath.Join(dir, doneFile), nil, 0o600)
		}
		if err != nil {
			return notes, fmt.Errorf("write task status: %w", err)
		}
	}
	said := fmt.Sprintf("%s, %d failed", display.Plural(int64(len(w.tasks)), "task", "tasks"), bad)
	return slices.Insert(notes, 0, said), nil
}

// event returns the event column of audit.log. CheckFailed is the only one of ossimport's own event
// names that is known, so other events use Brigade's outcome names.
func event(kind string, r *record.Record) string {
	if r.Outcome == extra || r.Outcome == record.Failed && (kind == fsm.TypeVerify || r.Class == string(store.Mismatch)) {
		return "CheckFailed"
	}
	return strings.ToUpper(string(r.Outcome[:1])) + string(r.Outcome[1:])
}

// detail returns the detail column of audit.log: the record's reason if it has one, and otherwise
// the object's size, checksums and modification time.
func detail(r *record.Record) string {
	if r.Outcome == extra {
		return "only the destination has it"
	}
	if r.Reason != "" {
		return clip.OneLine(r.Reason)
	}
	said := []string{fmt.Sprintf("size=%d", r.Size)}
	for _, name := range slices.Sorted(maps.Keys(r.Sums)) {
		said = append(said, name+"="+r.Sums[name])
	}
	if !r.ModTime.IsZero() {
		said = append(said, "source last modify="+r.ModTime.UTC().Format(time.RFC3339))
	}
	return strings.Join(said, " ")
}

// Tasks counts a job's successful and failed tasks as an ossimport export would. Each object is
// attributed to the last task that processed it, so retries do not inflate the counts. records must
// visit each object's latest record, as Job.Records does.
func Tasks(j *client.Job, records func(visit func(*record.Record) error) (missing int64, err error)) (well, bad, missing int64, err error) {
	tasks := map[taskKey]bool{}
	missing, err = records(func(r *record.Record) error {
		key := taskKey{r.Task, r.Node}
		tasks[key] = tasks[key] || fails(j, r)
		return nil
	})
	for _, failed := range tasks {
		if failed {
			bad++
		} else {
			well++
		}
	}
	return well, bad, missing, err
}

// fails reports whether a record causes its task to count as failed. A vanished object does so only
// if all of the job's objects vanished.
func fails(j *client.Job, r *record.Record) bool {
	return r.Outcome == record.Failed || r.Outcome == record.Vanished && job.FoundNothing(j)
}
