package users

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A destination without MinIO's admin API gets its users from the operator. This file tries the source's
// keys there, to show what remains to be done.

const (
	// maxTrials is the number of pairs of a key and a bucket that are tried, if there are fewer keys than
	// that. It and trialTimeout limit the delay, because writes may be stopped.
	maxTrials    = 1000
	trialTimeout = 20 * time.Second
	// maxNamedBuckets is the number of buckets that are named for one key.
	maxNamedBuckets = 5
)

// Tester tries a key at one server. It returns zero if the trial is inconclusive.
type Tester func(context.Context, store.KeyTrial) store.KeyResult

// keyAccess is the outcome of the trials of one key.
type keyAccess struct {
	lacks   string // describes the access that the key has only at the source; "" if none was found
	untried bool   // some of its access could not be tested
}

// tryKeys sets NoAccess, and leaves behind every key that is not known to work at the destination.
func (c *comparison) tryKeys(ctx context.Context, base baseline) {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	names := slices.Sorted(maps.Keys(c.source.Keys))
	if len(names) == 0 {
		return
	}
	created, _ := c.ListBuckets(ctx) // Without the list, a bucket that a key does not see counts as untried.
	outcomes := make([]keyAccess, len(names))
	var trials errgroup.Group
	trials.SetLimit(Concurrency)
	for i, name := range names {
		trials.Go(func() error {
			// The baseline still has the rights that were revoked to stop writes.
			outcomes[i] = c.tryKey(ctx, name, c.bucketsOf(base.directory, name), created)
			return nil
		})
	}
	_ = trials.Wait() // The functions return nil.
	var lacking []string
	for i, name := range names {
		switch o := outcomes[i]; {
		case o.lacks != "":
			lacking = append(lacking, name+" ("+o.lacks+")")
			c.left = append(c.left, c.source.describe(name)+": lacks access")
		case o.untried:
			c.left = append(c.left, c.source.describe(name)+": not tested")
		}
	}
	c.found.NoAccess = list(lacking, maxList)
}

// bucketsOf returns the migrated buckets that a key in d is meant to use.
func (c *comparison) bucketsOf(d *directory, name string) []fsm.BucketPair {
	if k := d.Keys[name]; c.excludes(name) || c.excludes(k.Parent) || k.expiresSoon() {
		return nil
	}
	r := d.rightsOf(name)
	return slices.DeleteFunc(slices.Clone(c.Buckets), func(p fsm.BucketPair) bool {
		_, reaches := r.reach(p.Source)
		return !reaches
	})
}

// tryKey tries a key on its buckets. created holds the buckets that the job's own key sees.
func (c *comparison) tryKey(ctx context.Context, name string, buckets []fsm.BucketPair, created []store.Bucket) keyAccess {
	as := store.Credentials{AccessKey: name, SecretKey: c.source.Keys[name].secret}
	share := max(1, maxTrials/len(c.source.Keys))
	untried := len(buckets) == 0 || len(buckets) > share
	var lacking []string
	for _, p := range buckets[:min(len(buckets), share)] {
		read := c.TryDestination(ctx, store.KeyTrial{As: as, Bucket: p.Destination})
		if read == store.KeyRejected {
			return keyAccess{lacks: "cannot sign in; needs " + someOf(destinationsOf(buckets))}
		}
		if !slices.ContainsFunc(created, func(b store.Bucket) bool { return b.Name == p.Destination }) {
			untried = true
			continue
		}
		outcome := c.tryBucket(ctx, as, p, read)
		untried = untried || outcome.untried
		if outcome.lacks != "" {
			lacking = append(lacking, outcome.lacks+" "+p.Destination)
		}
	}
	return keyAccess{lacks: someOf(lacking), untried: untried}
}

// tryBucket completes the trial of an existing bucket, given the result of listing it. A denial does not
// count if the source denies the same request.
func (c *comparison) tryBucket(ctx context.Context, as store.Credentials, p fsm.BucketPair, read store.KeyResult) keyAccess {
	sourceDenies := func(write bool) bool {
		return c.TrySource(ctx, store.KeyTrial{As: as, Bucket: p.Source, Write: write}) == store.KeyDenied
	}
	switch {
	case read == store.KeyNoBucket:
		return keyAccess{lacks: "cannot find"}
	case read == store.KeyDenied && !sourceDenies(false):
		return keyAccess{lacks: "cannot list"}
	}
	write := c.TryDestination(ctx, store.KeyTrial{As: as, Bucket: p.Destination, Write: true})
	if write != store.KeyDenied {
		return keyAccess{untried: write != store.KeyAllowed}
	}
	if !sourceDenies(true) {
		return keyAccess{lacks: "cannot write to"}
	}
	uploads, _ := c.source.rightsOf(as.AccessKey).writes() // It may write under a prefix, for example.
	return keyAccess{untried: read != store.KeyAllowed || uploads != nil}
}

func destinationsOf(buckets []fsm.BucketPair) (names []string) {
	for _, p := range buckets {
		names = append(names, p.Destination)
	}
	return names
}

// someOf joins the first few texts about buckets, and counts the others.
func someOf(texts []string) string {
	if more := len(texts) - maxNamedBuckets; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(texts[:maxNamedBuckets], ", "), more)
	}
	return strings.Join(texts, ", ")
}
