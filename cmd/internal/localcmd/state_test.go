//go:build integration

package localcmd_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// savedIDs runs a command with --json, and returns the sorted IDs of the jobs in one of its lists.
func savedIDs(b *treetest.Bench, list string, args ...string) (ids []string) {
	b.T.Helper()
	out, _ := b.Run(exitcode.OK, append(args, "--json")...)
	var lists map[string]json.RawMessage
	var jobs []localrun.Saved
	if err := errors.Join(json.Unmarshal([]byte(out), &lists), json.Unmarshal(lists[list], &jobs)); err != nil {
		b.T.Fatalf("brigade %q printed no list %q: %v\n%s", args, list, err, out)
	}
	for _, j := range jobs {
		ids = append(ids, j.ID)
	}
	slices.Sort(ids)
	return ids
}

func TestPruneRemovesOnlyStatesThatProtectNothing(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	jobs := filepath.Join(b.Env["XDG_STATE_HOME"], "brigade", "jobs")
	to := func(name string) string { return filepath.Join(b.Dir, name) }
	b.Put = func(context.Context, string) error {
		return &store.Error{Op: "put", Class: store.Permanent, Err: errors.New("rejected")}
	}
	b.Run(exitcode.Failed, "copy", b.Src, to("failed"), "--id", "failed")
	b.App.Stores = job.Providers()
	for _, id := range []string{"old", "recent", "running", "half-removed"} {
		b.Run(exitcode.OK, "copy", b.Src, to(id), "--id", id)
	}
	b.Run(exitcode.OK, "sync", b.Src, to("mirror"), "--id", "mirror", "--yes")
	b.Run(exitcode.OK, "migrate", b.Src, to("migration"), "--id", "migration")
	b.Run(exitcode.OK, "move", to("old"), to("moved"), "--id", "moved", "--yes")
	lock, err := os.Open(filepath.Join(jobs, "running", job.LockName))
	err = errors.Join(err, fsutil.LockFile(lock), os.WriteFile(filepath.Join(jobs, "half-removed", "restart"), nil, 0o600),
		os.RemoveAll(filepath.Join(jobs, "half-removed", "raft")))
	defer lock.Close()
	all := savedIDs(b, "jobs", "state")
	for _, id := range all {
		if id != "recent" {
			err = errors.Join(err, os.Chtimes(filepath.Join(jobs, id, "last-run"), time.Time{}, time.Now().AddDate(0, 0, -31)))
		}
	}
	if err != nil {
		t.Fatal(err)
	}

	want := []string{"half-removed", "moved", "old"}
	for _, args := range [][]string{{"state", "prune", "--dry-run"}, {"state", "prune"}} {
		if got := savedIDs(b, "removed", args...); !slices.Equal(got, want) {
			t.Errorf("brigade %q removed %q, want %q", args, got, want)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(jobs, "old*")); len(left) > 0 {
		t.Errorf("prune left %q", left)
	}
	out, _ := b.Run(exitcode.Fatal, "state", "prune", "recent", "failed")
	removed, kept, _ := strings.Cut(out, "kept 1 job")
	output.Contains(t, "the first table", removed, "removed 1 job", "recent")
	output.Contains(t, "the second table", kept, "failed")
	b.Run(exitcode.Fatal, "state", "prune", "../jobs/mirror")
	if got, want := savedIDs(b, "jobs", "state"), []string{"failed", "migration", "mirror", "running"}; !slices.Equal(got, want) {
		t.Errorf("brigade state lists %q, want %q", got, want)
	}

	// The source of the move gets new files, and a mirror of it must not delete the only copies.
	b.Write("../old/new", "x")
	b.Run(exitcode.OK, "sync", to("old"), to("moved"), "--yes", "--set", "delete.max_share=100%")
	if _, err := os.Stat(filepath.Join(to("moved"), "d", "0")); err != nil {
		t.Errorf("sync deleted a moved file after its job was pruned: %v", err)
	}
}

// A kill between a job's last commit and the end of its process leaves the record of destinations behind
// the job's state. Restoring an earlier record has the same effect.
func TestPruneKeepsAMoveThatTheRecordLacks(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers()
	b.Run(exitcode.OK, "move", b.Src, b.Dst, "--id", "moved", "--yes")
	record := filepath.Join(b.Env["XDG_STATE_HOME"], "brigade", "destinations", "record", "entries.json")
	if err := os.WriteFile(record, []byte(`{"id":1}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := savedIDs(b, "kept", "state", "prune", "--older-than", "0s"); !slices.Equal(got, []string{"moved"}) {
		t.Errorf("prune kept %q, want the move", got)
	}
}

func TestPlanPredictsTheSizeOfTheRecords(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for i := range 500 {
		b.Write(fmt.Sprintf("%x", sha256.Sum256([]byte{byte(i), byte(i >> 8)})), strconv.Itoa(i))
	}
	var forecast plan.Forecast
	out, _ := b.Run(exitcode.OK, "plan", b.Src, b.Dst, "--json")
	if err := json.Unmarshal([]byte(out), &forecast); err != nil {
		t.Fatal(err)
	}
	b.App.Stores = job.Providers()
	for range 4 {
		b.Run(exitcode.OK, "copy", b.Src, b.Dst, "--id", "job")
	}
	dir := filepath.Join(b.Env["XDG_STATE_HOME"], "brigade", "jobs", "job")
	var size int64
	err := filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() && filepath.Base(filepath.Dir(path)) != "raft" {
			size += info.Size()
		}
		return err
	})
	if err != nil || size > 2*forecast.StateBytes || forecast.StateBytes > 2*size {
		t.Errorf("the records take %d bytes (%v), want the plan's %d within a factor of two", size, err, forecast.StateBytes)
	}
}
