//go:build integration

package oracle

import (
	"slices"
	"testing"
	"time"
)

// testKey is the only key of the passes that oneKey describes.
const testKey = "dir/k"

// oneKey describes a killed pass by the content of testKey at the source, and at the destination
// before and after. "" means that the key is absent. The source object is an hour old.
func oneKey(t *testing.T, source, before, after string) *Pass {
	t.Helper()
	modified := time.Now().Add(-time.Hour)
	shelf := func(content string) Shelf {
		s := Shelf{Objects: map[string]Object{}}
		if content != "" {
			s.Objects[testKey] = Object{Data: []byte(content), Modified: modified, Arrived: modified}
		}
		return s
	}
	p := &Pass{Job: Job{Type: "copy"}, Source: &History{}, SourceAfter: shelf(source)}
	if o, ok := p.SourceAfter.Objects[testKey]; ok {
		p.change(t, testKey, &o)
	}
	p.Before, p.After, p.Began, p.Ended = shelf(before), shelf(after), time.Now(), time.Now().Add(time.Hour)
	return p
}

// record sets the metadata mtime that the destination's object had before the pass.
func (p *Pass) record(age time.Duration) {
	o := p.Before.Objects[testKey]
	o.Recorded = time.Now().Add(-age)
	p.Before.Objects[testKey] = o
}

func breaks(p *Pass, promise Promise) bool {
	return slices.ContainsFunc(Judge(p), func(b Breach) bool { return b.Promise == promise && b.Key == testKey })
}

func TestNoKeyIsWorse(t *testing.T) {
	const day = 24 * time.Hour
	deletes := func(f Filter) func(*Pass) {
		return func(p *Pass) { p.Deletes, p.Filter = &Deletes{}, f }
	}
	since := func(age time.Duration) func(*Pass) {
		return func(p *Pass) {
			deletes(Filter{Since: time.Now().Add(-day)})(p)
			p.record(age)
		}
	}
	tampered := func(p *Pass) { p.Tampered = map[string]bool{testKey: true} }
	rewritten := func(p *Pass) { p.change(t, testKey, &Object{Header: []byte("N"), Data: []byte("new!")}) }
	for _, c := range []struct {
		name                  string
		source, before, after string
		setup                 func(*Pass)
		worse                 bool
	}{
		{"untouched", "new", "old", "old", nil, false},
		{"replaced", "new", "old", "new", nil, false},
		{"replaced by a part", "new", "old", "ne", nil, true},
		{"replaced by a live version", "new", "old", "New!", rewritten, false},
		{"replaced by a mix of live versions", "new", "old", "New", rewritten, true},
		{"replaced though excluded", "new", "old", "new", func(p *Pass) { p.Filter.Exclude = []string{"k"} }, true},
		{"replaced though too old", "new", "old", "new", func(p *Pass) { p.Filter.Since = time.Now() }, true},
		{"replaced though newer", "new", "old", "new", func(p *Pass) { p.Update = true; p.record(0) }, true},
		{"replaced and older", "new", "old", "new", func(p *Pass) { p.Update = true; p.record(day) }, false},
		{"damaged by a fault", "new", "old", "nXw", tampered, false},
		{"lost in a failed copy", "new", "old", "", func(p *Pass) { p.Hurt = func(string) bool { return true } }, true},
		{"lost with its source", "new", "old", "", func(p *Pass) { p.change(t, testKey, nil) }, true},
		{"new and partial", "new", "", "ne", func(p *Pass) { p.Outcome = &Outcome{} }, true},
		{"deleted on request", "", "old", "", deletes(Filter{}), false},
		{"deleted by a plan", "", "old", "", func(p *Pass) { p.Deletes = &Deletes{Plan: true} }, true},
		{"deleted though at the source", "new", "old", "", deletes(Filter{}), true},
		{"deleted below an excluded directory", "", "old", "", deletes(Filter{Exclude: []string{"d*"}}), true},
		{"deleted though not included", "", "old", "", deletes(Filter{Include: []string{"*.txt"}}), true},
		{"deleted though too small", "", "old", "", deletes(Filter{MinSize: 4}), true},
		{"deleted with an old recorded time", "", "old", "", since(2 * day), true},
		{"deleted with a recent recorded time", "", "old", "", since(day / 2), false},
	} {
		p := oneKey(t, c.source, c.before, c.after)
		if c.setup != nil {
			c.setup(p)
		}
		if got := breaks(p, Preserves); got != c.worse {
			t.Errorf("%s: Judge() reports a worse key: %v, want %v; breaches: %v", c.name, got, c.worse, Judge(p))
		}
	}
}

func TestPassIsComparedWithDryRun(t *testing.T) {
	const copies, deletes = `{"objects":{"copy":1},"first":[{"key":"dir/k"}]}`, `"objects":1,"first":[{"key":"dir/k"}]`
	for _, c := range []struct {
		name, printed         string
		source, before, after string
		differs               bool
	}{
		{"predicted copy", copies, "new", "old", "new", false},
		{"unpredicted copy", `{}`, "new", "old", "new", true},
		{"copy beyond the named keys", `{"objects":{"copy":1}}`, "new", "old", "new", false},
		{"predicted deletion", `{"delete":{` + deletes + `}}`, "", "old", "", false},
		{"unpredicted deletion", `{}`, "", "old", "", true},
		{"omitted deletion", `{"delete":{` + deletes + `}}`, "", "old", "old", true},
		{"deletion that was to be refused", `{"delete":{"refused":"too many",` + deletes + `}}`, "", "old", "", true},
	} {
		p := oneKey(t, c.source, c.before, c.after)
		dryRun, err := ReadDryRun([]byte(c.printed))
		if err != nil {
			t.Fatal(err)
		}
		dryRun.Began = p.Began
		p.DryRun, p.Deletes, p.Outcome = dryRun, &Deletes{Doubt: time.Second}, &Outcome{State: "succeeded"}
		if got := breaks(p, Predicts); got != c.differs {
			t.Errorf("%s: Judge() reports a difference: %v, want %v; breaches: %v", c.name, got, c.differs, Judge(p))
		}
	}
}

func TestDeletedObjectsBelongInTheTrash(t *testing.T) {
	for saved, lost := range map[string]bool{"trash/1/": false, "kept/1/": true} {
		p := oneKey(t, "", "old", "")
		p.Deletes, p.Aside = &Deletes{}, &Aside{Folder: "kept/", Trash: "trash/"}
		p.After.Objects[saved+testKey] = p.Before.Objects[testKey]
		if got := breaks(p, Saves); got != lost {
			t.Errorf("saved in %s: Judge() reports it as not saved: %v, want %v", saved, got, lost)
		}
	}
}
