package plan

import (
	"context"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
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

	// Users is nil unless the job is the migration of a whole server. Leftovers describes it.
	Users *fsm.Users `json:"-"`

	facts []leftbehind.Facts // one for each bucket

	sample []string // source names, evenly spread over the objects that would be copied
	// halvings is how many times the sample has been halved. It holds one in every 2^halvings
	// objects.
	halvings int
	copies   int64 // the number of objects that would be copied

	kept            store.Features // the features that the job copies
	settingRequests int64          // requests that a pass needs to read the source bucket's settings

	losesEncryption func(*store.Object) bool // see Survey.encryptionCheck; may be nil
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
// The argument parallel is the job's concurrency.
func (o *Omissions) inspect(ctx context.Context, work *transfer.Job, parallel int) {
	if work.Type != fsm.TypeCopy {
		o.sample, o.Symlinks = nil, 0
		return
	}
	o.EmptyDirs = work.PreviewedEmptyDirs
	o.kept = work.Histories.Features() | store.FeatureRedirect.If(work.Keep.Redirects) |
		store.FeatureTags.If(work.Keep.Tags && work.Destination.Abilities().Tags)
	o.LeftBehind = append(work.SourceFeatures(ctx).Names(), work.FileFeatures()...)
	if _, ok := work.Source.(store.BucketInspector); ok {
		o.settingRequests = maxSettingRequests
	}
	if work.Source.Abilities().Scheme != "file" {
		return
	}
	o.inspectFiles(ctx, work, min(parallel, concurrency.Initial))
}

// inspectFiles examines the sampled files, several at a time, because each takes a few round trips on a NAS.
func (o *Omissions) inspectFiles(ctx context.Context, work *transfer.Job, parallel int) {
	var counting sync.Mutex
	var files errgroup.Group
	files.SetLimit(max(parallel, 1))
	for _, name := range o.sample {
		files.Go(func() error {
			object, err := describeFile(ctx, work, name)
			if err != nil {
				return err
			}
			object.Features &^= store.FeatureHardLink.If(work.KeepsHardLinks())
			counting.Lock()
			defer counting.Unlock()
			o.count(&object)
			if work.DropsOwner(&object) {
				o.Lost = addCounts(o.Lost, map[string]int64{"owner": 1})
			}
			return nil
		})
	}
	_ = files.Wait() // The real copy will report an error.
	o.sample = nil
}

// describeFile returns a source file. It opens the file only to find extended attributes that the job would lose.
func describeFile(ctx context.Context, work *transfer.Job, name string) (store.Object, error) {
	if work.Keep.Xattrs {
		return work.Source.Stat(ctx, name)
	}
	body, object, err := work.Source.Open(ctx, name, store.OpenOptions{})
	if err == nil {
		_ = body.Close() // nothing was read
	}
	return object, err
}

// inspectObjects stats a few of the objects that would be copied from one of several buckets.
func (o *Omissions) inspectObjects(ctx context.Context, work *transfer.Job) {
	ctx, cancel := context.WithTimeout(ctx, probeStats*probeTimeout)
	defer cancel()
	for _, name := range spread(o.sample, probeStats) {
		if object, err := work.Source.Stat(ctx, name); err == nil { // The real copy will report an error.
			o.count(&object)
		}
	}
	o.sample = nil
}

// encryptionCheck returns a function that reports whether the copy of an object would lose its encryption.
func (s *Survey) encryptionCheck(work *transfer.Job) func(*store.Object) bool {
	var byDefault string // the default encryption that the destination has, or would get
	if found := s.facts.Survey; found != nil {
		byDefault = found.Destination.Encryption
		if s.creates != "" && !slices.ContainsFunc(s.facts.Settings, func(v fsm.BucketSetting) bool {
			return v.Name == fsm.SettingEncryption && v.Outcome == fsm.OutcomeNotCopied
		}) {
			byDefault = found.Source.Encryption
		}
	}
	return func(o *store.Object) bool {
		return work.DropsEncryption(o) && (byDefault == "" || byDefault == "AES256" && o.Meta.Encryption == store.EncryptionKMS)
	}
}

// addFacts records the findings of the survey of one pair of buckets or directories.
func (o *Omissions) addFacts(s *Survey) {
	facts := s.facts
	facts.Features, facts.Lost = o.LeftBehind, addCounts(maps.Clone(facts.Lost), o.Lost)
	o.facts, o.losesEncryption = []leftbehind.Facts{facts}, nil
	o.list(s)
}

// surveyUsers sets Users.
func (o *Omissions) surveyUsers(ctx context.Context, s *Survey, buckets []Bucket) {
	opts := job.UsersOptions{Plan: true, Released: s.Releases}
	if s.Stored != nil {
		opts.Stored = s.Stored(s.Job.ID)
	}
	if s.Switches != nil {
		opts.Switches = s.Switches()
	}
	for _, b := range buckets {
		opts.Buckets = append(opts.Buckets, fsm.BucketPair{Source: b.Name, Destination: b.Destination})
	}
	o.Users = s.Env.ForJob(s.Job.ID).SurveyUsers(ctx, s.Sides, s.spec(), opts)
	o.facts = append(o.facts, leftbehind.Facts{Users: o.Users})
}

// list sets Leftovers.
func (o *Omissions) list(s *Survey) {
	o.Leftovers = leftbehind.Shorten(leftbehind.List(new(s.spec()), o.facts...))
}

// addCounts adds more to sums, which may be nil, and returns the result.
func addCounts(sums, more map[string]int64) map[string]int64 {
	for kind, n := range more {
		if sums == nil {
			sums = map[string]int64{}
		}
		sums[kind] += n
	}
	return sums
}

// merge adds the omissions of one bucket to o.
func (o *Omissions) merge(more *Omissions) {
	o.Symlinks += more.Symlinks
	o.copies += more.copies
	o.Inspected += more.Inspected
	o.Lost = addCounts(o.Lost, more.Lost)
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
		o.Lost = addCounts(o.Lost, map[string]int64{name: 1})
	}
	if o.losesEncryption != nil && o.losesEncryption(object) {
		o.Lost = addCounts(o.Lost, map[string]int64{"encryption": 1})
	}
}

// Sampled reports whether Lost covers only some of the objects that would be copied.
func (o *Omissions) Sampled() bool { return o.Inspected < o.copies }
