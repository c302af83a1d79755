package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Finding is the result of a Recheck for one key.
type Finding string

// The possible findings.
const (
	FoundEqual Finding = "equal" // the object matches the recorded source checksum
	// the recorded ETag or file time matches, but no source checksum could be compared
	FoundUnchanged  Finding = "unchanged"
	FoundUnproven   Finding = "unproven"   // there is no evidence of whether the content is the same
	FoundUnreadable Finding = "unreadable" // the object could not be examined
	FoundFailed     Finding = "failed"     // the record shows that the copy failed
	FoundMissing    Finding = "missing"
	FoundDiffers    Finding = "differs"
	FoundExtra      Finding = "extra" // the object has no record
)

// Recheck compares a destination with the records of an earlier pass. It needs no source and writes nothing.
type Recheck struct {
	Destination store.Source
	Concurrency int
	Reread      bool                                   // read all content, ignoring the store's checksums
	Found       func(key string, f Finding, by string) // called once per key or version, never concurrently

	env *taskEnv
	mu  sync.Mutex
}

// Run compares the records, which must be in key order, with the destination's listing. A record
// with evidence from an earlier pass is checked against that evidence.
func (c *Recheck) Run(ctx context.Context, records func(visit func(*record.Record) error) error) error {
	e := NewEngine("recheck", nil, slog.New(slog.DiscardHandler), c.Concurrency, int64(c.Concurrency*limit.DefaultTuning().StreamBuffer))
	job := request.Job{Destination: request.Side{Store: c.Destination}}
	c.env = &taskEnv{engine: e, job: &Job{}, requests: request.NewClient(e.requestConfig(), job, request.NoLease{})}
	listing := listing.NewPager(c.env.requests.Destination(), store.ListOptions{})
	defer listing.Close()
	var looks errgroup.Group
	looks.SetLimit(c.Concurrency)
	err := records(func(r *record.Record) error {
		if !describesSourceKey(r.Outcome) {
			return nil
		}
		if r.History == nil {
			r = r.AsCopied()
		}
		key := r.RawKey()
		listed, err := c.seek(ctx, listing, &key)
		switch {
		case err != nil:
			return err
		case r.Outcome == record.Failed || r.Outcome == record.Changed:
			c.report(key, FoundFailed, r.Reason)
		case r.History != nil || r.Entry != nil:
			looks.Go(func() error { return store.CatchPanic(func() error { return c.checkHistory(ctx, r) }) })
		case r.Outcome == record.Copied || r.Outcome == record.Skipped:
			looks.Go(func() error { return store.CatchPanic(func() error { return c.check(ctx, r, listed) }) })
		}
		return ctx.Err()
	})
	if err == nil {
		_, err = c.seek(ctx, listing, nil)
	}
	return cmp.Or(err, looks.Wait())
}

// describesSourceKey reports whether an outcome is the result of copying or comparing a key of the source.
func describesSourceKey(o record.Outcome) bool {
	switch o {
	case record.Extra, record.Deleted, record.Kept, record.Incomplete:
		return false
	}
	return !o.IsMove()
}

func (c *Recheck) report(key string, f Finding, by string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Found(key, f, by)
}

// seek advances the listing to key and returns its entry, or nil if it is not listed. It reports
// the entries before key as objects without a record. A nil key advances to the end of the listing.
func (c *Recheck) seek(ctx context.Context, listing *listing.Pager, key *string) (*store.Object, error) {
	for {
		o, err := listing.Peek(ctx)
		if err != nil {
			return nil, fmt.Errorf("list the destination: %w", err)
		}
		if o == nil || key != nil && o.Key > *key {
			return nil, nil
		}
		listing.Take()
		if key != nil && o.Key == *key {
			found := *o
			return &found, nil
		}
		if o.Kind != store.KindDir && !record.IsSaved(o.Key) {
			c.report(o.Key, FoundExtra, "")
		}
	}
}

func (c *Recheck) check(ctx context.Context, r *record.Record, listed *store.Object) error {
	found, by, err := c.compare(ctx, r, listed)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case store.ClassOf(err) == store.NotFound:
		found, by = FoundMissing, ""
	case err != nil:
		found, by = FoundUnreadable, err.Error()
	case found == FoundEqual && describesOnlyDestination(r):
		found, by = FoundUnchanged, ""
		if c.Reread {
			found, by = FoundUnproven, "unchanged since the report, but the record has no source checksum"
		}
	}
	c.report(r.RawKey(), found, by)
	return nil
}

