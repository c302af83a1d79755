package plan

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/transfer"
)

// forecastBuckets surveys each bucket of a job with buckets.all, and adds up the results. It
// measures the stores only once, with the bucket that has the most data to read.
func (s *Survey) forecastBuckets(ctx context.Context, c capacity) (*forecaster, error) {
	stop := process.WatchSignals(ctx, s.Signals)
	defer stop.Close()
	var largest largestBucket
	buckets, results, err := surveyBuckets(stop.Soft, s, func(ctx context.Context, child *Survey) (*forecaster, error) {
		f, err := child.forecast(ctx, c)
		if err == nil {
			largest.offer(child, f)
		}
		return f, err
	})
	if err != nil {
		return nil, stop.WrapError(err)
	}
	total := s.newForecaster(c)
	total.CreateBucket = s.creates
	defer total.names.Discard()
	total.Buckets = buckets
	for i, f := range results {
		if f == nil {
			continue
		}
		buckets[i].Source, buckets[i].Copy = Amount{f.Objects, f.Bytes}, f.Copy
		buckets[i].setDeletions(&f.Delete)
		total.addHistories(i, f.Histories)
		total.merge(f)
	}
	if largest.survey != nil {
		err = largest.survey.withJob(stop.Soft, func(ctx context.Context, work *transfer.Job) error {
			total.Measured = largest.probe.measure(ctx, work, c.bytes == 0, &total.Omissions)
			return nil
		})
	}
	total.surveyUsers(stop.Soft, s, buckets)
	total.list(s)
	total.estimate()
	return total, stop.WrapError(err)
}

// largestBucket keeps the objects for the measurements from the bucket with the most traffic.
type largestBucket struct {
	mu      sync.Mutex
	survey  *Survey // nil until a bucket with objects has been offered
	traffic int64
	probe   probe
}

// offer considers a surveyed bucket. It releases the keys that f holds, because the results of
// thousands of buckets are kept until they are merged.
func (l *largestBucket) offer(s *Survey, f *forecaster) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f.probe.any.Key != "" && (l.survey == nil || f.Traffic > l.traffic) {
		l.survey, l.traffic, l.probe = s, f.Traffic, f.probe
	}
	f.probe, f.sample, f.names = probe{}, nil, nil
}

// merge adds the finished forecast of one bucket to f.
func (f *forecaster) merge(more *forecaster) {
	f.Objects += more.Objects
	f.Bytes += more.Bytes
	f.Overwrite += more.Overwrite
	f.MarkersToCopy += more.MarkersToCopy
	f.Partial = f.Partial || more.Partial
	f.Traffic += more.Traffic
	f.StateBytes += more.StateBytes
	f.atDestination += more.atDestination
	f.retrievals.infrequent += more.retrievals.infrequent
	f.retrievals.cold += more.retrievals.cold
	f.Copy.merge(more.Copy)
	f.Skip.merge(more.Skip)
	f.LeftOut.merge(more.LeftOut)
	f.Refused.merge(more.Refused)
	f.Extra.merge(more.Extra)
	f.Archived.merge(more.Archived)
	for i := range f.Sizes {
		f.Sizes[i].merge(more.Sizes[i].Amount)
	}
	for _, why := range slices.Sorted(maps.Keys(more.Why)) {
		f.Why[f.reasonKey(why)] += more.Why[why]
		if more.CopyReasons[why] && f.Why[why] > 0 {
			f.CopyReasons[why] = true
		}
	}
	f.pass.Counts = f.pass.Add(more.pass.Counts)
	f.Delete.merge(&more.Delete)
	f.Move.merge(&more.Move)
	f.Omissions.merge(&more.Omissions)
	f.SameNames.Count += more.SameNames.Count
	f.SameNames.First = appendUpTo(f.SameNames.First, more.SameNames.First, audit.MaxExamples)
	f.Requests.merge(more.Requests)
	f.SourceRequests.merge(more.SourceRequests)
	f.DestinationRequests.merge(more.DestinationRequests)

	chain := max(f.load.chain, more.load.chain) // Buckets run side by side.
	f.load.merge(&more.load)
	f.initial.merge(&more.initial)
	f.load.chain, f.splits = chain, f.splits || more.splits
	f.busiest.files = max(f.busiest.files, more.busiest.files)
	f.bucketTrips += more.fixedTrips()
}

func (r *Requests) merge(more Requests) {
	r.List += more.List
	r.Read += more.Read
	r.Write += more.Write
}
