//go:build integration && linux

package main

import (
	"crypto/md5"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/sink"
	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// TestMain lets the test binary act as the launcher and as the bare client.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && (os.Args[1] == launchCommand || os.Args[1] == bareCommand) {
		main()
		return
	}
	m.Run()
}

// exitAtOnce is the environment that keeps the race detector from delaying each child's exit.
var exitAtOnce = []string{"GORACE=atexit_sleep_ms=0"}

// testBench returns a benchmark of the floor on tiny versions of the selected workloads. The floor
// does not flush, because that would wait for the data of all other tests.
func testBench(t *testing.T, only string) *bench {
	t.Helper()
	dir := t.TempDir()
	b, err := newBench(t.Context(), options{dir: dir, out: filepath.Join(dir, "out.json"), only: only, programs: results.Floor, rounds: 1, scale: maxScale})
	if err != nil {
		t.Fatal(err)
	}
	b.flush, b.contenders[0].durable = func(string) error { return nil }, true
	b.contenders[0].command = func(t *trial) (command, error) {
		c, err := floorCommand(t)
		c.env = exitAtOnce
		return c, err
	}
	return b
}

// idle returns a program that succeeds without doing anything.
func idle(name string) program {
	return program{name: name, path: "true", durable: true, command: func(t *trial) (command, error) { return t.invoke(exitAtOnce) }}
}

func TestOnlyRunsThatDoTheWorkCount(t *testing.T) {
	b := testBench(t, "^(disk-disk-small|s3-disk-small|disk-md5-large|s3-s3-multipart|list|compare)$")
	b.contenders = append(b.contenders, idle("idle"))
	if err := b.measure(t.Context()); err != nil {
		t.Fatal(err)
	}
	saved, err := results.Load(b.out)
	if err != nil || len(saved.Workloads) != 6 {
		t.Fatalf("saved results = %v, %v; want 6 workloads", saved, err)
	}
	for _, w := range saved.Workloads {
		if p := w.Program(results.Floor); len(p.Runs) != 1 || p.Seconds() <= 0 {
			t.Errorf("%s: the floor's result is %+v, want one run", w.ID, p)
		}
		if p := w.Program("idle"); len(p.Runs) != 0 || !strings.Contains(p.Failure, "want") {
			t.Errorf("%s: the idle program's result is %+v, want a failed check", w.ID, p)
		}
	}
}

func TestFailureOfBrigadeEndsTheBenchmark(t *testing.T) {
	b := testBench(t, "^list$")
	b.contenders = []program{idle(results.Brigade)}
	if err := b.measure(t.Context()); err == nil {
		t.Error("measure succeeded although Brigade listed nothing, want an error")
	}
}

func TestChecksFindWrongContent(t *testing.T) {
	d := &dataset{datasetID: datasetID{kind: disk}, dir: t.TempDir()}
	if err := d.addFile("k", strings.NewReader("abcd")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		key, parts string
		right      bool
	}{
		{"k", "abcd", true}, {"k", "a,bcd", true},
		{"k", "abcx", false}, {"k", "cd,ab", false}, {"k", "abc", false}, {"k", "abcd,e", false}, {"other", "abcd", false},
	} {
		var parts []sink.Part
		for p := range strings.SplitSeq(c.parts, ",") {
			parts = append(parts, sink.Part{Size: int64(len(p)), MD5: fmt.Sprintf("%x", md5.Sum([]byte(p)))})
		}
		if err := d.checkParts(map[string][]sink.Part{c.key: parts}); (err == nil) != c.right {
			t.Errorf("checkParts(%s = %q) = %v, want success = %v", c.key, c.parts, err, c.right)
		}
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, c.key), []byte(strings.ReplaceAll(c.parts, ",", "")), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := d.checkDir(dir); (err == nil) != c.right {
			t.Errorf("checkDir(%s = %q) = %v, want success = %v", c.key, c.parts, err, c.right)
		}
	}
}

func TestPeakMemoryExcludesTheBenchmark(t *testing.T) {
	ballast, err := unix.Mmap(-1, 0, 256<<20, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_POPULATE)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(ballast)
	run, _, err := timed(t.Context(), command{args: []string{"true"}, env: append(environment(t.TempDir()), exitAtOnce...)}, "")
	if err != nil || run.MaxRSS <= 0 || run.MaxRSS >= int64(len(ballast)) {
		t.Errorf("timed(true) = %d bytes of memory, %v; want less than the %d bytes of the parent", run.MaxRSS, err, len(ballast))
	}
}

