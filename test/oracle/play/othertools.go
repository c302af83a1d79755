package play

import (
	"fmt"
	"math/rand/v2"
	"path"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/oracle"
)

// toolOptions are the options that only drawToolOptions changes.
var toolOptions = []Option{Compare, MediaTypes, DirMarkers, MTime}

// drawToolOptions appends two passes with the options that imitate rclone and aws-cli to a third of
// the option sequences. Like drawDialects, it leaves the earlier steps as they are.
func (d *drawer) drawToolOptions() {
	d.Rand = rand.New(rand.NewPCG(d.Seed, 0x7001))
	if d.Seed%2 != 0 || !d.chance(33) {
		return
	}
	d.add(Step{Do: Run}) // A node's job can be edited only between passes.
	d.set(List)
	d.set(StopAfter)
	if d.chance(70) {
		d.set(Compare, "rclone")
	}
	if d.From == "disk" && d.To != "disk" {
		d.set(MediaTypes, pick(d, []string{"rclone", "aws"}))
	}
	if d.From != "disk" {
		d.set(DirMarkers, "false")
		d.add(Step{Do: Write, Key: "marked/"})
	}
	if d.From != "disk" && d.To == "disk" {
		d.set(MTime, "upload")
	}
	for range 2 {
		key := d.key()
		d.add(Step{Do: Write, Key: fmt.Sprint("typed-", len(d.Steps), pick(d, []string{"", ".html"})), Size: d.size()})
		d.add(Step{Do: Write, Key: key, Size: d.size()})
		d.add(Step{Do: Stale, Key: key}) // Only the content and the time of this copy differ.
		d.add(Step{Do: Age})
		d.add(Step{Do: Next, DryRun: d.chance(30)})
	}
}

// decoyTime returns the mtime metadata for a new source object. It is "" unless the job must ignore it.
func (w *world) decoyTime() string {
	if !w.wanted.has(MTime) {
		return ""
	}
	return recorded(w.created.Add(-2 * month))
}

// unlikeTool returns a breach for each key that a pass in one piece copied, and whose copy lacks the
// type or the time that MediaTypes or MTime asks for.
func (w *world) unlikeTool(p *oracle.Pass) (found []oracle.Breach) {
	if p.Outcome == nil || p.Interrupted || p == w.last {
		return nil
	}
	// The types of other names depend on the machine. A store may supply a type that is missing.
	wantType := map[string]string{
		"rclone": "application/octet-stream", "rclone.html": "text/html; charset=utf-8", "aws.html": "text/html",
	}
	for i := range p.Outcome.Records {
		r := &p.Outcome.Records[i]
		key := r.ExactKey()
		if _, exists := p.After.Objects[key]; !exists || r.Outcome != "copied" || !strings.HasPrefix(key, "typed-") {
			continue
		}
		got, want := p.After.Objects[key].Modified, p.SourceAfter.Objects[key].Modified
		if w.options.has(MTime) && got.Sub(want).Abs() > time.Second {
			what := fmt.Sprintf("has the time %v instead of its upload time %v", got, want)
			found = append(found, oracle.Breach{Promise: oracle.Arrives, Key: key, What: what})
		}
		if want := wantType[w.options.get(MediaTypes)+path.Ext(key)]; want != "" {
			if got := w.dst.(*bucket).objects.Get(key).Header.Get("Content-Type"); got != want {
				what := fmt.Sprintf("has the type %q instead of %q", got, want)
				found = append(found, oracle.Breach{Promise: oracle.Arrives, Key: key, What: what})
			}
		}
	}
	return found
}
