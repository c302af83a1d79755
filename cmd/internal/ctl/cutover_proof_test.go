//go:build integration

package ctl_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// These tests change something behind the back of a job, and check what its cutover then says.

func (b *watchBench) do(errs ...error) {
	b.T.Helper()
	if err := errors.Join(errs...); err != nil {
		b.T.Fatal(err)
	}
}

func (b *watchBench) wantMissing(key string) {
	b.T.Helper()
	if _, err := os.Stat(filepath.Join(b.Dst, key)); !errors.Is(err, os.ErrNotExist) {
		b.T.Errorf("Stat(%s) at the destination = %v, want it to be missing", key, err)
	}
}

// copyOnce runs a job without watch into the given directory, and checks its exit code.
func (b *watchBench) copyOnce(code int, id, from, to string, flags ...string) {
	b.T.Helper()
	b.Run(exitcode.OK, append([]string{"ctl", "add", from + "/", to + "/", "--id", id, "--yes"}, flags...)...)
	b.Run(code, "ctl", "status", "--watch", id)
}

func TestSampleFindsAnOverwriteOfTheSameSize(t *testing.T) {
	b := newWatchBench(t)
	b.do(os.WriteFile(filepath.Join(b.Dst, "d/1"), []byte("CONTENT 1"), 0o600))
	b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
	b.wantContent("d/1", "content 1")
}

func TestCutoverComparesAfterAnotherJobHasWritten(t *testing.T) {
	b := newWatchBench(t)
	other := filepath.Join(b.Dir, "other")
	b.Write("lost", "event") // No sample includes this key.
	b.do(os.Mkdir(other, 0o700), os.WriteFile(filepath.Join(other, "lost"), []byte("from another source"), 0o600))
	b.copyOnce(exitcode.OK, "other", other, b.Dst)
	b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
	b.wantContent("lost", "event")
}

func TestWaitComparesAfterAVerifyJobHasFoundDifferences(t *testing.T) {
	b := newWatchBench(t)
	b.Write("lost", "event")
	b.copyOnce(exitcode.Differs, "check", b.Src, b.Dst, "--type", "verify")
	if v := b.Status("photos").Verdict; v.Proven {
		t.Errorf("the watching job has the verdict %+v, want it not proven", v)
	}
	if out, _ := b.Run(exitcode.OK, "ctl", "status", "photos"); !strings.Contains(out, "a verify job has found differences") {
		t.Errorf("ctl status = %s, want the reason for the verdict", out)
	}
	b.cutover(exitcode.OK, "has found differences", "--step", "wait")
	b.wantContent("lost", "event")
}

// rot creates a copy that has its source's size and time but other content. No sample includes it.
func (b *watchBench) rot(key string) {
	b.T.Helper()
	b.Write(key, "right")
	src, dst, old := filepath.Join(b.Src, key), filepath.Join(b.Dst, key), time.Now().Add(-time.Hour)
	b.do(os.MkdirAll(filepath.Dir(dst), 0o755), os.WriteFile(dst, []byte("wrong"), 0o600), os.Chtimes(src, old, old), os.Chtimes(dst, old, old))
}

func (b *watchBench) findRot(below string) {
	b.T.Helper()
	b.copyOnce(exitcode.Differs, "check", filepath.Join(b.Src, below), filepath.Join(b.Dst, below), "--type", "verify", "--set", "verify=reread")
}

func TestCutoverReplacesWhatAVerifyJobFoundCorrupt(t *testing.T) {
	for name, below := range map[string]string{"the same directories": "", "a subdirectory": "sub"} {
		t.Run(name, func(t *testing.T) {
			b := newWatchBench(t)
			b.rot("sub/rotten")
			b.findRot(below)
			b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
			b.wantContent("sub/rotten", "right")
		})
	}
}

func TestCutoverReplacesASingleFileThatAVerifyJobFoundCorrupt(t *testing.T) {
	b := newWatchBench(t)
	b.rot("sub/rotten")
	b.Run(exitcode.OK, "ctl", "add", b.Src+"/sub/rotten", b.Dst+"/sub/", "--id", "check", "--type", "verify", "--set", "verify=reread")
	b.Run(exitcode.Differs, "ctl", "status", "--watch", "check")
	b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
	b.wantContent("sub/rotten", "right")
}

func TestNewWatchingJobReplacesWhatAVerifyJobFoundCorrupt(t *testing.T) {
	b := newWatchBench(t)
	b.Run(exitcode.OK, "ctl", "pause", "photos")
	b.Run(exitcode.OK, "ctl", "rm", "photos")
	b.rot("sub/rotten")
	b.findRot("")
	b.Run(exitcode.OK, "ctl", "add", b.Src+"/sub/", b.Dst+"/sub/", "--id", "photos", "--yes", "--set", "watch.source=webhook")
	b.cutover(exitcode.OK, "stop all writes", "--step", "wait")
	b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
	b.wantContent("sub/rotten", "right")
}

