package destinations

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// addLater adds a job whose first pass begins at time 20, after the switches of these tests.
func (d *stateDir) addLater(id, from, to string) *localJob {
	j := d.add(id, fsm.MaxLevel, from, to)
	must(d.t, j.Carry(d.t.Context(), func(*fsm.Carrier) {})) // as a run does first
	j.exchange()
	j.apply(fsm.StartPass{Job: id, Nonce: j.nonce, Pass: 1, At: 20, Clock: 20, Ends: j.ends})
	return j
}

func TestSwitchBindsTheSourcesOfOtherStates(t *testing.T) {
	for _, pruned := range []bool{false, true} {
		d := newStateDir(t)
		monday := d.add("a", fsm.MaxLevel, "feed/", "to/")
		monday.pass()
		monday.exchange()
		if pruned {
			must(t, d.record().Remember(t.Context(), monday.Machine))
			must(t, os.RemoveAll(filepath.Join(d.path, "jobs", "a")))
		}
		migration := d.add("m", fsm.MaxLevel, "old/", "to/")
		migration.finish(10)
		migration.exchange()

		d.addLater("o", "other/", "to/").wantProtected(0)
		tuesday := d.addLater("b", "feed/", "to/")
		tuesday.wantProtected(10)
		knowsCopies := false
		tuesday.Machine.Read(func(s *fsm.State) {
			for _, f := range s.FilledFor(s.Job("b")) {
				knowsCopies = knowsCopies || f.Own
			}
		})
		if knowsCopies == pruned {
			t.Errorf("pruned: %t; the new job has the records of the earlier one: %t, want %t", pruned, knowsCopies, !pruned)
		}
		must(t, d.record().Release(t.Context(), fsm.ReleaseDestination{At: at("to/"), Job: "b"}))
		d.addLater("c", "feed/", "to/").wantProtected(0)
	}
}

func TestRecordOfLevel5GetsItsRoutes(t *testing.T) {
	d := newStateDir(t)
	d.add("a", 5, "feed/", "to/").pass()
	must(t, os.MkdirAll(Dir(d.path), 0o700))
	must(t, os.WriteFile(d.record().file(), []byte(`{"level":5,"id":1,"destinations":[{"at":{"server":"s3","path":"dG8v"},`+
		`"writers":[{"job":"m","id":"e","source":{"server":"s3","path":"b2xkLw=="},"left":1,"disowned":true,"protected":10}]}]}`), 0o600))
	d.addLater("b", "feed/", "to/").wantProtected(10)
}

func TestSwitchesWithManyRoutesCanBeLoaded(t *testing.T) {
	d := newStateDir(t)
	var routes []fsm.Route
	for i := range 100 {
		routes = append(routes, fsm.Route{Source: at(fmt.Sprintf("dump/%090d/", i)), Destination: at("to/"), Arrived: 1})
	}
	must(t, d.record().update(t.Context(), func(c *contents) error {
		for i := range entriesPerCommand {
			w := fsm.Writer{ID: fmt.Sprint(i), Source: at("old/"), Left: 1, Disowned: true, Protected: 10}
			w.Routes, w.ExemptRoutes = routes[:50], routes[50:]
			c.put(&entry{Writer: w, at: at(fmt.Sprint("to/", i, "/"))})
		}
		return nil
	}))
	d.addLater("b", "dump/", "to/").wantProtected(10)
}
