//go:build integration

package released

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
)

// firstPresetFormat is the format of the first release that has a preset.
const firstPresetFormat = 4

// presetObjects is the number of objects in each source of forEachPreset.
const presetObjects = 40

// forEachPreset runs test with the program of each runnable release that has a preset. ends holds the
// source and destination of a migration between buckets, and of one between directories.
func forEachPreset(t *testing.T, test func(o *opened, ends [][]string)) {
	first := slices.IndexFunc(binary.Releases, func(r binary.Release) bool { return r.Format == firstPresetFormat })
	for _, release := range runnableSince(first) {
		t.Run(release.Version, func(t *testing.T) {
			busy.Parallel(t)
			o := openEmpty(t)
			o.program.Path = o.must(binary.Released(release.Commit))
			o.program.Env = append(o.program.Env, "AWS_ACCESS_KEY_ID=writer", "AWS_SECRET_ACCESS_KEY=not-a-secret-2")
			objects := Objects{}
			for i := range presetObjects {
				objects[fmt.Sprint("k", i)] = strings.Repeat("x", 8<<10)
			}
			from, to := o.store.Buckets.Ends("preset")
			o.must("", from.Put(longAgo, objects))
			src := t.TempDir()
			writeInput(t, src, objects, time.Now().Add(-longAgo))
			test(o, [][]string{{from.URL(""), to.URL("")}, {src, t.TempDir()}})
		})
	}
}

// TestReleasedPresetOnANode submits migrations to a node of each release, and again after the upgrade.
// They must still be the same jobs, whatever defaults the preset has gained.
func TestReleasedPresetOnANode(t *testing.T) {
	busy.Parallel(t)
	forEachPreset(t, func(o *opened, ends [][]string) {
		data := []string{filepath.Join(o.dir, "node", "node.json")}
		n := o.start(data)[0]
		add := func(code int, args ...string) string {
			var created client.Created
			line := slices.Concat([]string{"add", "--set", "preset=migrate", "--json"}, args)
			o.decode(o.must(n.Ctl(code, line...)), &created)
			return created.ID
		}
		ends = append(ends, []string{ends[1][0], o.t.TempDir(), "--links", "--set", "preserve.owner=true"})
		var ids []string
		for _, args := range ends {
			ids = append(ids, add(0, append(args, "--yes")...))
			o.must("", n.Reaches(ids[len(ids)-1], "succeeded"))
		}
		_, err := n.End(syscall.SIGTERM)
		o.must("", err)

		o.program.Path = today
		n = o.start(data)[0]
		for i, args := range ends {
			for _, flags := range [][]string{nil, {"--yes"}} {
				if id := add(0, slices.Concat(args, flags)...); id != ids[i] {
					o.t.Errorf("ctl add %q names the job %s after the upgrade, want %s", args, id, ids[i])
				}
			}
			add(1, append(args, "--yes", "--set", "buckets.retained=publish")...)
		}
		o.checkJobFileIsUnchanged(n, ids[1], ends[1])
	})
}

// checkJobFileIsUnchanged checks that the API and ctl edit find no change in the file of a migration.
func (o *opened) checkJobFileIsUnchanged(n *Node, id string, dirs []string) {
	o.t.Helper()
	text, err := json.Marshal(map[string]any{
		"preset": "migrate", "source": map[string]string{"url": dirs[0]}, "destination": map[string]string{"url": dirs[1]},
	})
	o.must("", err)
	api, err := n.Client()
	o.must("", err)
	defer api.Close()
	if p, err := api.Preview(o.t.Context(), text); err != nil || !p.Same || p.ID != id {
		o.t.Errorf("Preview(%s) = %+v, %v; want the same job %s", text, p, err, id)
	}
	o.must("", os.WriteFile(filepath.Join(o.dir, "job.json"), text, 0o600))
	before := o.must(n.Ctl(0, "look", id))
	o.must(n.Ctl(0, "edit", id, "-f", "job.json"))
	if after := o.must(n.Ctl(0, "look", id)); after != before {
		o.t.Errorf("ctl edit with the job's own file changed it to\n%s\nwant\n%s", after, before)
	}
}

// TestReleasedPresetResumes has each release pause a local migration. The current program must resume
// that pass, and then finish the migration.
func TestReleasedPresetResumes(t *testing.T) {
	busy.Parallel(t)
	forEachPreset(t, func(o *opened, ends [][]string) {
		release := *o.program
		o.program.Path = today
		for _, args := range ends {
			state := o.t.TempDir() // A release cannot use a directory that the current program has used.
			line := slices.Concat([]string{"migrate", "--yes", "--state-dir", state, "--set", "task.objects=1"}, args)
			limited := slices.Concat(line, []string{"--stop-after", "objects=1", "--bandwidth", "16K", "--concurrency", "1"})
			o.must(release.Run(1, limited...))
			r, err := driver.Program(*o.program).Run(o.t.Context(), line...)
			o.must("", err)
			o.wantCode("the repeated migrate", r.Code, 0)
			if out := r.Stdout + r.Stderr; !strings.Contains(out, "resuming pass 1") || strings.Contains(out, "options changed") {
				o.t.Errorf("%q printed %q, want it to resume the release's pass", line, out)
			}
			o.must(o.program.Run(0, append(line, "--final", "-o", filepath.Join(o.t.TempDir(), "report.html"))...))
		}
	})
}