func TestRepeatedStepComparesAgain(t *testing.T) {
	b := newWatchBench(t)
	b.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "delete.mode=apply", "--set", "delete.max_share=100%")
	b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
	b.Write("late", "write")
	b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
	b.wantContent("late", "write")

	// Each side loses an object, and an application adds one.
	b.do(os.Remove(filepath.Join(b.Dst, "late")), os.Remove(filepath.Join(b.Src, "d/1")), os.WriteFile(filepath.Join(b.Dst, "new"), nil, 0o600))
	b.cutover(exitcode.Differs, "it is not safe to switch: 2 objects differ", "--step", "stopped")
	b.cutover(exitcode.Differs, "2 conflicts", "--step", "switched")
	b.wantOutput(exitcode.OK, "finished, but", "report", "photos")
	out, _ := b.Run(exitcode.OK, "verify-report", filepath.Join(b.Dir, "report.csv"))
	output.Contains(t, "verify-report", out, "NOT PROVEN: 2 objects differ")
	b.wantMissing("late")
	b.wantContent("d/1", "content 1")
	b.wantContent("new", "")
}

func TestProtectionOutlivesTheJobAndFollowsALink(t *testing.T) {
	b := newWatchBench(t)
	b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
	b.cutover(exitcode.OK, "no conflicts", "--step", "switched")
	b.Run(exitcode.OK, "ctl", "rm", "photos")
	b.do(os.WriteFile(filepath.Join(b.Dst, "d/1"), []byte("application"), 0o600), os.Remove(filepath.Join(b.Dst, "d/2")))
	b.copyOnce(exitcode.Differs, "below", filepath.Join(b.Src, "d"), filepath.Join(b.Dst, "d"))
	b.do(os.Rename(b.Dst, b.Dst+"-moved"), os.Symlink(b.Dst+"-moved", b.Dst))
	b.copyOnce(exitcode.Differs, "moved", b.Src, b.Dst+"-moved")
	b.copyOnce(exitcode.Differs, "linked", b.Src, b.Dst)
	b.wantContent("d/1", "application")
	b.wantMissing("d/2")

	out, _ := b.Run(exitcode.OK, "ctl", "destinations", "--json")
	var list client.DestinationList
	b.do(json.Unmarshal([]byte(out), &list))
	for _, d := range list.Destinations {
		b.Run(exitcode.Fatal, "ctl", "destinations", "release", d.ID)
		b.Run(exitcode.OK, "ctl", "destinations", "release", d.ID, "--yes")
	}
	b.copyOnce(exitcode.OK, "released", b.Src, b.Dst)
	b.wantContent("d/1", "content 1")
	b.wantContent("d/2", "content 2")
}

func TestTurningWatchOffKeepsAFailureInView(t *testing.T) {
	b := newWatchBench(t)
	b.denied.Store(true)
	b.Write("failing", "key")
	b.App.In = strings.NewReader("failing\n")
	b.Run(exitcode.OK, "ctl", "changes", "photos", "-")
	b.Eventually("the key has failed", func() bool { return b.Status("photos").Watch.Failing > 0 })
	b.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "watch=false")
	b.wantOutput(exitcode.OK, "finished, but the job, its directories or its remote changed", "report", "photos")
	if v := b.Status("photos").Verdict; v.Find(fsm.DoubtOutdated) == nil {
		t.Errorf("the verdict is %+v, want the reason %s", v, fsm.DoubtOutdated)
	}
}

func TestFindingsOutliveTheVerifyJob(t *testing.T) {
	for name, forget := range map[string]func(*watchBench){
		"removed": func(b *watchBench) { b.Run(exitcode.OK, "ctl", "rm", "check") },
		"run again with a weaker comparison": func(b *watchBench) {
			b.Run(exitcode.OK, "ctl", "edit", "check", "--set", "verify=size")
			b.Run(exitcode.OK, "ctl", "run", "check")
			b.Run(exitcode.OK, "ctl", "status", "--watch", "check")
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newWatchBench(t)
			b.Run(exitcode.OK, "ctl", "pause", "photos")
			b.Run(exitcode.OK, "ctl", "rm", "photos")
			b.rot("sub/rotten")
			b.findRot("")
			forget(b)
			b.wantFindings(true)
			b.copyOnce(exitcode.OK, "part", filepath.Join(b.Src, "d"), filepath.Join(b.Dst, "d"))
			b.copyOnce(exitcode.OK, "filtered", b.Src, b.Dst, "--exclude", "sub/**")
			b.wantFindings(true)
			b.copyOnce(exitcode.OK, "whole", b.Src, b.Dst)
			b.wantContent("sub/rotten", "right")
			b.wantFindings(false)
		})
	}
}

func TestVerifyJobSettlesItsOwnFindings(t *testing.T) {
	b := newWatchBench(t)
	b.rot("rotten")
	b.findRot("")
	b.do(os.WriteFile(filepath.Join(b.Dst, "rotten"), []byte("right"), 0o600))
	b.Run(exitcode.OK, "ctl", "run", "check")
	b.Run(exitcode.OK, "ctl", "status", "--watch", "check")
	b.wantFindings(false)
}

func (b *watchBench) wantFindings(want bool) {
	b.T.Helper()
	if out, _ := b.Run(exitcode.OK, "ctl", "destinations", "--json"); strings.Contains(out, `"differences"`) != want {
		b.T.Errorf("ctl destinations = %s, want findings: %v", out, want)
	}
}