// compare checks one record against increasingly expensive evidence: the listing, then a Stat, then
// the content.
func (c *Recheck) compare(ctx context.Context, r *record.Record, listed *store.Object) (Finding, string, error) {
	want := recordedChecksums(r)
	if listed != nil && listed.Err == nil {
		if found, by := c.compareReported(r, want, listed); found != "" {
			return found, by, nil
		}
	}
	now, err := c.env.requests.Destination().Stat(ctx, r.RawKey())
	if err != nil {
		return "", "", err
	}
	if found, by := c.compareReported(r, want, &now); found != "" {
		return found, by, nil
	}
	if hasRecordedETag(r, &now) && !proof.HasWholeSum(want) && destinationStandsIn(r) {
		want = want.Merge(now.Sums) // these checksums belong to the version that the pass saw
	}
	if now.Key = r.RawKey(); now.Kind == store.KindObject && !want.IsZero() {
		have, err := c.env.contents().ReadSums(ctx, c.env.requests.Destination(), &now, want)
		if err != nil {
			return "", "", err
		}
		if found, by := compareSums(want, have); found != "" {
			return found, by, nil
		}
	}
	found, by := c.compareVersions(r, want, &now)
	return found, by, nil
}

// compareVersions returns the finding for an object of the right size for which no checksum is
// conclusive.
func (c *Recheck) compareVersions(r *record.Record, want store.Checksums, o *store.Object) (Finding, string) {
	same := hasRecordedETag(r, o)
	identified := r.ETag != "" || !want.IsZero() // The record identifies the version that the pass saw.
	if c.Destination.Abilities().KeepsModTime() {
		same = compare.HasTime(c.Destination, o, r.ModTime, compare.UnitOf(c.Destination))
	} else if !same && o.ETag != "" && identified {
		return FoundDiffers, "the ETag differs, and no checksum shows that the content is equal"
	}
	switch {
	case o.Kind == store.KindSymlink:
		return FoundUnproven, "the record does not include the link target"
	case want.MD5 != "" && !destinationStandsIn(r):
		return FoundUnproven, "the MD5 does not match the source's ETag; either the content differs or that ETag was not an MD5"
	case want.MD5 != "":
		return FoundUnproven, "the MD5 does not match the recorded ETag; either the object is corrupt or that ETag was not an MD5"
	case !same:
		return FoundUnproven, "the modification time differs, and the record has no checksum to compare"
	case c.Reread:
		return FoundUnproven, "the record has no checksum to compare"
	}
	return FoundUnchanged, ""
}

// compareReported compares a record with the properties that the store reports for o. It returns ""
// if they are inconclusive.
func (c *Recheck) compareReported(r *record.Record, want store.Checksums, o *store.Object) (Finding, string) {
	switch {
	case o.Kind == store.KindSkipped:
		return FoundDiffers, "not a regular object: " + o.Reason
	case o.Kind == store.KindSymlink:
		return compareSums(want, checksum.Sum(checksum.StrongestOf(want), []byte(o.Target)))
	case isLinkRecord(r, want) && c.Destination.Abilities().HasDirectories():
		return FoundDiffers, "not a symbolic link"
	case isLinkRecord(r, want): // in a bucket, a link's size is the length of its target
	case o.Size != r.Size:
		return FoundDiffers, fmt.Sprintf("size is %d B, but the record has %d B", o.Size, r.Size)
	case o.Size == 0:
		return FoundEqual, "size"
	}
	if c.Reread {
		return "", ""
	}
	told := o.Sums
	if !hasRecordedETag(r, o) { // another client wrote the object
		told = proof.Sums(c.Destination, o)
	}
	if found, by := compareSums(want, told); found != "" {
		return found, by
	}
	// if two MD5s differ, the content must be read
	if hasRecordedETag(r, o) && (want.MD5 == "" || told.MD5 == "") {
		return FoundUnchanged, ""
	}
	return "", ""
}

func compareSums(want, have store.Checksums) (Finding, string) {
	switch equal, known, by := want.Match(have); {
	case !known:
		return "", ""
	case equal:
		return FoundEqual, by
	default:
		return FoundDiffers, by + " differs from the recorded value"
	}
}

// isLinkRecord reports whether r describes a symbolic link. Such a record has size 0 and the
// checksum of the link's target.
func isLinkRecord(r *record.Record, sums store.Checksums) bool {
	if r.Size != 0 {
		return false
	}
	empty, known, _ := sums.Match(checksum.Sum(checksum.StrongestOf(sums), nil))
	return known && !empty
}

// hasRecordedETag reports whether an object has the ETag that the pass saw at the destination.
func hasRecordedETag(r *record.Record, o *store.Object) bool {
	return o.ETag != "" && o.ETag == cmp.Or(r.ETag, r.Version)
}

// recordedChecksums returns the checksums of the source's content. If no byte passed through a node, the
// record has only ETags, which may not be MD5s.
func recordedChecksums(r *record.Record) store.Checksums {
	sums := store.SumsOfHex(r.Sums)
	if sums.IsZero() {
		sums = store.SumsOfETag(r.Version)
		if destinationStandsIn(r) {
			sums = cmp.Or(store.SumsOfETag(r.ETag), sums)
		}
		sums.Provisional = sums.MD5 != ""
	}
	return sums
}

