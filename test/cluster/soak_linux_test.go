//go:build integration && figures

package cluster_test

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/sink"
)

// The limits of TestSoak.
const (
	soakResident   = 400  // MiB for each node
	soakLeaderOnly = 0.05 // share of a pass, if that is more than a second
	soakLoss       = time.Minute
)

// soak is a cluster that is being measured.
type soak struct {
	*cluster
	t       *testing.T
	objects int64
	asked   *node // a node that is never killed
}

// usage returns the CPU seconds of all nodes and commands so far, and each node's peak memory in MiB.
func (s *soak) usage() (cpu float64, resident []int) {
	for _, n := range s.nodes {
		field := func(file, after string, i int) int {
			text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", n.proc.PID(), file))
			_, rest, found := strings.Cut(string(text), after)
			if !found {
				s.t.Fatalf("%s has ended: %v", n.name, err)
			}
			value, _ := strconv.Atoi(strings.Fields(rest)[i])
			return value
		}
		cpu += float64(field("stat", ") ", 11)+field("stat", ") ", 12)) / 100 // utime and stime, in ticks
		resident = append(resident, field("status", "VmHWM:", 0)>>10)
	}
	return cpu + cpuSeconds(syscall.RUSAGE_CHILDREN), resident
}

func cpuSeconds(who int) float64 {
	var u syscall.Rusage
	_ = syscall.Getrusage(who, &u) // fails only for an invalid argument
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
}

// disk returns the size of all nodes' data directories in bytes.
func (s *soak) disk() (size int64) {
	for _, n := range s.nodes {
		_ = filepath.WalkDir(n.data, func(path string, _ fs.DirEntry, _ error) error {
			if info, err := os.Lstat(path); err == nil { // Nodes remove files meanwhile.
				size += info.Sys().(*syscall.Stat_t).Blocks * 512
			}
			return nil
		})
	}
	return size
}

// step runs one step and prints its figures, followed by the step's own note.
func (s *soak) step(name string, run func() (note string)) {
	before, _ := s.usage()
	began, servers := time.Now(), cpuSeconds(syscall.RUSAGE_SELF)
	note := run()
	wall := time.Since(began)
	cpu, resident := s.usage()
	s.t.Logf("%-11s %7.1f s, CPU %7.2f s (and %.1f s for the stores), disk %6.1f MiB, peaks %v MiB%s", name, wall.Seconds(),
		cpu-before, cpuSeconds(syscall.RUSAGE_SELF)-servers, float64(s.disk())/(1<<20), resident, note)
	if slices.Max(resident) >= soakResident {
		s.t.Errorf("%s: the nodes had %v MiB resident, want less than %d", name, resident, soakResident)
	}
}

// pass waits for a pass that has just been requested, and checks that it copied the given number of
// objects. It samples the time in which no task runs, so that only the leader can be working. If kill
// is not nil, that node is killed near the end.
func (s *soak) pass(id string, number int, copied int64, kill *node) (note string) {
	var d driver.Job
	var alone, expected time.Duration
	var killed time.Time
	began := time.Now()
	last, progressed, logged, settled := began, began, began, int64(0)
	for range time.Tick(100 * time.Millisecond) {
		now, ok := (&job{id: id}).status(s.t, s.asked)
		if ok && now.Pass == number {
			d = now
		}
		if d.State != "" && d.State != "running" && d.State != "pending" {
			break
		}
		if killed.IsZero() && d.Tasks["running"] == 0 {
			alone += time.Since(last)
		}
		last = time.Now()
		if n := d.Objects["copied"] + d.Objects["skipped"]; n > settled {
			settled, progressed = n, last
		}
		if time.Since(progressed) > timeout {
			s.t.Fatalf("job %s made no progress for %v: %+v", id, timeout, d)
		}
		if time.Since(logged) > time.Minute {
			logged = last
			s.t.Logf("  %d objects after %.0f s", settled, time.Since(began).Seconds())
		}
		if kill != nil && killed.IsZero() && settled >= s.objects*8/10 {
			killed, expected = last, time.Duration(float64(time.Since(began))*float64(s.objects-settled)/float64(settled))
			kill.proc.Kill()
		}
	}
	if n := d.Objects["copied"]; d.State != "succeeded" || n != copied || n+d.Objects["skipped"] != s.objects {
		s.t.Fatalf("job %s has %s with %v, want success with %d of %d copied", id, d.State, d.Objects, copied, s.objects)
	}
	share := alone.Seconds() / time.Since(began).Seconds()
	if share > soakLeaderOnly && alone > time.Second {
		s.t.Errorf("job %s: the leader worked alone for %v, want at most %.0f%% of the pass", id, alone, 100*soakLeaderOnly)
	}
	note = fmt.Sprintf(", leader alone %.1f s (%.1f%%)", alone.Seconds(), 100*share)
	if kill == nil {
		return note
	}
	if killed.IsZero() {
		return note + "; the pass ended before the leader could be killed"
	}
	lost := time.Since(killed) - expected
	if lost > soakLoss {
		s.t.Errorf("killing the leader lost %v, want at most %v", lost, soakLoss)
	}
	kill.start(s.t)
	s.waitWhole(s.t)
	return fmt.Sprintf("%s; killing it lost %.1f s", note, lost.Seconds())
}

