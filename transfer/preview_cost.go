package transfer

import (
	"strings"

	"github.com/bucketbrigade/brigade/transfer/batchdelete"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/internal/verify"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Cost estimates the requests, traffic and memory that one key needs in a pass without failures.
type Cost = objectcopy.Cost

// addBackupCost adds the cost of taskRun.backUp to e.
func (t *taskRun) addBackupCost(e *Cost, o *store.Object) {
	saving := objectcopy.EstimateBackUp(t.copyEnv(), o)
	e.Looks, e.Writes = e.Looks+saving.Looks, e.Writes+saving.Writes
}

// addRefreshCost adds to e the cost of comparing the tags of n objects or versions that need no copy. src
// and dst hold what the listings showed.
func (t *taskRun) addRefreshCost(e *Cost, n int64, src, dst *store.Listed) {
	if t.policy.comparesTags && !src.Shows(store.FeatureTags) {
		e.Reads += n
	}
	if t.policy.comparesTags && !dst.Shows(store.FeatureTags) && t.job.Destination.Abilities().Tags {
		e.Looks += n
	}
}

// keysPerListing is the typical number of written histories that share a listing.
const keysPerListing = 8

// historyCost estimates the cost of a replay. It takes the newest version of each side as typical.
func (t *taskRun) historyCost(r *history.Replay, pending history.Pending) (e Cost) {
	var copied *store.Listed
	src, dst := r.Histories()
	if dst != nil {
		copied = dst.Latest.Listed
	}
	listed, writes := src.Latest.Listed, pending.Any() && !pending.Optional
	if writes {
		e = Cost{Reads: pending.Versions, Writes: pending.Versions + pending.Markers, Bytes: pending.Bytes}
		e.Reads += pending.Versions * t.copying.DetailRequests(&src.Latest.Object)
		if t.job.plannedHistories.Add(1)%keysPerListing == 1 {
			e.Lists = 1
		}
	}
	t.addRefreshCost(&e, r.Versions()-pending.Versions, listed, copied)
	if !t.job.Histories.Locks {
		return e
	}
	const readLock = 2 // the retention and the legal hold
	if !listed.Shows(store.FeatureRetention) {
		e.Reads += readLock * r.Versions()
	}
	if !copied.Shows(store.FeatureRetention) {
		e.Looks += readLock * (r.Versions() - pending.Versions)
	}
	if writes && (!listed.Shows(store.FeatureRetention) || listed.Lock != store.VersionLock{}) { // Set the lock, and read it back.
		e.Writes, e.Looks = e.Writes+pending.Versions, e.Looks+readLock*pending.Versions
	}
	if writes && properties.MustReadTags(t.job.Destination, false) { // Other servers than MinIO also need a first read, and two of the headers.
		e.Looks += (readLock + 2) * pending.Versions
	}
	return e
}

// deleteCost estimates the cost of keyWorker.remove. It must be called once for each object.
func (p *previewer) deleteCost(o *store.Object) Cost {
	checks := Cost{Reads: 1, Looks: 2}
	if p.batches == nil { // belongsToSource makes a request per directory, unless PrefixesApart has ruled it out.
		checks.Reads += int64(strings.Count(strings.TrimSuffix(o.Key, "/"), "/"))
	}
	e := checks
	e.Writes = 1
	if p.batches.accepts(o) {
		e.Looks, e.Writes = 0, 0
		if p.batched.Add(1)%batchdelete.MaxSize == 1 {
			e.Looks, e.Writes = 1, 1
		}
	}
	if p.job.trash() != "" { // The checks also run before the backup.
		e.Reads, e.Looks = e.Reads+checks.Reads, e.Looks+checks.Looks
		p.addBackupCost(&e, o)
	}
	return e
}

// verifyCost estimates the cost of verify.Handler for a key that the listings leave undecided.
func (t *taskRun) verifyCost(src *store.Object) Cost {
	switch how := t.job.verifyRules().ModeOf(src.Key); {
	case how == verify.Reread:
		ranges, _ := t.contents().Ranges(src)
		n := int64(ranges)
		return Cost{Reads: 1 + n, Looks: 1 + n, Beside: n, Bytes: src.Size, Parts: n}
	case how == verify.Checksum && !t.job.verifyRules().Sampling():
		if fromFile := t.job.Source.Abilities().HasCheapReads(); fromFile != t.job.Destination.Abilities().HasCheapReads() {
			if src.Sums.MD5 != "" { // The listed ETag decides.
				return Cost{}
			} else if fromFile && src.Size < t.multipartThreshold() {
				return Cost{Reads: 2, Bytes: src.Size}
			}
		}
		if checksum.SetOf(src.Sums).IsEmpty() || !t.job.Destination.Abilities().HasCheapReads() { // Otherwise only the file is read.
			return Cost{Reads: 2, Looks: 1, Bytes: src.Size}
		}
	}
	return Cost{Reads: 1, Looks: 1}
}

// costOf returns the cost of copyHandler for a key, given the result of comparing the listings and
// the final result of the comparison.
func (t *taskRun) costOf(src, dst *store.Object, listed, final compare.Result) (e Cost) {
	if final != compare.Equal {
		e = objectcopy.Estimate(t.copyEnv(), src)
		if t.checksBeforeOverwrite() || t.policy.keepsExisting { // the requests of a replacer
			if t.needsLookup(src, listed) {
				e.Looks++
			}
			if t.needsGuard(src) {
				e.Looks++
			}
		}
	}
	if final == compare.Equal && src.Kind == store.KindObject {
		t.addRefreshCost(&e, 1, src.Listed, dst.Listed)
	}
	if listed == compare.Undecided || t.job.List != nil {
		e.Looks++
	}
	if t.job.List != nil || listed == compare.Undecided && final != compare.Equal {
		e.Reads++
	}
	return e
}
