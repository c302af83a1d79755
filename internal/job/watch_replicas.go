package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// MinIO sends no events for replicas, so a subscription searches its source for them. See
// "Incomplete feeds" in docs/dev/watch.md.

const (
	// The time between searches is half the age of the subscription, within these limits.
	minSearchDelay, maxSearchDelay = 10 * time.Second, 5 * time.Minute
	// settingsLifetime is how long the versioning and the replication rules of a bucket are
	// trusted.
	settingsLifetime = time.Hour
	// searchTimeout limits one search, for which the first pass or a cutover may be waiting.
	searchTimeout     = 5 * time.Second
	searchConcurrency = 8

	// A regular search reads one page in each of a few buckets. A thorough one reads their settings
	// too, and divides thoroughPages among its buckets.
	regularBuckets, thoroughBuckets = 16, 128
	thoroughPages                   = 16

	maxKeyInAdvice = 200 // bytes
)

// replicaSearch watches the buckets of one subscription for replicas.
type replicaSearch struct {
	kind    string // the subscription's value of watch.source
	checker change.Checker
	list    func(context.Context) ([]string, error) // returns the job's source buckets
	search  func(ctx context.Context, bucket string, q s3.ReplicaQuery) (s3.ReplicaFindings, error)

	buckets map[string]*searchedBucket
	found   bool // the feed has been reported as incomplete
}

// searchedBucket holds the results of the searches in one bucket.
type searchedBucket struct {
	name       string
	searched   time.Time // when the latest search began; zero if there was none
	settingsAt time.Time // when the settings were read
	impossible bool      // the settings rule out replicas
	next       string    // where the listing continues
	advice     string    // describes the evidence of replicas; "" if there is none
}

// newReplicaSearch returns the search for a subscription to an S3 server.
func (s subscription) newReplicaSearch(kind string) *replicaSearch {
	r := &replicaSearch{kind: kind, checker: s.checker}
	r.list = func(ctx context.Context) (names []string, err error) {
		if s.scope.Bucket != "" {
			return []string{s.scope.Bucket}, nil
		}
		buckets, err := s.env.Stores.ListBuckets(ctx, s.storeConfig(1))
		for _, b := range buckets {
			if s.scope.HasBucket(b.Name) {
				names = append(names, b.Name)
			}
		}
		return names, err
	}
	r.search = func(ctx context.Context, bucket string, q s3.ReplicaQuery) (s3.ReplicaFindings, error) {
		cfg := s.storeConfig(1)
		cfg.Location.Bucket, q.Ignores, q.Versions = bucket, s.scope.Ignores, s.versions
		return s3.SearchReplicas(ctx, cfg, q)
	}
	return r
}

const replicasUnchecked = "could not check whether the source receives replicas, for which MinIO sends no events"

// confirm searches the source while the subscription starts, and then reports it as live or
// incomplete. The job would otherwise claim to be in sync until the search has ended.
func (r *replicaSearch) confirm(ctx context.Context, sink change.Sink, subscribed <-chan struct{}) {
	advice, err := r.run(ctx, true)
	select {
	case <-subscribed:
	case <-ctx.Done():
		return
	}
	switch {
	case advice != "":
		r.report(advice)
	case err != nil:
		sink.Subscribed(r.kind, replicasUnchecked+": "+err.Error())
	default:
		sink.Subscribed(r.kind, "")
	}
}

// repeat searches the source at growing intervals, and for each cutover, until ctx ends.
func (r *replicaSearch) repeat(ctx context.Context) {
	for began := time.Now(); ; {
		done := r.checker.AwaitCheck(ctx, min(max(time.Since(began)/2, minSearchDelay), maxSearchDelay))
		if ctx.Err() != nil {
			return
		}
		forCutover := done != nil
		doubt := r.check(ctx, forCutover || r.buckets == nil)
		if forCutover && ctx.Err() == nil {
			done(doubt)
		}
	}
}

// replicasPossible is the reason for the full pass of a cutover. A search cannot replace that pass: it reads
// only a sample, and a replicated deletion leaves no object with the status REPLICA.
const replicasPossible = "the source may receive replicas, for which MinIO sends no events"