func TestEveryProgramRunsInEveryRoundInTurn(t *testing.T) {
	w := workload{Workload: &results.Workload{Targets: []results.Target{{Program: results.Rclone, Speed: 1.5}, {Program: results.JuiceFS, Speed: 2}}}}
	b := &bench{options: options{rounds: 2}}
	for i, name := range []string{results.Brigade, results.Rclone, results.JuiceFS, results.S5cmd, results.MC} {
		b.contenders = append(b.contenders, idle(name))
		w.Programs = append(w.Programs, &results.Program{Name: name, Runs: []results.Run{{Seconds: []float64{1, 2.5, 2.5, 1.4, 1.6}[i]}}})
	}
	var got []string
	for _, p := range b.due(w, 1) {
		got = append(got, p.name)
	}
	if diff := cmp.Diff([]string{results.Rclone, results.JuiceFS, results.S5cmd, results.MC, results.Brigade}, got); diff != "" {
		t.Errorf("programs in the second round mismatch (-want +got):\n%s", diff)
	}
}

func TestExtraRoundsDependOnlyOnTheRegularOnes(t *testing.T) {
	b := &bench{options: options{rounds: 1, extra: 3}, contenders: []program{idle(results.Brigade), idle(results.Rclone)}}
	for _, c := range []struct {
		speeds []float64 // by round; the target is 2
		due    int
	}{
		{[]float64{1.9}, 2}, {[]float64{2.1}, 2}, {[]float64{1.7}, 0}, {[]float64{2.3}, 0}, {[]float64{1.9, 2.5, 2.5}, 2},
	} {
		ours, theirs := &results.Program{Name: results.Brigade}, &results.Program{Name: results.Rclone}
		for _, speed := range c.speeds {
			ours.Runs = append(ours.Runs, results.Run{Seconds: 1})
			theirs.Runs = append(theirs.Runs, results.Run{Seconds: speed})
		}
		w := &results.Workload{Targets: []results.Target{{Program: results.Rclone, Speed: 2}}, Programs: []*results.Program{ours, theirs}}
		if got := len(b.due(workload{Workload: w}, len(c.speeds))); got != c.due {
			t.Errorf("after the speeds %v, %d programs are due, want %d", c.speeds, got, c.due)
		}
	}
}

func TestLimitAndResume(t *testing.T) {
	b := testBench(t, "^list$")
	b.rounds, b.limit = 2, time.Nanosecond
	if err := b.measure(t.Context()); err != nil {
		t.Fatal(err)
	}
	first := b.workloads[0].Program(results.Floor).Runs
	if len(first) != 1 || len(b.results.Notes) != 1 {
		t.Fatalf("after the limit there are %d runs and the notes %v, want one of each", len(first), b.results.Notes)
	}
	resumed := testBench(t, "^list$")
	resumed.rounds, resumed.out = 2, b.out
	if err := resumed.restore(); err != nil {
		t.Fatal(err)
	}
	if err := resumed.measure(t.Context()); err != nil {
		t.Fatal(err)
	}
	if runs := resumed.workloads[0].Program(results.Floor).Runs; len(runs) != 2 || runs[0].Seconds != first[0].Seconds {
		t.Errorf("runs after resuming = %+v, want %+v and one more", runs, first)
	}
	resumed.results.Versions[results.Brigade] = "another build"
	if err := resumed.restore(); err == nil {
		t.Error("restore accepted the results of another build, want an error")
	}
}

func TestCheckFreeSpaceNamesTheSpaceNeeded(t *testing.T) {
	if err := checkFreeSpace(t.TempDir(), 0); err != nil {
		t.Errorf("checkFreeSpace(0) = %v, want nil", err)
	}
	if err := checkFreeSpace(t.TempDir(), 1e18); err == nil || !strings.Contains(err.Error(), "needs 1.0 EB") {
		t.Errorf("checkFreeSpace(1e18) = %v, want an error that it needs 1.0 EB", err)
	}
}
