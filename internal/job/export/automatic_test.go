package export

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

const (
	transferList = "jobs/photos/photos-transfer-error-list.txt"
	md5List      = "jobs/photos/photos-check-md5-list.txt"
)

// inState returns the sample job in a state. Only a failed job has failures.
func inState(state fsm.JobState) *Job {
	j := sample()
	j.State = state
	if state == fsm.Failed {
		j.Objects.Failed = 2
	} else {
		j.Records = func(func(*record.Record) error) (client.Missing, error) {
			return client.Missing{}, errors.New("the records of a job without failures were read")
		}
	}
	return j
}

func update(t *testing.T, a Automatic, j *Job) map[string]string {
	t.Helper()
	if err := a.Update(j); err != nil || !a.IsCurrent(&j.Job) {
		t.Fatalf("Update(%s job) = %v, and IsCurrent = %t; want nil and true", j.State, err, a.IsCurrent(&j.Job))
	}
	return filesOf(t, a.Dir)
}

func TestAutomaticListsFollowTheJob(t *testing.T) {
	t.Parallel()
	a := Automatic{t.TempDir(), Osstransfer}
	for _, step := range []struct {
		state  fsm.JobState
		status string
		listed bool
	}{{fsm.Running, "running", false}, {fsm.Failed, "failed", true}, {fsm.Running, "running", true}, {fsm.Succeeded, "done", false}} {
		j := inState(step.state)
		if a.IsCurrent(&j.Job) {
			t.Errorf("IsCurrent(%s job) = true before the update", step.state)
		}
		files := update(t, a, j)
		if files["jobs/photos/status"] != step.status || strings.Contains(files[transferList], "2019/d/wrong\t7") != step.listed {
			t.Errorf("files of a %s job = %q, want %+v", step.state, files, step)
		}
		if _, ok := files[md5List]; ok {
			t.Errorf("a %s job has an MD5 list, which would be incomplete", step.state)
		}
	}
	if err := a.Remove("photos"); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(filepath.Join(a.Dir, "jobs", "*photos*")); len(left) > 0 {
		t.Errorf("Remove left %q", left)
	}
}

func TestAutomaticListsOfOssimportHaveOnlyFailures(t *testing.T) {
	t.Parallel()
	files := update(t, Automatic{t.TempDir(), Ossimport}, inState(fsm.Failed))
	const task = "master/jobs/photos/failed_tasks/@n2/"
	if files[task+"error.list"] != "d/wrong\n" || strings.Contains(files[task+"audit.log"], "Skipped") {
		t.Errorf("files = %q, want only d/wrong in %s", files, task)
	}
}

func TestExportReplacesAutomaticLists(t *testing.T) {
	t.Parallel()
	a, j := Automatic{t.TempDir(), Osstransfer}, inState(fsm.Failed)
	update(t, a, inState(fsm.Running))
	if _, err := Write(a.Dir, a.Format, j); err != nil {
		t.Fatal(err)
	}
	if _, err := Write(a.Dir, a.Format, j); !errors.Is(err, ErrExists) {
		t.Errorf("a second export: error = %v, want ErrExists", err)
	}
	for _, j := range []*Job{j, inState(fsm.Running)} {
		if files := update(t, a, j); files[md5List] == "" || files["jobs/photos/status"] != "failed" {
			t.Errorf("Update(%s job) changed the export: %q", j.State, files)
		}
	}
	files := update(t, a, inState(fsm.Succeeded))
	if files["jobs/photos.1/photos-check-md5-list.txt"] == "" || files["jobs/photos/status"] != "done" {
		t.Errorf("files after newer results = %q, want the export in photos.1", files)
	}
}

// Releases up to 0.9.0 wrote exports without a stamp, as do later ones before a script has run.
func TestExportWithoutStampStaysUnlessOutdated(t *testing.T) {
	t.Parallel()
	for finishedAfter, want := range map[time.Duration]string{
		-time.Hour: md5List,
		time.Hour:  "jobs/photos.1/photos-check-md5-list.txt",
	} {
		a, j := Automatic{t.TempDir(), Osstransfer}, inState(fsm.Failed)
		if _, err := Write(a.Dir, a.Format, j); err != nil {
			t.Fatal(err)
		}
		j.StartedAt, j.FinishedAt = new(time.Now().Add(-2*time.Hour)), new(time.Now().Add(finishedAfter))
		if files := update(t, a, j); files[want] == "" {
			t.Errorf("files of a job that finished %v after its export = %q, want %s", finishedAfter, files, want)
		}
		j.Pass++
		if files := update(t, a, j); files[md5List] != "" {
			t.Errorf("files after the next pass = %q, want no %s", files, md5List)
		}
	}
}

func TestUsersFilesAreNeverDeleted(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"notes.txt", filepath.Base(transferList)} {
		a := Automatic{t.TempDir(), Osstransfer}
		update(t, a, inState(fsm.Failed))
		if err := os.WriteFile(filepath.Join(a.Dir, "jobs", "photos", name), []byte("mine"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Write(a.Dir, a.Format, sample()); !errors.Is(err, ErrExists) {
			t.Errorf("Write() over %s: error = %v, want ErrExists", name, err)
		}
		if err := a.Remove("photos"); err != nil {
			t.Fatal(err)
		}
		if files := update(t, a, inState(fsm.Succeeded)); files["jobs/photos.1/"+name] != "mine" {
			t.Errorf("files = %q, want %s in photos.1", files, name)
		}
	}
}
