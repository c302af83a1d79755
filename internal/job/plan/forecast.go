package plan

import (
	"context"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

const (
	listPageSize = 1000 // objects per page of a listing
	maxReasons   = 50
	maxSameNames = 10

	savedFirst = "backed up first to "

	// A job's state holds the records of up to three passes, and a local one also its report. The sizes of
	// a compressed record were measured with random content, times and hexadecimal keys.
	recordCopies    = 4
	entryCopies     = 2  // for each version, whose records share their key and so compress better
	recordBytes     = 64 // without the key
	keyBytesPercent = 60
)

// Forecast describes what a job would do, how long it would take and what it would cost.
type Forecast struct {
	ID string `json:"id"`
	// Type is the job's type. For a verify job, Copy counts the objects that differ or must be
	// read. For a list job, it counts the objects listed.
	Type     string           `json:"type"`
	Objects  int64            `json:"objects"` // number of objects at the source
	Bytes    int64            `json:"bytes"`
	Copy     Amount           `json:"copy"`
	Skip     Amount           `json:"skip"`     // already up to date at the destination
	LeftOut  Amount           `json:"left_out"` // filtered
	Refused  Amount           `json:"refused"`  // names that the destination cannot store
	Extra    Amount           `json:"extra"`    // only at the destination
	Archived Amount           `json:"archived"` // part of Copy that must be restored from an archive first
	Why      map[string]int64 `json:"why"`      // counts by reason for copying, filtering or rejecting
	Sizes    []SizeBucket     `json:"sizes"`    // size histogram of the objects in Copy
	// Unreadable describes the entries of the job's list that the source does not deliver.
	Unreadable Unreadable `json:"unreadable,omitzero"`
	// Guards holds the reasons why the job would fail, prove nothing, or not become safe to switch.
	Guards []client.Doubt `json:"guards,omitempty"`
	// Delete describes the destination-only objects that the job would delete.
	Delete Deletions `json:"delete,omitzero"`
	Move   Moves     `json:"move,omitzero"`
	BucketPlan
	Omissions
	// SameNames lists names that differ only in case. A case-insensitive destination keeps just one
	// name of each group.
	SameNames struct {
		Count int64      `json:"count"`
		First [][]string `json:"first"`
	} `json:"same_names"`
	Requests Requests `json:"requests"`
	Rate     int64    `json:"rate,omitempty"`    // assumed bandwidth in bytes per second; 0 if unknown
	Seconds  int64    `json:"seconds,omitempty"` // estimated duration of a pass on one machine
	// BoundBy is the bottleneck: latency, bandwidth, listing, processor, disk or limits.requests.
	BoundBy  string       `json:"bound_by,omitempty"`
	Measured Measurements `json:"measured"`
	Traffic  int64        `json:"traffic"` // bytes read from the source
	Cost     *Cost        `json:"cost,omitempty"`
	// StateBytes is the estimated size of the job's state after several passes.
	StateBytes int64 `json:"state_bytes"`

	Concurrency int   `json:"concurrency"` // concurrency assumed for Seconds
	Memory      int64 `json:"memory"`      // buffer memory assumed for Seconds, in bytes

	// SourceRequests and DestinationRequests add up to Requests.
	SourceRequests      Requests `json:"source_requests"`
	DestinationRequests Requests `json:"destination_requests"`

	Partial   bool  `json:"partial,omitempty"` // Survey.Deadline passed before all objects were examined
	Overwrite int64 `json:"-"`                 // the number of copies that replace an object
	// CopyReasons holds the keys of Why that are reasons for copying.
	CopyReasons map[string]bool `json:"-"`

	retrievals retrievals
}

// Amount is a number of objects and their total size.
type Amount struct {
	Objects int64 `json:"objects"`
	Bytes   int64 `json:"bytes"`
}

func (p *Amount) add(size int64) { p.Objects++; p.Bytes += size }

func (p *Amount) merge(more Amount) {
	p.Objects += more.Objects
	p.Bytes += more.Bytes
}

// SizeBucket counts the objects that are smaller than Below and too large for the previous bucket.
type SizeBucket struct {
	Below int64 `json:"below"` // in bytes; 0 means no upper limit
	Amount
}

// Requests counts the requests that a pass sends if nothing fails.
type Requests struct {
	List  int64 `json:"list"`  // to the source and destination
	Read  int64 `json:"read"`  // GET and HEAD requests to the source and destination
	Write int64 `json:"write"` // to the destination
}

// Options holds the assumptions of a forecast.
type Options struct {
	Rate   int64   // available bandwidth in bytes per second; 0 means measure it
	Shared string  // the cluster's setting limit.bandwidth, which caps the given or measured rate
	Grows  bool    // the survey's concurrency and memory are maximums that a job ramps up to
	Prices *Prices // if nil, the cost is not estimated
}

// Forecast surveys the job, measures both stores, and estimates the requests, duration and cost of
// a pass.
func (s *Survey) Forecast(ctx context.Context, opts Options) (*Forecast, error) {
	limits, rate := job.LimitsOf(job.SpecOf(s.Env.Stores, s.Job, s.Sides)), opts.Rate
	if limit := maxRate(limits.Bandwidth); rate == 0 || limit > 0 && limit < rate {
		rate = limit
	}
	forecast := s.forecast
	if s.Job.Buckets.All {
		forecast = s.forecastBuckets
	}
	shared, _ := fsm.ParseBandwidth(opts.Shared) // The cluster has validated it.
	f, err := forecast(ctx, capacity{s.Concurrency, s.Memory, rate, maxRate(limits.Requests), maxRate(shared), opts.Grows})
	if err != nil {
		return nil, err
	}
	f.Concurrency, f.Memory = s.Concurrency, s.Memory
	if !f.Partial && !s.Unlisted {
		if f.Guards, err = s.guards(f); err != nil {
			return nil, err
		}
	}
	if opts.Prices != nil {
		f.Cost = f.costOf(opts.Prices)
	}
	return &f.Forecast, nil
}

// forecast surveys one bucket or directory. It measures the stores unless s is the survey of a child.
func (s *Survey) forecast(ctx context.Context, c capacity) (*forecaster, error) {
	f := s.newForecaster(c)
	defer func() { f.names.Discard() }()
	if s.childSpec != nil && s.expired() {
		f.Partial = true
		return f, nil
	}
	reset := func() {
		f.names.Discard()
		f = s.newForecaster(c)
	}
	add := func(k transfer.Preview) error { return f.add(k) }
	err := s.run(ctx, add, reset, func(ctx context.Context, work *transfer.Job) error {
		f.inspect(ctx, work, s.Concurrency)
		if s.Unlisted {
			return nil
		}
		f.losesEncryption = s.encryptionCheck(work)
		if s.childSpec == nil {
			f.Measured = f.probe.measure(ctx, work, c.bytes == 0, &f.Omissions)
			f.noteListing(s.listed)
		} else if !s.expired() {
			f.inspectObjects(ctx, work)
		}
		f.splits = work.List == nil && work.RangeCuts()
		return s.untilDeadline(ctx, func(ctx context.Context) (err error) {
			f.Histories, err = s.Env.SurveyHistories(ctx, s.newEngine(), work)
			return s.Sides.Source.WrapError(err)
		})
	})
	if err != nil {
		return nil, err
	}
	f.CreateBucket, f.BucketNotes, f.BucketMessages, f.Partial = s.creates, textsOf(s.notes), s.notes, s.partial
	f.addFacts(s)
	if s.Stored != nil {
		f.spec = s.spec()
		f.stored = s.Stored(f.spec.ID)
	}
	return f, exitcode.FatalOrNil(f.finish(ctx))
}

func (s *Survey) newForecaster(c capacity) *forecaster {
	destination := ""
	if s.Sides.Destination != nil {
		destination = s.Sides.Destination.At.String()
	}
	return newForecaster(s.Job, s.Sides.Source.At.String(), destination, c)
}

// forecaster accumulates the keys of a survey into a Forecast.
type forecaster struct {
	Forecast
	work
	pass          passCounts
	deleting      work  // counted only if the deletions are within their limits
	atDestination int64 // number of objects at the destination
	bucketTrips   int64 // for a parent job, the sum of the fixed round trips of its buckets
	capacity      capacity
	task          fsm.TaskSpec
	spec          fsm.Spec // decides, with stored, whether the deletions are within their limits
	stored        *fsm.Job // the job's state after earlier runs; nil if there is none
	probe         probe
	busiest       busiestDirectory
	toFiles       bool            // the destination is a local directory
	ofFiles       bool            // the source is a local directory
	splits        bool            // the job splits its listing among tasks
	names         *sorting.Sorter // destination names, sorted by their case-folded form
}

func newForecaster(j *conf.Job, source, destination string, c capacity) *forecaster {
	isFolder := func(url string) bool { return strings.HasPrefix(url, "file:") }
	f := &forecaster{Forecast: Forecast{ID: j.ID, Why: map[string]int64{}}, ofFiles: isFolder(source), toFiles: isFolder(destination), names: sorting.New(sorting.DefaultLimit)}
	f.CopyReasons = map[string]bool{}
	f.Type, f.task, f.spec.Delete, f.capacity = j.Type, j.Task, j.Delete, c
	for _, below := range []int64{1, 4 << 10, 64 << 10, 1 << 20, 16 << 20, 256 << 20, 4 << 30, 0} {
		f.Sizes = append(f.Sizes, SizeBucket{Below: below})
	}
	return f
}

// add counts one key.
func (f *forecaster) add(k transfer.Preview) error {
	f.StateBytes += (recordCopies + entryCopies*k.Entries) * (recordBytes + int64(len(k.Key))*keyBytesPercent/100)
	f.pass.visit(k)
	f.Delete.visit(k)
	f.Move.visit(k)
	f.offer(k)
	if k.SavedIn != "" && !k.ToDelete {
		f.countReason(savedFirst + k.SavedIn)
	}
	if k.Present || k.Action == "extra" {
		f.atDestination++
	}
	if k.Action == "extra" {
		f.Extra.add(k.Size)
		f.deleting.addKey(k.Effort, f.capacity)
		return nil
	}
	f.Objects++
	f.Bytes += k.Size + k.Existing
	f.Skip.Bytes += k.Existing
	if k.Unreadable != nil {
		f.Unreadable.add(k)
		return nil
	}
	if k.Action == "filter" {
		f.LeftOut.add(k.Size)
		f.countReason("filtered: " + k.Reason)
		return nil
	}
	if k.Refused {
		f.Refused.add(k.Size)
		f.countReason(k.Reason)
		return nil
	}
	f.addKey(k.Effort, f.capacity)
	f.Traffic += k.Effort.Bytes
	f.retrievals.add(k, f.Type)
	f.probe.add(k)
	if k.Action != "skip" && k.Archived {
		f.Archived.add(k.Size)
	}
	if err := f.names.Add(foldCase(k.Key), []byte(k.Key)); err != nil {
		return err
	}
	if k.Action == "skip" {
		f.Skip.add(k.Size)
		return nil
	}
	f.Copy.add(k.Size)
	if f.toFiles && k.Effort.Writes > 0 {
		f.busiest.add(k.Key)
	}
	f.MarkersToCopy += k.Markers
	if k.Present && f.Type == fsm.TypeCopy {
		f.Overwrite++
	}
	if k.Reason != "" {
		f.countCopyReason(k.Reason)
	}
	at := slices.IndexFunc(f.Sizes, func(b SizeBucket) bool { return k.Size < b.Below || b.Below == 0 })
	f.Sizes[at].add(k.Size)
	return nil
}

// foldCase converts a name to lower case. It leaves invalid UTF-8 unchanged, because every invalid
// byte would become the same replacement character.
func foldCase(name string) string {
	if !utf8.ValidString(name) {
		return name
	}
	return strings.ToLower(name)
}

// Verb returns the label for the objects in f.Copy, which depends on the job's type.
func (f *Forecast) Verb() string {
	return map[string]string{
		fsm.TypeCopy: "copied", fsm.TypeVerify: "different or unverified", fsm.TypeList: "listed",
	}[f.Type]
}

func (f *forecaster) countReason(why string) { f.Why[f.reasonKey(why)]++ }

// countCopyReason counts the reason why an object is in f.Copy.
func (f *forecaster) countCopyReason(reason string) {
	why := f.Verb() + ": " + reason
	f.countReason(why)
	if f.Why[why] > 0 { // Otherwise it is among the other reasons.
		f.CopyReasons[why] = true
	}
}

// reasonKey returns the key in f.Why that counts a reason.
func (f *forecaster) reasonKey(why string) string {
	if _, known := f.Why[why]; !known && len(f.Why) >= maxReasons {
		return "other reasons"
	}
	return why
}

// finish computes the parts of the forecast that depend on all keys.
func (f *forecaster) finish(ctx context.Context) error {
	sorted, err := f.names.Sorted(ctx)
	if err != nil {
		return err
	}
	defer sorted.Close()
	same, last := []string{}, ""
	for {
		folded, name, ok, err := sorted.Peek()
		if err != nil {
			return err
		}
		if !ok || folded != last {
			f.addSameNames(same)
			same, last = same[:0], folded
		}
		if !ok {
			break
		}
		if len(same) < maxSameNames {
			same = append(same, string(name))
		}
		sorted.Take()
	}
	f.Delete.decide(f.spec, f.stored)
	if n := f.Delete.saved(); n > 0 {
		f.Why[savedFirst+f.Delete.trash] += n
	}
	source, destination := f.listings()
	if f.Delete.Refused == "" {
		f.load.merge(&f.deleting.load)
		f.initial.merge(&f.deleting.initial)
	}
	f.countRequests(source, destination)
	f.estimate()
	return nil
}

// addSameNames records a group of names that differ only in case.
func (f *forecaster) addSameNames(names []string) {
	if len(names) < 2 {
		return
	}
	f.SameNames.Count += int64(len(names))
	if len(f.SameNames.First) < audit.MaxExamples {
		shown := make([]string, len(names))
		for i, name := range names {
			shown[i] = client.NewKey(name).Key
		}
		slices.Sort(shown)
		f.SameNames.First = append(f.SameNames.First, shown)
	}
}
