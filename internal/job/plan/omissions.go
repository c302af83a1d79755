package plan

import (
	"context"
	"maps"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxSampled is the maximum number of files that a plan or dry run opens to find hard links and
// extended attributes.
const maxSampled = 4096

// maxSettingRequests is the largest number of requests that any provider needs to read a bucket's
// settings.
const maxSettingRequests = 4

// Omissions describes the properties of the source that a copy would not preserve.
type Omissions struct {
	// Leftovers lists everything that would stay behind, for up to 10 buckets of each kind.
	Leftovers []client.Leftover `json:"leftovers,omitempty"`
	// LeftBehind names the features of the source bucket that are not copied.
	LeftBehind []string `json:"left_behind,omitempty"`
	// Lost maps the name of each property to the number of inspected objects that would lose it.
	Lost map[string]int64 `json:"lost,omitempty"`
	// Inspected is the number of objects that were inspected for Lost.
	Inspected int64 `json:"inspected,omitempty"`
	// Symlinks and EmptyDirs count the entries that are skipped because the source's URL lacks the
	// option links or empty_dirs.
	Symlinks  int64 `json:"skipped_symlinks,omitempty"`
	EmptyDirs int64 `json:"skipped_empty_directories,omitempty"`

	facts []leftbehind.Facts // one for each bucket

	sample []string // source names, evenly spread over the objects that would be copied
	// halvings is how many times the sample has been halved. It holds one in every 2^halvings
	// objects.
	halvings int
	copies   int64 // the number of objects that would be copied

	kept            store.Features // the features that the job copies
	settingRequests int64          // requests that a pass needs to read the source bucket's settings
}

// offer adds a key to the sample if it would be copied, and counts it if it is a skipped link.
func (o *Omissions) offer(k transfer.Preview) {
	if k.Action == "filter" && k.Reason == store.ReasonSymlink {
		o.Symlinks++
	}
	if k.Action != "copy" || k.Refused {
		return
	}
	if len(o.sample) == maxSampled && o.copies%(1<<o.halvings) == 0 {
		o.sample = spread(o.sample, maxSampled/2)
		o.halvings++
	}
	if o.copies%(1<<o.halvings) == 0 {
		o.sample = append(o.sample, k.Name)
	}
	o.copies++
}

// spread returns at most n evenly spaced names.
func spread(names []string, n int) []string {
	picked := make([]string, min(n, len(names)))
	for i := range picked {
		picked[i] = names[i*len(names)/len(picked)]
	}
	return picked
}

// inspect reads the configuration of a source bucket, or opens the sampled files of a local source.
func (o *Omissions) inspect(ctx context.Context, work *transfer.Job) {
	if work.Type != fsm.TypeCopy {
		o.sample, o.Symlinks = nil, 0
		return
	}
	o.EmptyDirs = work.PreviewedEmptyDirs
	o.kept = work.Histories.Features() | store.FeatureRedirect.If(work.Keep.Redirects) |
		store.FeatureTags.If(work.Keep.Tags && work.Destination.Abilities().Tags)
	o.LeftBehind = work.SourceFeatures(ctx).Names()
	if _, ok := work.Source.(store.BucketInspector); ok {
		o.settingRequests = maxSettingRequests
	}
	if work.Source.Abilities().Scheme != "file" {
		return
	}
	for _, name := range o.sample {
		body, object, err := work.Source.Open(ctx, name, store.OpenOptions{})
		if err != nil {
			continue // the real copy will report the error
		}
		_ = body.Close() // nothing was read
		object.Features &^= store.FeatureHardLink.If(work.KeepsHardLinks())
		object.Features &^= store.FeatureXattrs.If(work.Keep.Xattrs)
		o.count(&object)
	}
	o.sample = nil
}

// addFacts records the findings of the survey of one pair of buckets or directories.
func (o *Omissions) addFacts(s *Survey) {
	o.facts = []leftbehind.Facts{s.facts}
	o.facts[0].Features = o.LeftBehind
	o.list(s)
}

// list sets Leftovers. The losses in a sample are not attributed to one of several buckets.
func (o *Omissions) list(s *Survey) {
	facts := slices.Clone(o.facts)
	if len(facts) == 1 {
		lost := map[string]int64{}
		maps.Copy(lost, facts[0].Lost)
		for kind, n := range o.Lost {
			lost[kind] += n
		}
		facts[0].Lost = lost
	} else {
		facts = append(facts, leftbehind.Facts{Lost: o.Lost})
	}
	o.Leftovers = leftbehind.Shorten(leftbehind.List(new(s.spec()), facts...))
}

// merge adds the omissions of one bucket to o. No objects of a bucket have been inspected yet.
func (o *Omissions) merge(more *Omissions) {
	o.Symlinks += more.Symlinks
	o.copies += more.copies
	o.kept |= more.kept
	o.facts = append(o.facts, more.facts...)
	for _, name := range more.LeftBehind {
		if !slices.Contains(o.LeftBehind, name) {
			o.LeftBehind = append(o.LeftBehind, name)
		}
	}
}

// count adds one inspected object.
func (o *Omissions) count(object *store.Object) {
	o.Inspected++
	for _, name := range (object.Features &^ (o.kept | store.FeatureVersions)).All() {
		if o.Lost == nil {
			o.Lost = map[string]int64{}
		}
		o.Lost[name]++
	}
}

// Sampled reports whether Lost covers only some of the objects that would be copied.
func (o *Omissions) Sampled() bool { return o.Inspected < o.copies }
