//go:build integration

package buckets_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/oracle/migration"
)

// usualWatchSeeds is like usualSeeds, for the sequences of watching jobs.
const usualWatchSeeds = 2

// TestSequencesWithWatch is like TestSequences, but each job follows changes until a cutover.
func TestSequencesWithWatch(t *testing.T) { watchSeeds(t, versityGW, versityGW) }

func watchSeeds(t *testing.T, from, to server) {
	forSeeds(t, usualWatchSeeds, func(t *testing.T, seed uint64) {
		s := draw(seed, from.minio)
		s.onNode, s.at = true, false
		if seed%2 == 1 {
			s.job.Bucket, s.job.Versions = "", true
		}
		newWorld(t, s, from, to).watch()
	})
}

// watch applies the changes and faults of each pass of the sequence to a watching job. The cutover
// must then find changes that were never reported.
func (w *world) watch() {
	w.t.Log(&w.sequence)
	node := w.runner.(*nodeRunner)
	for i, e := range w.passes {
		w.changeSource(i, e)
		w.front.expect(e)
		if i == 0 {
			node.add(slices.Concat(w.urls, w.flags(), []string{"--id", jobID, "--set", "watch.source=webhook"}))
		} else {
			w.reportKeys()
		}
		if !node.await(w.front.killed, node.checkInSync) {
			node.process.Kill()
			w.front.CloseClientConnections()
			w.front.expect(events{})
			node.start()
			node.await(nil, node.checkInSync)
		}
		w.judgeInSync(fmt.Sprint("round ", i+1))
	}
	w.front.expect(events{})
	w.changeSource(len(w.passes), events{changes: 3})
	time.Sleep(account.ClockError) // The job's last writes must not seem to follow the switch.
	for _, step := range []string{"stopped", "switched"} {
		_, err := node.ctl("cutover", jobID, "--step", step, "--timeout", passTimeout.String(),
			"--output", filepath.Join(w.t.TempDir(), "cutover.csv"))
		if err != nil {
			w.t.Fatal(finding, err)
		}
	}
	w.judge("the cutover", &driver.Job{State: "succeeded"})
}

// reportKeys reports every key of the selected buckets as changed, including the excluded ones.
func (w *world) reportKeys() {
	var lines strings.Builder
	for name, b := range w.state.Source {
		for key := range b.Keys {
			switch {
			case !w.job.Selects(name):
			case w.job.Bucket == "":
				fmt.Fprintln(&lines, name+"/"+key)
			default:
				fmt.Fprintln(&lines, key)
			}
		}
	}
	file := filepath.Join(w.t.TempDir(), "keys.txt")
	must(w.t, os.WriteFile(file, []byte(lines.String()), 0o600))
	_, err := w.runner.ctl("changes", jobID, file)
	must(w.t, err)
}

func (n *nodeRunner) checkInSync() error {
	var status struct {
		Stale bool
		Watch struct {
			InSync bool `json:"in_sync"`
		}
	}
	out, err := n.ctl("status", "--jobID", jobID, "--json")
	if json.Unmarshal(out, &status) != nil {
		return fmt.Errorf("ctl status printed no status: %w", err)
	}
	if status.Stale || !status.Watch.InSync {
		return fmt.Errorf("the job is not in sync: %s", out)
	}
	return nil
}

// judgeInSync checks a job that is in sync. Only a pass has a report that can explain differences in
// older versions, so until the cutover the oracle requires only the current ones to be complete.
func (w *world) judgeInSync(name string) {
	w.judge(name, nil)
	current := w.state
	current.Before, current.Succeeded = current.After, true
	current.Job.Versions, current.Job.Locks, current.Job.Settings = false, false, nil
	if breaches := migration.Judge(current); len(breaches) > 0 {
		w.t.Fatalf("%s %s is in sync, but has %s", finding, name, migration.Summary(breaches))
	}
}
