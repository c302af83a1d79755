//go:build integration

package migration

import (
	"fmt"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
)

// server returns a versioned bucket "b" with one key "k". Each letter of history is a version with
// that content, and "-" is a delete marker.
func server(history string) account.State {
	b := &account.Bucket{Settings: map[string]string{account.Versioning: "Enabled"}, Keys: map[string][]account.Version{}}
	for i, c := range history {
		b.Keys["k"] = append(b.Keys["k"], account.Version{ID: fmt.Sprint(i), Marker: c == '-', SHA256: string(c)})
	}
	return account.State{"b": b}
}

// withReport gives a pass a report that maps the source's entries to the same IDs, and returns the
// claim about the key.
func withReport(p *Pass) *KeyClaim {
	k := &KeyClaim{Outcome: "copied"}
	for _, v := range p.Source["b"].Keys["k"] {
		k.Entries = append(k.Entries, Entry{State: "copied", Marker: v.Marker, SourceID: v.ID, DestinationID: v.ID})
	}
	p.Report = &Report{Buckets: map[string]*BucketClaim{"b": {State: "succeeded", Keys: map[string]*KeyClaim{"k": k}}}}
	return k
}

func TestJudgeFindsEachBreach(t *testing.T) {
	lock := func(p *Pass) { p.After["b"].Keys["k"][0].Lock.LegalHold = true }
	losesMarker := func(p *Pass) {
		p.Past = Past{{"b", "k"}: server("a-")["b"].Keys["k"]}
		p.Source, p.Before, p.After = server("a"), server("a-"), server("a")
	}
	for name, c := range map[string]struct {
		change func(*Pass)
		want   []Promise
	}{
		"exact copy":                 {func(*Pass) {}, nil},
		"exact report":               {func(p *Pass) { withReport(p) }, nil},
		"interrupted":                {func(p *Pass) { p.After, p.Succeeded = server("a-"), false }, nil},
		"duplicate":                  {func(p *Pass) { p.After = server("a-bb") }, []Promise{AddsOnce, Completes}},
		"duplicate in a failed pass": {func(p *Pass) { p.After, p.Succeeded = server("aa"), false }, []Promise{AddsOnce}},
		"missing marker":             {func(p *Pass) { p.After = server("ab") }, []Promise{Completes}},
		"deleted version":            {func(p *Pass) { p.Before = server("x") }, []Promise{Preserves}},
		"missing bucket":             {func(p *Pass) { p.After = nil }, []Promise{Completes}},
		"excluded bucket":            {func(p *Pass) { p.Job.Exclude = []string{"*"} }, []Promise{Preserves}},
		"excluded key":               {func(p *Pass) { p.Job.ExcludeDir = "k" }, []Promise{Restrains}},
		"unrequested lock":           {lock, []Promise{Restrains}},
		"wrong lock":                 {func(p *Pass) { lock(p); p.Job.Locks = true }, []Promise{Completes}},
		"named lock": {func(p *Pass) {
			lock(p)
			p.Job.Locks, withReport(p).Lost = true, []string{"lock"}
		}, nil},
		"unrequested policy": {func(p *Pass) { p.After["b"].Settings[account.Policy] = "x" }, []Promise{Restrains}},
		"missing setting":    {func(p *Pass) { p.Source["b"].Settings[account.Tags] = "x" }, []Promise{Completes}},
		"overwritten setting": {func(p *Pass) {
			p.Foreign, p.After["b"].Settings[account.Tags] = map[string]bool{"b": true}, "x"
		}, []Promise{Preserves}},
		"removed stale marker": {func(p *Pass) { losesMarker(p); p.Job.RemovesMarkers = true }, nil},
		"that, unasked":        {losesMarker, []Promise{Preserves}},
		"removed marker that the source has": {func(p *Pass) {
			p.Job.RemovesMarkers, p.Succeeded, p.Before, p.After = true, false, server("a-"), server("a")
		}, []Promise{Preserves}},
		"wrong ID": {func(p *Pass) { withReport(p).Entries[0].DestinationID = "x" }, []Promise{Reports}},
		"duplicate named as surplus": {func(p *Pass) {
			k := withReport(p)
			p.After, k.Entries = server("a-bb"), append(k.Entries, Entry{State: "surplus", DestinationID: "3"})
		}, []Promise{AddsOnce, Reports}},
		"surplus that is current": {func(p *Pass) {
			k := withReport(p)
			p.LateWrites, p.After, k.Entries = true, server("a-ba"), append(k.Entries, Entry{State: "surplus", DestinationID: "3"})
		}, []Promise{Completes}},
		"marker named as omitted": {func(p *Pass) {
			k := withReport(p)
			p.After, k.Entries[1].State, k.Entries[2].DestinationID = server("ab"), "omitted", "1"
		}, []Promise{Reports}},
	} {
		p := Pass{
			Job:    Job{Versions: true, Settings: account.DefaultSettings()},
			Source: server("a-b"), Before: server(""), After: server("a-b"), Succeeded: true,
		}
		c.change(&p)
		var got []Promise
		for _, b := range Judge(p) {
			got = append(got, b.Promise)
		}
		if got = slices.Compact(got); !slices.Equal(got, c.want) {
			t.Errorf("%s: Judge() = %s, want %v", name, Summary(Judge(p)), c.want)
		}
	}
}
