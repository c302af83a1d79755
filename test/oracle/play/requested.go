package play

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/test/oracle"
)

// requestedName is the name of the user metadata that SetMetadata requests.
const requestedName = "wanted"

// drawRequested makes a quarter of the sequences to buckets request values, and changes those whenever
// the sequence changes other options. It draws no numbers, so recorded seeds keep their other steps.
func (d *drawer) drawRequested() {
	if d.To == "disk" || d.Seed/2%4 != 1 {
		return
	}
	steps := func(n int) []Step {
		return []Step{
			{Do: Set, Option: SetMetadata, Values: []string{requestedName + "=" + strconv.Itoa(n%2)}},
			{Do: Set, Option: SetCacheControl, Values: []string{"max-age=" + strconv.Itoa(n%3)}},
		}
	}
	for i, step := range slices.Backward(d.Steps) {
		if step.Do == Set && step.Option == Delete {
			d.Steps = slices.Insert(d.Steps, i, steps(i)...)
		}
	}
	d.Steps = slices.Insert(d.Steps, 0, steps(0)...)
}

// unmetRequests returns a breach for each key that a pass in one piece copied or skipped, and whose copy
// lacks a requested value.
func (w *world) unmetRequests(p *oracle.Pass) (found []oracle.Breach) {
	b, isBucket := w.dst.(*bucket)
	if !isBucket || p.Outcome == nil || p.Interrupted || p == w.last {
		return nil
	}
	_, metadata, _ := strings.Cut(w.options.get(SetMetadata), "=")
	wanted := map[string]string{
		"Cache-Control": w.options.get(SetCacheControl), strings.TrimSuffix(b.meta, "Mtime") + requestedName: metadata,
	}
	for i := range p.Outcome.Records {
		r := &p.Outcome.Records[i]
		key := r.ExactKey()
		o := b.objects.Get(key)
		if r.Outcome != "copied" && r.Outcome != "skipped" || o == nil || p.Hurt(key) || strings.HasSuffix(key, "/") {
			continue
		}
		if tag := w.options.get(SetTags); !strings.Contains(o.Tags, tag) {
			what := fmt.Sprintf("%q was %s, but its tags %q lack %s", key, r.Outcome, o.Tags, tag)
			found = append(found, oracle.Breach{Promise: oracle.Arrives, What: what})
		}
		for name, want := range wanted {
			if got := o.Header.Get(name); want != "" && got != want {
				what := fmt.Sprintf("%q was %s, but its %s is %q instead of %q", key, r.Outcome, name, got, want)
				found = append(found, oracle.Breach{Promise: oracle.Arrives, What: what})
			}
		}
	}
	return found
}