// ctl is a step that runs a command, whose output must contain want.
func (s *soak) ctl(name, want string, args ...string) {
	s.step(name, func() string {
		if out := s.asked.must(s.t, append([]string{"ctl"}, args...)...); !strings.Contains(strings.ReplaceAll(string(out), ",", ""), want) {
			s.t.Errorf("ctl %v printed %s, want %q in it", args, out, want)
		}
		return ""
	})
}

// TestSoak has three nodes take SOAK_OBJECTS synthetic objects through a copy, a second pass with 0.1%
// changed, a check, reports and why: make soak. SOAK_KILL kills the leader late in the second pass.
func TestSoak(t *testing.T) {
	objects, err := strconv.ParseInt(os.Getenv("SOAK_OBJECTS"), 10, 64)
	if err != nil || objects < 1000 {
		t.Skip("SOAK_OBJECTS is no number from 1000 up")
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // of the servers, which share the machine with the nodes
	from := sink.New(sink.Options{})
	to := sink.New(sink.Options{
		Numbered: objects, Now: func() time.Time { return time.Now().Truncate(time.Second) },
		Content: func(w io.Writer, _ string, from, n int64) int64 { return sink.WriteSynthetic(w, from, n) },
	})
	side := func(store *sink.Server, bucket string) string {
		server := httptest.NewServer(store)
		t.Cleanup(server.Close)
		return fmt.Sprintf(`{url: "s3://%s/?endpoint=%s&region=us-east-1&path_style=true", access_key: a, secret_key: b}`, bucket, server.URL)
	}
	bucket := fmt.Sprintf("syn%d-%s", objects, cmp.Or(os.Getenv("SOAK_BYTES"), "16"))
	sides := fmt.Sprintf("source: %s\ndestination: %s\n", side(from, bucket), side(to, "to"))

	s := &soak{cluster: newCluster(t, 3), t: t, objects: objects}
	s.useRealTime()
	for _, n := range s.nodes {
		at := slices.Index(n.args, "--concurrency") // memory is measured with the default
		n.args = slices.Delete(n.args, at, at+2)
	}
	s.start(t)
	leader, others := s.leader(t)
	s.asked = others[0]
	add := func(id, kind string, copied int64) string {
		path := filepath.Join(s.dir, id+".yaml")
		if err := os.WriteFile(path, fmt.Appendf(nil, "id: %s\ntype: %s\n%s", id, kind, sides), 0o600); err != nil {
			t.Fatal(err)
		}
		s.asked.must(t, "ctl", "add", path)
		return s.pass(id, 1, copied, nil)
	}

	s.step("copy", func() string { return add("soak", "copy", objects) })
	from.ChangeSynthetic(1000)
	if os.Getenv("SOAK_KILL") == "" {
		leader = nil
	}
	s.step("second pass", func() string {
		s.asked.must(t, "ctl", "run", "soak")
		return s.pass("soak", 2, (objects+999)/1000, leader)
	})
	s.step("check", func() string { return add("check", "verify", 0) })
	s.ctl("report", strconv.FormatInt(objects-(objects+999)/1000, 10), "report", "soak")
	s.ctl("HTML report", fmt.Sprint(objects, " records"), "report", "soak", "-o", filepath.Join(s.dir, "report.html"))
	s.ctl("why", "skipped", "why", "soak", sink.SyntheticKey(objects/2+1))
}