// destinationStandsIn reports whether the checksums of the recorded destination version may be used
// in place of the source's. If the source had a different checksum, this is allowed only if the
// pass compared the content. Otherwise an object that was skipped by size or time would only be
// compared with itself. A match recorded as "md5" does not count, because that MD5 may have come
// from user metadata.
func destinationStandsIn(r *record.Record) bool {
	if !hasOwnETag(r) || !hasSourceChecksum(r) {
		return true
	}
	check, sum := record.ParseCheck(r.Sent)
	return check == record.CheckReadBoth || !ignoresContent(check) && sum != "md5"
}

// ignoresContent reports whether a check can succeed for objects whose content differs.
func ignoresContent(c record.Check) bool {
	return c == record.CheckNone || c == record.CheckSize || c == record.CheckHeaders
}

// describesOnlyDestination reports whether the record's only checksum is that of an object which
// the pass found at the destination and skipped by its size or time. Such a checksum can reveal
// later damage, but a match does not show that the content is the source's.
func describesOnlyDestination(r *record.Record) bool {
	switch {
	case r.Outcome != record.Skipped, r.Size == 0: // The content is known to be equal.
		return false
	case !hasOwnETag(r), hasSourceChecksum(r): // The record describes the source too.
		return false
	}
	check, _ := record.ParseCheck(r.Sent)
	return ignoresContent(check)
}

// hasSourceChecksum reports whether the record has a checksum or a checksum-like ETag of the source.
func hasSourceChecksum(r *record.Record) bool {
	return len(r.Sums) > 0 || !store.SumsOfETag(r.Version).IsZero()
}

// hasOwnETag reports whether the record has an ETag of the destination that is not the source's.
func hasOwnETag(r *record.Record) bool { return r.ETag != "" && r.ETag != r.Version }

// noteSkipped records the destination's version of a skipped object for a later Recheck. An ETag
// that equals the source's is not repeated. If the ETags differ, as between two providers, it also
// records the source's checksums, provided that they match the destination's.
func noteSkipped(r *record.Record, src, dst *store.Object) {
	if dst == nil || dst.ETag == r.Version {
		return
	}
	r.ETag = dst.ETag
	sums := src.Sums
	if sums.Provisional {
		// Omit the MD5: it is only the ETag, which Version already holds and which may not be an
		// MD5.
		sums.MD5 = ""
	}
	if equal, _, _ := sums.Match(dst.Sums); equal {
		r.Sums = sums.Hex()
	}
}

// checkHistory checks the record of a history or of one of its entries. Each version gets a finding.
// The history gets one only if it has changed, which also covers its delete markers.
func (c *Recheck) checkHistory(ctx context.Context, r *record.Record) error {
	if r.Entry != nil && !isCopiedVersion(r.Entry) {
		return nil
	}
	found, by, err := c.compareHistory(ctx, r)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.As(err, new(*history.Difference)):
		found, by = FoundDiffers, err.Error()
	case store.ClassOf(err) == store.NotFound:
		found, by = FoundMissing, "not found"
	case err != nil:
		found, by = FoundUnreadable, err.Error()
	}
	if r.Entry != nil {
		by = fmt.Sprintf("version %q: %s", r.Entry.DestinationID, by)
	}
	if found != "" {
		c.report(r.RawKey(), found, by)
	}
	return nil
}

// isCopiedVersion reports whether an entry has content, and exists in both stores.
func isCopiedVersion(e *record.Entry) bool {
	return !e.Marker && e.SourceID != "" && e.DestinationID != ""
}

func (c *Recheck) compareHistory(ctx context.Context, r *record.Record) (Finding, string, error) {
	versioned, ok := c.Destination.(store.VersionSource)
	if !ok {
		return FoundUnreadable, "the report has versions, which this type of store cannot list", nil
	}
	requests := c.env.requests
	if r.Entry != nil {
		if err := history.CheckLock(ctx, requests.Destination(), versioned, r); err != nil {
			return "", "", err
		}
		view := versioned.AtVersion(r.RawKey(), r.Entry.DestinationID)
		one := Recheck{Destination: view, Reread: c.Reread, env: c.env.with(requests.WithStores(nil, view))}
		return one.compare(ctx, r, nil)
	}
	if r.History.Versions+r.History.Markers == 0 {
		return "", "", nil // the destination stores none of the entries
	}
	now, err := requests.WithStores(nil, history.NewKeys(versioned)).Destination().Stat(ctx, r.RawKey())
	if err == nil && now.Err == nil && now.ETag != r.ETag {
		return FoundDiffers, "versions or delete markers have been added, changed or removed", nil
	}
	return "", "", errors.Join(err, now.Err)
}