// check makes one search, and reports any replica. It returns replicasPossible, unless it has read the
// settings of all buckets, and they rule replicas out.
func (r *replicaSearch) check(ctx context.Context, thorough bool) (doubt string) {
	if r.found {
		return replicasPossible
	}
	began := time.Now()
	advice, err := r.run(ctx, thorough)
	if advice != "" {
		r.report(advice)
	}
	if err != nil {
		return replicasPossible
	}
	for _, b := range r.buckets {
		if !b.impossible || b.settingsAt.Before(began) {
			return replicasPossible
		}
	}
	return ""
}

func (r *replicaSearch) report(advice string) {
	r.found = true
	r.checker.Incomplete(r.kind, advice)
}

// run makes one search, and returns the advice if a bucket may receive replicas.
func (r *replicaSearch) run(ctx context.Context, thorough bool) (advice string, err error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	if err := r.updateBuckets(ctx); err != nil {
		return "", err
	}
	due, pages := r.dueBuckets(thorough), 1
	if thorough && len(due) > 0 {
		pages = max(1, thoroughPages/len(due))
	}
	var group errgroup.Group
	group.SetLimit(searchConcurrency)
	for _, b := range due {
		group.Go(func() error {
			return store.CatchPanic(func() error { return r.searchBucket(ctx, b, thorough, pages) })
		})
	}
	err = group.Wait()
	for _, b := range due {
		advice = cmp.Or(advice, b.advice)
	}
	return advice, err
}

// updateBuckets makes r.buckets match the source.
func (r *replicaSearch) updateBuckets(ctx context.Context) error {
	names, err := r.list(ctx)
	if err != nil {
		return err
	}
	known := r.buckets
	r.buckets = make(map[string]*searchedBucket, len(names))
	for _, name := range names {
		r.buckets[name] = cmp.Or(known[name], &searchedBucket{name: name})
	}
	return nil
}

// dueBuckets returns the buckets for one search. Those that have waited longest come first.
func (r *replicaSearch) dueBuckets(thorough bool) []*searchedBucket {
	due, limit := slices.Collect(maps.Values(r.buckets)), thoroughBuckets
	if !thorough {
		due = slices.DeleteFunc(due, func(b *searchedBucket) bool { return b.impossible && b.knowsSettings() })
		limit = regularBuckets
	}
	slices.SortFunc(due, func(a, b *searchedBucket) int {
		return cmp.Or(a.searched.Compare(b.searched), cmp.Compare(a.name, b.name))
	})
	return due[:min(len(due), limit)]
}

func (b *searchedBucket) knowsSettings() bool { return time.Since(b.settingsAt) < settingsLifetime }

func (r *replicaSearch) searchBucket(ctx context.Context, b *searchedBucket, thorough bool, pages int) error {
	if ctx.Err() != nil { // The bucket keeps its place for the next search.
		return ctx.Err()
	}
	q := s3.ReplicaQuery{Settings: thorough || !b.knowsSettings(), Pages: pages}
	if !thorough {
		q.After = b.next
	}
	b.searched = time.Now()
	found, err := r.search(ctx, b.name, q)
	if q.Settings && err == nil {
		b.settingsAt, b.impossible = b.searched, found.Impossible
	}
	b.note(found)
	if sampled := found.Next != q.After; sampled && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return nil // A slow server gets a smaller sample.
	}
	if store.ClassOf(err) == store.NotFound { // The bucket has been removed.
		return nil
	}
	return err
}

// note records the findings of a search. Every replica counts, because its time is that of its
// original and does not show when it arrived.
func (b *searchedBucket) note(found s3.ReplicaFindings) {
	b.next = found.Next
	switch {
	case found.Site:
		b.advice = fmt.Sprintf("bucket %q takes part in site replication, and MinIO sends no events for replicas", b.name)
	case found.Replica != "": // MinIO's server-side copy of a replica keeps the status.
		b.advice = fmt.Sprintf("bucket %q has objects with the status REPLICA, such as %q, "+
			"so it may receive replicas, for which MinIO sends no events",
			b.name, clip.Bytes(found.Replica, maxKeyInAdvice, "…"))
	}
}

// heldSink passes on all reports of a feed except its subscription; see replicaSearch.confirm.
type heldSink struct {
	change.Sink
	subscribed chan<- struct{} // closed by Subscribed
}

// Subscribed implements change.Sink. It must be called at most once.
func (s heldSink) Subscribed(_, _ string) { close(s.subscribed) }
